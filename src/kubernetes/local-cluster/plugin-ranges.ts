import type { Address } from "../../model/network/address.ts";
import { AddressRanges, familyOfRange, isAddressRange } from "../../model/network/ranges.ts";
import { fields, items, type JsonObject, text } from "../../text/json.ts";
import type { Informer } from "../informer/informer.ts";
import type { Informers } from "../informer/informers.ts";
import { decodeMeta } from "../objects/decode-metadata.ts";
import { CILIUM_NODES, IP_POOLS, type KindRef, resourceName } from "../objects/resources.ts";
import type { ObjectMeta } from "../objects/types.ts";
import type { ReplicaPods } from "./replica-pods.ts";

interface RangesObject {
  readonly meta: ObjectMeta;
  /** The ranges from which ordinary pods get their addresses. */
  readonly ranges: readonly string[];
  /** These, or the range of a pool for selected pods, from which the replicas may have their addresses. */
  readonly enabledRanges: readonly string[];
}

/** The ranges should be known before the first import. But a list that fails or hangs must not keep DNS from starting. */
const STARTUP_WAIT_MS = 4_000;

/**
 * The pod ranges that Calico and Cilium allocate themselves. Both also run beside other CNIs, and their ranges are then unused. So
 * the ranges count only while a replica of the daemon has an address in them, and no replica has another address.
 */
export class PluginRanges {
  /** Called with the ranges that were added or removed. */
  onChange: (changed: readonly string[]) => void = () => {};
  readonly #informers: Informers;
  readonly #replicas: ReplicaPods;
  readonly #started = new Map<KindRef, Informer<RangesObject>>();
  readonly #ranges = new AddressRanges([]);
  #areUsed = false;

  constructor(informers: Informers, replicas: ReplicaPods) {
    this.#informers = informers;
    this.#replicas = replicas;
    // A kind is read only if it has a CRD. Calico's own API server can serve the same kind, and the daemon must start without it.
    informers.crds.onChange((name) => {
      const kind = [CILIUM_NODES, ...IP_POOLS].find((each) => resourceName(each) === name);
      if (kind !== undefined) this.#started.getOrInsertComputed(kind, () => this.#start(kind));
    });
    replicas.onChange = () => this.#updateUse();
  }

  get areUsed(): boolean {
    return this.#areUsed;
  }

  has(address: Address): boolean {
    return this.#areUsed && this.#ranges.has(address);
  }

  list(): readonly string[] {
    return this.#areUsed ? this.#allRanges() : [];
  }

  #start(kind: KindRef): Informer<RangesObject> {
    const decode = (raw: unknown): RangesObject | undefined => {
      const meta = decodeMeta(raw, this.#informers.intern, []);
      return meta && { meta, ...readRanges(fields(fields(raw).spec)) };
    };
    const informer = this.#informers.start(kind, decode, { startupWaitMs: STARTUP_WAIT_MS });
    informer.onChange((_name, next, previous) => this.#objectChanged(next, previous));
    return informer;
  }

  #objectChanged(next: RangesObject | undefined, previous: RangesObject | undefined): void {
    const [after, before] = [next?.ranges ?? [], previous?.ranges ?? []];
    const hasSameRanges = after.join() === before.join();
    if (hasSameRanges && next?.enabledRanges.join() === previous?.enabledRanges.join()) return;
    this.#ranges.count(after, 1);
    this.#ranges.count(before, -1);
    this.#updateUse();
    if (!hasSameRanges) this.onChange([...after, ...before]);
  }

  #objectsOf(kinds: Iterable<KindRef>): readonly RangesObject[] {
    return [...kinds].flatMap((kind) => [...(this.#started.get(kind)?.values() ?? [])]);
  }

  #allRanges(): readonly string[] {
    return this.#objectsOf(this.#started.keys()).flatMap(({ ranges }) => ranges);
  }

  #updateUse(): void {
    const { slices } = this.#replicas;
    const areInside = slices.flatMap(({ endpoints }) => endpoints.map((each) => this.#isInside(each)));
    const areUsed = areInside.includes(true) && !areInside.includes(false);
    if (areUsed === this.#areUsed) return;
    this.#areUsed = areUsed;
    this.onChange(this.#allRanges());
  }

  /** Undefined if neither a pool nor the replica's node has a range of its IP family. */
  #isInside(replica: Address & { readonly node?: string }): boolean | undefined {
    const ciliumNode = this.#started.get(CILIUM_NODES)?.get(replica.node ?? "");
    const ranges = [ciliumNode, ...this.#objectsOf(IP_POOLS)]
      .flatMap((object) => object?.enabledRanges ?? [])
      .filter((range) => familyOfRange(range) === replica.family);
    return ranges.length === 0 ? undefined : new AddressRanges(ranges).has(replica);
  }
}

/** Reads the spec of a CiliumNode or an IPPool. */
function readRanges(spec: JsonObject): Omit<RangesObject, "meta"> {
  const all = [text(spec.cidr), ...items(fields(spec.ipam).podCIDRs).map(text)].filter(isAddressRange);
  const enabledRanges = spec.disabled === true ? [] : all;
  return { ranges: isSetAside(spec) ? [] : enabledRanges, enabledRanges };
}

/** Whether ordinary pods get no addresses from a pool. Such a pool often names another cluster, so that Calico does not masquerade. */
function isSetAside({ nodeSelector, assignmentMode, allowedUses }: JsonObject): boolean {
  const isForPods = items(allowedUses).length === 0 || items(allowedUses).includes("Workload");
  return nodeSelector === "!all()" || assignmentMode === "Manual" || !isForPods;
}
