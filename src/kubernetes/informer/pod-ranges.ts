import { isPlatformNamespace } from "../../model/names.ts";
import type { Address } from "../../model/network/address.ts";
import { AddressRanges, DETECTED_RANGES, familyOfRange, isAddressRange } from "../../model/network/ranges.ts";
import type { Endpoint, IpFamily } from "../../model/record.ts";
import { keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject, NodeObject } from "../objects/types.ts";
import type { Informers } from "./informers.ts";
import { isOfSelectedPods } from "./slice-owner.ts";

export interface PodRangeOptions {
  /** The setting `podRanges`. If absent, the ranges are detected. */
  readonly podRanges?: readonly string[];
  /** The daemon's namespace. */
  readonly namespace?: string;
}

/**
 * The address ranges of this cluster's pods: those that the administrator has set, and those that are detected.
 *
 * Many CNIs ignore `spec.podCIDRs` of the Nodes, and another cluster may then really use these ranges. So the ranges of an IP
 * family count only with this evidence:
 * - Some pod has an address of that family in the range of its node.
 * - No pod of a system namespace or of the daemon's namespace has an address outside the range of its node. This applies to both
 *   families, because the Services of these pods often have only one. Other namespaces do not count here, so that a tenant cannot
 *   switch the protection off.
 *
 * The daemon does not watch pods. It sees those that a Service selects, such as CoreDNS and its own replicas.
 */
export class PodRanges {
  /** Called with the ranges that were added or removed. The argument is undefined if any range may have changed. */
  onChange: (changed?: AddressRanges) => void = () => {};
  readonly #informers: Pick<Informers, "nodes" | "slices">;
  readonly #namespace: string | undefined;
  readonly #configured: readonly string[];
  /** The slices of selected pods in system namespaces and in the daemon's namespace, by key. */
  readonly #systemSlices = new Map<string, EndpointSliceObject>();
  readonly #rangesByNode = new WeakMap<NodeObject, AddressRanges>();
  /** For each confirmed IP family, the key of a slice with a pod in the range of its node. */
  readonly #confirmed = new Map<IpFamily, string>();
  #isContradicted = false;
  /** Undefined after a change, until the next use. */
  #ranges: AddressRanges | undefined;

  constructor(
    informers: Pick<Informers, "nodes" | "slices">,
    { podRanges = [DETECTED_RANGES], namespace }: PodRangeOptions,
  ) {
    this.#informers = informers;
    this.#namespace = namespace;
    this.#configured = podRanges.filter(isAddressRange);
    if (!podRanges.includes(DETECTED_RANGES)) return;
    const { nodes, slices } = informers;
    nodes.onState(() => this.#update(slices.values()));
    nodes.onChange((_name, next, previous) =>
      this.#nodeChanged(next?.podCidrs ?? [], previous?.podCidrs ?? []),
    );
    slices.onChange((key, next) => this.#sliceChanged(key, next));
  }

  has(address: Pick<Address, "address">): boolean {
    this.#ranges ??= new AddressRanges(this.list());
    return this.#ranges.has(address);
  }

  /** Returns the ranges that count, the configured ones first. */
  list(): readonly string[] {
    return [...new Set([...this.#configured, ...this.#detected()])];
  }

  #detected(): readonly string[] {
    const families = this.#families;
    if (families.size === 0) return [];
    const all = [...this.#informers.nodes.values()].flatMap(({ podCidrs = [] }) => podCidrs);
    return all.filter((range) => families.has(familyOfRange(range)));
  }

  /** The IP families for which the ranges of the Nodes count. */
  get #families(): ReadonlySet<IpFamily> {
    return new Set(this.#isContradicted ? [] : this.#confirmed.keys());
  }

  #nodeChanged(next: readonly string[], previous: readonly string[]): void {
    if (next.join() === previous.join() || this.#informers.nodes.state !== "synced") return;
    // The node may have pods in slices that arrived before it.
    const isUndecided =
      !this.#isContradicted && next.some((range) => !this.#confirmed.has(familyOfRange(range)));
    this.#update(isUndecided ? this.#informers.slices.values() : []);
    if (this.#families.size === 0) return;
    this.#ranges = undefined;
    this.onChange(new AddressRanges([...next, ...previous]));
  }

  #sliceChanged(key: string, slice: EndpointSliceObject | undefined): void {
    const wasSystem = this.#systemSlices.delete(key);
    const isSystem = slice !== undefined && isOfSelectedPods(slice) && this.#isSystem(slice.meta.namespace);
    if (isSystem) this.#systemSlices.set(key, slice);
    if (this.#informers.nodes.state === "synced") this.#update(slice ? [slice] : [], wasSystem || isSystem);
  }

  #isSystem(namespace: string): boolean {
    return isPlatformNamespace(namespace) || namespace === this.#namespace;
  }

  /** @param slices slices that may confirm the ranges */
  #update(slices: Iterable<EndpointSliceObject>, isSystemChanged = true): void {
    const before = this.#families;
    if (isSystemChanged) {
      const pods = [...this.#systemSlices.values()].flatMap(({ endpoints }) => endpoints);
      this.#isContradicted = pods.some((pod) => this.#isInRangeOfNode(pod) === false);
    }
    const all = this.#informers.slices;
    const lost = [...this.#confirmed].filter(([, key]) => !this.#confirms(all.get(key)));
    for (const [family] of lost) this.#confirmed.delete(family);
    for (const slice of lost.length > 0 ? all.values() : slices) {
      const { addressType: family, meta } = slice;
      if (family !== "other" && !this.#confirmed.has(family) && this.#confirms(slice))
        this.#confirmed.set(family, keyOf(meta));
    }
    if (before.symmetricDifference(this.#families).size === 0) return;
    this.#ranges = undefined;
    this.onChange();
  }

  #confirms(slice: EndpointSliceObject | undefined): boolean {
    return (
      slice !== undefined &&
      isOfSelectedPods(slice) &&
      slice.endpoints.some((pod) => this.#isInRangeOfNode(pod))
    );
  }

  /** @returns undefined if the pod is no evidence: it uses the network of its node, or the node has no range of its IP family */
  #isInRangeOfNode(pod: Endpoint): boolean | undefined {
    const node = this.#informers.nodes.get(pod.node ?? "");
    if (node === undefined || node.addresses.includes(pod.address)) return undefined;
    const { podCidrs = [] } = node;
    if (!podCidrs.some((range) => familyOfRange(range) === pod.family)) return undefined;
    return this.#rangesByNode.getOrInsertComputed(node, () => new AddressRanges(podCidrs)).has(pod);
  }
}
