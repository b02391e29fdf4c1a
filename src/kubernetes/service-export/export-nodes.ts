import type { ServiceName } from "../../model/names.ts";
import type { Endpoint, ExternalAddresses, ServiceExportState } from "../../model/record.ts";
import type { Informers } from "../informer/informers.ts";

/** Knows the nodes to which each export sends traffic, and marks what is on nodes that the node check has found to be down. */
export class ExportNodes {
  readonly #informers: Pick<Informers, "nodes" | "services">;
  readonly #enqueue: (service: ServiceName) => void;
  /** The exports without marks. */
  readonly #states = new Map<ServiceName, ServiceExportState>();
  #down: ReadonlySet<string> = new Set();
  #names: ReadonlySet<string> = new Set();
  #areNamesOutdated = false;

  /** @param enqueue called for an export whose marks have to change */
  constructor(informers: Pick<Informers, "nodes" | "services">, enqueue: (service: ServiceName) => void) {
    this.#informers = informers;
    this.#enqueue = enqueue;
  }

  /** Names of the nodes with a ready exported endpoint or an exported node port. It is the same object until a name changes. */
  get names(): ReadonlySet<string> {
    if (!this.#areNamesOutdated) return this.#names;
    this.#areNamesOutdated = false;
    const names = new Set<string>();
    const addresses = new Set<string>();
    for (const state of this.#states.values()) {
      for (const { ready, node } of state.endpoints) if (ready && node !== undefined) names.add(node);
      for (const { address } of nodePortsOf(state)?.addresses ?? []) addresses.add(address);
    }
    for (const { meta, nodePortAddresses } of this.#informers.nodes.values())
      if (nodePortAddresses.some((address) => addresses.has(address))) names.add(meta.name);
    if (names.symmetricDifference(this.#names).size > 0) this.#names = names;
    return this.#names;
  }

  setDown(down: ReadonlySet<string>): void {
    const changed = down.symmetricDifference(this.#down);
    this.#down = down;
    for (const [service, state] of this.#states) {
      if (nodePortsOf(state) !== undefined || state.endpoints.some((each) => isReadyOn(changed, each)))
        this.#enqueue(service);
    }
  }

  /** Records the nodes of an export. @returns the export to publish */
  mark(state: ServiceExportState): ServiceExportState {
    const { record, endpoints } = state;
    // With `publishNotReadyAddresses`, the owner wants the endpoints of dead nodes, too: Kubernetes never withdraws them.
    if (this.#informers.services.get(record.service)?.target?.publishNotReadyAddresses) {
      this.forget(record.service);
      return state;
    }
    this.#states.set(record.service, state);
    this.#areNamesOutdated = true;
    if (this.#down.size === 0) return state;
    const nodePorts = nodePortsOf(state);
    return {
      ...state,
      ...(nodePorts && { record: { ...record, externalAddresses: this.#withoutDown(nodePorts) } }),
      endpoints: endpoints.map((each) =>
        isReadyOn(this.#down, each) ? { ...each, isNodeDown: true } : each,
      ),
    };
  }

  forget(service: ServiceName): void {
    if (this.#states.delete(service)) this.#areNamesOutdated = true;
  }

  /** Leaves out the addresses of nodes that are down, but never all addresses of an IP family. */
  #withoutDown(nodePorts: ExternalAddresses): ExternalAddresses {
    const down = new Set(
      [...this.#down].flatMap((name) => this.#informers.nodes.get(name)?.nodePortAddresses ?? []),
    );
    const families = new Set(
      nodePorts.addresses.flatMap(({ address, family }) => (down.has(address) ? [] : family)),
    );
    const addresses = nodePorts.addresses.filter(
      ({ address, family }) => !down.has(address) || !families.has(family),
    );
    return { ...nodePorts, addresses };
  }
}

function nodePortsOf({ record: { externalAddresses } }: ServiceExportState): ExternalAddresses | undefined {
  return externalAddresses?.kind === "NodePort" ? externalAddresses : undefined;
}

function isReadyOn(nodes: ReadonlySet<string>, { ready, node }: Endpoint): boolean {
  return ready && node !== undefined && nodes.has(node);
}
