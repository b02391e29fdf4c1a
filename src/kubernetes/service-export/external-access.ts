import type { Logger } from "pino";
import { familyOf, parseAddress } from "../../model/network/address.ts";
import type { ServiceExportState } from "../../model/record.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { Informer } from "../informer/informer.ts";
import type { Lister } from "../informer/lister.ts";
import type { NodeObject, ServiceExposure, ServiceObject } from "../objects/types.ts";
import type { ExportInput } from "./decide-export.ts";
import { findExternalAddresses, someNodes } from "./external-addresses.ts";
import { LoadBalancerLookup, type LookUp } from "./load-balancer-lookup.ts";

interface ExternalAccessOptions {
  readonly nodes: Pick<Informer<NodeObject>, "get" | "values" | "onChange">;
  readonly services: Lister<ServiceObject>;
  /** Whether node ports are published only with the nodes' internal addresses. */
  readonly usesInternalAddresses?: boolean;
  readonly exportedKeys: () => Iterable<string>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly lookUp: LookUp;
  /** Called when the external addresses of an exported Service may have changed. */
  readonly onChange: (key: string) => void;
}

/** The addresses at which other networks reach the exported Services: of load balancers, or of nodes. */
export class ExternalAccess implements Disposable {
  readonly #options: ExternalAccessOptions;
  readonly #loadBalancers: LoadBalancerLookup;
  #nodes: readonly NodeObject[];

  /** @param restored exports from before a restart. Their load balancer addresses are used until the host names are resolved */
  constructor(options: ExternalAccessOptions, restored: readonly ServiceExportState[]) {
    const { nodes, services, clock, log, lookUp } = options;
    this.#options = options;
    this.#nodes = this.#selectNodes();
    this.#loadBalancers = new LoadBalancerLookup({
      clock,
      log,
      lookUp,
      hostsInUse: () => [...this.#exposed()].flatMap(({ exposure }) => hostsOf(exposure)),
      onChange: (host) => this.#report(({ loadBalancer }) => loadBalancer.includes(host)),
    });
    for (const { record } of restored) {
      const [host, ...more] = hostsOf(services.get(record.service)?.exposure);
      if (host === undefined || more.length > 0 || record.externalAddresses?.kind !== "LoadBalancer")
        continue;
      const addresses = record.externalAddresses.addresses.map(({ address }) => address);
      this.#loadBalancers.restore(host, addresses);
    }
    nodes.onChange((_name, next, previous) => this.#nodeChanged(next, previous));
  }

  readonly findExternalAddresses: ExportInput["findExternalAddresses"] = (exposure, ports, endpoints) =>
    findExternalAddresses({
      exposure,
      ports,
      endpoints,
      nodes: this.#nodes,
      nodeOf: (name) => this.#withChosenAddresses(this.#options.nodes.get(name)),
      addressesOf: (host) => this.#loadBalancers.addressesOf(host),
    });

  [Symbol.dispose](): void {
    this.#loadBalancers[Symbol.dispose]();
  }

  #selectNodes(): readonly NodeObject[] {
    return someNodes(
      [...this.#options.nodes.values()].flatMap((node) => this.#withChosenAddresses(node) ?? []),
    );
  }

  #withChosenAddresses(node: NodeObject | undefined): NodeObject | undefined {
    // A node without `nodePortAddresses` is not ready, or is excluded.
    if (!this.#options.usesInternalAddresses || !node?.nodePortAddresses.length) return node;
    const byFamily = Map.groupBy(node.internalAddresses, familyOf);
    return { ...node, nodePortAddresses: Array.from(byFamily.values(), ([first]) => first!) };
  }

  #nodeChanged(next: NodeObject | undefined, previous: NodeObject | undefined): void {
    const [after, before] = [next, previous].map((node) =>
      this.#withChosenAddresses(node)?.nodePortAddresses.join(),
    );
    if (after === before && next?.isToBeDeleted === previous?.isToBeDeleted) return;
    this.#nodes = this.#selectNodes();
    this.#report(({ nodePorts }) => Object.keys(nodePorts).length > 0);
  }

  #report(isAffected: (exposure: ServiceExposure) => boolean): void {
    for (const { key, exposure } of this.#exposed()) if (isAffected(exposure)) this.#options.onChange(key);
  }

  *#exposed(): Generator<{ readonly key: string; readonly exposure: ServiceExposure }> {
    for (const key of this.#options.exportedKeys()) {
      const exposure = this.#options.services.get(key)?.exposure;
      if (exposure !== undefined) yield { key, exposure };
    }
  }
}

function hostsOf(exposure: ServiceExposure | undefined): readonly string[] {
  return exposure?.loadBalancer.filter((text) => parseAddress(text) === undefined) ?? [];
}
