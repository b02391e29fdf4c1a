import type { EndpointPort, Port } from "../../model/record.ts";
import type { PlannedEndpoint, SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import { addressKey, isReached, reachedIn } from "../objects/reached-endpoints.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { RESERVE } from "./endpoint-moves.ts";

/**
 * Compares the planned EndpointSlices of an import with the written ones, to find out which ports get traffic. When a port moves
 * from the slice of one cluster to the slice of another, the former slice keeps the port until the new slice is written: the API
 * server may refuse that write, or respond slowly.
 */
export class PortHandover {
  /** Names of the planned slices in which a port gets traffic, by the key of the port (see `keyOf`). */
  readonly #successors = new Map<string, string[]>();
  /** Port keys by slice name. */
  readonly #written: Map<string, ReadonlySet<string>>;

  /** @param observed the slices of the import whose cached state is up to date */
  constructor(plans: readonly SlicePlan[], observed: readonly EndpointSliceObject[]) {
    for (const plan of plans)
      for (const key of portsInUse(plan)) this.#successors.getOrInsert(key, []).push(plan.name);
    this.#written = new Map(
      observed.map(({ meta, addressType, reachedPorts = [] }) => [
        meta.name,
        keysOf(addressType, reachedPorts),
      ]),
    );
  }

  written(plan: SlicePlan): void {
    this.#written.set(plan.name, portsInUse(plan));
  }

  /** The ports that a slice has to keep until another slice with the same port is written. */
  portsToKeep(slice: EndpointSliceObject): readonly EndpointPort[] {
    // The slices of other controllers have no `reachedPorts`.
    const { addressType, ports, endpoints, reachedPorts = endpoints.some(isReached) ? ports : [] } = slice;
    return reachedPorts.filter((port) => this.#isMissing(keyOf(addressType, port)));
  }

  /** The ports of a planned slice that have endpoints in no written slice yet. */
  missingPorts({ addressType, ports }: SlicePlan): readonly EndpointPort[] {
    return ports.filter((port) => this.#isMissing(keyOf(addressType, port)));
  }

  #isMissing(key: string): boolean {
    return this.#successors.get(key)?.every((name) => !this.#written.get(name)?.has(key)) ?? false;
  }
}

/** The ports that a planned slice keeps, see {@link PortHandover.portsToKeep}. */
export interface KeptPorts {
  readonly ports: readonly EndpointPort[];
  /** The written slices from which it keeps them. */
  readonly from: readonly EndpointSliceObject[];
}

/**
 * Adds kept ports to a planned slice. They are also added to the copy of the export in the slice's annotation, which a restarted
 * daemon reads. The kept ports need usable endpoints. So if the plan has none, its endpoints stay in use as far as the
 * exporting cluster reports them as usable, and the slice gets no other ports.
 * @param ports the ports of the import
 */
export function withKeptPorts(
  plan: SlicePlan,
  { ports: kept, from }: KeptPorts,
  ports: readonly Port[],
): SlicePlan {
  if (kept.length === 0) return plan;
  const isInUse = plan.endpoints.some(isReached);
  const endpoints = isInUse ? plan.endpoints : asUsable(plan.endpoints, from);
  if (!endpoints.some(isReached)) return plan;
  const staying = plan.ports.filter(({ name }) => isInUse || kept.some((port) => port.name === name));
  const originPorts = plan.originPorts ?? (staying.length < plan.ports.length ? plan.ports : undefined);
  const added = kept.filter(({ name }) => plan.ports.every((port) => port.name !== name));
  const names = new Set(added.map(({ name }) => name));
  const planned = plan.record?.record;
  const record = planned && {
    ...planned,
    ports: [...planned.ports, ...ports.filter(({ name }) => names.has(name))],
  };
  return {
    ...plan,
    endpoints,
    ports: [...staying, ...added],
    ...(originPorts && { originPorts: [...originPorts, ...added] }),
    ...(record && { record: { ...plan.record, record } }),
  };
}

/** An endpoint that is not ready in the written slices becomes only a reserve: it was not chosen before, and is not now. */
function asUsable(
  endpoints: readonly PlannedEndpoint[],
  written: readonly EndpointSliceObject[],
): readonly PlannedEndpoint[] {
  const reached = written.map(reachedIn);
  return endpoints.map((planned) => {
    const { address, ready, serving, terminating } = planned.endpoint;
    const key = addressKey(address);
    const isReserve = ready && !reached.some((slice) => slice.get(key) === true);
    return { ...planned, ...(isReserve ? RESERVE : { ready, serving, terminating }) };
  });
}

function portsInUse({ addressType, ports, endpoints }: SlicePlan): ReadonlySet<string> {
  return keysOf(addressType, endpoints.some(isReached) ? ports : []);
}

function keysOf(addressType: string, ports: readonly EndpointPort[]): ReadonlySet<string> {
  return new Set(ports.map((port) => keyOf(addressType, port)));
}

/** kube-proxy finds the endpoints of a Service port by protocol and port name, separately for each IP family. */
function keyOf(addressType: string, { protocol, name }: EndpointPort): string {
  return `${addressType} ${protocol}/${name}`;
}
