import { isDnsLabel, type ServiceName } from "../../model/names.ts";
import { HEADLESS_LABEL, MOVED_ANNOTATION, SERVICE_NAME_LABEL } from "../../model/well-known-labels.ts";
import { portsKey } from "../../resolve/merge/merge-ports.ts";
import { RESERVE_CONDITIONS } from "../../resolve/outputs/endpoint-conditions.ts";
import type { PlannedEndpoint, SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { StringMap } from "../../text/json.ts";
import {
  addressKey,
  idleIn,
  isReached,
  type ReachedEndpoints,
  reachedIn,
} from "../objects/reached-endpoints.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";

/** Makes a planned endpoint a reserve. Only ready endpoints have hints. */
export const RESERVE = { ...RESERVE_CONDITIONS, forZones: [], forNodes: [] } as const;

/** Version 0.7.0 and older write no count. */
const LEAVING = /^leaving(?:-(\d{1,9})(?:-early)?)?$/;

/** The count in a value of {@link MOVED_ANNOTATION}; 0 unless the slice is in step 1 of {@link EndpointMoves}. */
export function leavingCountOf(annotation: string | undefined): number {
  const match = LEAVING.exec(annotation ?? "");
  return match === null ? 0 : Number(match[1] ?? 1);
}

/** An endpoint that gets traffic in a planned slice. */
interface Place {
  readonly target: SlicePlan;
  readonly endpoint: PlannedEndpoint;
}

/** An endpoint that leaves a slice, and has not arrived in its new one. */
interface Unmoved extends Place {
  readonly wasReady: boolean;
}

/**
 * Finds the endpoints that move between the EndpointSlices of a Service, to work around a defect of Cilium.
 *
 * If an endpoint is in two slices and one of them loses it, Cilium 1.18 to 1.20 drops the endpoint until the other slice changes
 * (pkg/loadbalancer/reflectors/k8s.go). So the slice that keeps the endpoint is written three times:
 * 1. with {@link MOVED_ANNOTATION} set to `leaving-<count>`, before the other slice loses the endpoint;
 * 2. with the value `left`, right after that;
 * 3. without the annotation after a second, for nodes that missed the order of the changes.
 *
 * Cilium processes events in batches of 500 ms. If steps 1 and 2 are closer than that, the loss is in the same batch as one of them, and
 * nothing is dropped. So step 1 gets the suffix `-early` while the loss has to wait, and is repeated without it just before the loss.
 *
 * The count is the number of endpoints that other slices have yet to lose. One of these slices can stay for a long time, for
 * example while a webhook hangs. So steps 1 and 2 are repeated whenever the count changes.
 *
 * A new leader sees in the annotation which step is missing.
 */
export class EndpointMoves {
  readonly #plans: readonly SlicePlan[];
  /** The endpoints of each slice as the API server has it. */
  readonly #written = new Map<string, ReachedEndpoints>();
  /** The number of slices that lose an endpoint which another slice keeps or gets, by the key of the endpoint. */
  readonly #moving = new Map<number, number>();
  /** Names of the slices that lose a moving endpoint. */
  readonly #losing = new Set<string>();
  /** By the key of the endpoint. Built when it is first needed. */
  #places: ReadonlyMap<number, readonly Place[]> | undefined;

  /** @param observed the existing slices of the Service, including slices that are about to be deleted */
  constructor(plans: readonly SlicePlan[], observed: readonly EndpointSliceObject[]) {
    this.#plans = plans.filter(({ labels }) => isRead(labels));
    const [only] = this.#plans;
    if (this.#plans.length <= 1 && observed.every(({ meta }) => meta.name === only?.name)) return;
    const planned = new Map(this.#plans.map((plan) => [plan.name, keysOf(plan)]));
    const wanted = new Set<number>();
    for (const keys of planned.values()) for (const key of keys) wanted.add(key);
    for (const slice of observed) {
      const { labels, name } = slice.meta;
      if (!isRead(labels)) continue;
      const reached = reachedIn(slice);
      this.#written.set(name, reached);
      for (const key of reached.keys()) {
        if (!wanted.has(key) || planned.get(name)?.has(key)) continue;
        this.#moving.set(key, (this.#moving.get(key) ?? 0) + 1);
        this.#losing.add(name);
      }
      this.#countIdle(slice, wanted);
    }
  }

  /** Cilium also drops an endpoint that got no traffic in the slice that loses it. Such an endpoint need not stay there while it moves. */
  #countIdle(slice: EndpointSliceObject, wanted: ReadonlySet<number>): void {
    const idle = [...idleIn(slice)].filter((key) => wanted.has(key));
    if (idle.length === 0) return;
    const plan = this.#plans.find(({ name }) => name === slice.meta.name);
    const staying = new Set(plan?.endpoints.map(({ endpoint }) => addressKey(endpoint.address)));
    for (const key of idle) if (!staying.has(key)) this.#moving.set(key, (this.#moving.get(key) ?? 0) + 1);
  }

  /** Counts the endpoints of a planned slice that other slices have yet to lose. */
  countLeaving(plan: SlicePlan): number {
    if (this.#moving.size === 0 || !isRead(plan.labels)) return 0;
    let count = 0;
    for (const key of keysOf(plan)) count += this.#moving.get(key) ?? 0;
    return count;
  }

  isLosing(name: string): boolean {
    return this.#losing.has(name);
  }

  /**
   * Keeps each moving endpoint in its old slice until the endpoint is written to its new slices. It has several if its ports are
   * used in different ways.
   */
  withUnmovedEndpoints(plan: SlicePlan): SlicePlan {
    if (!this.#losing.has(plan.name)) return plan;
    const unmoved = this.#listUnmoved(plan);
    const source = withPortsFor(plan, unmoved);
    const kept = new Map<string, PlannedEndpoint>();
    for (const { target, endpoint, wasReady } of unmoved) {
      const staying = asStaying(endpoint, source, target, wasReady);
      const { address } = endpoint.endpoint;
      if (staying !== undefined && (staying.ready || !kept.has(address))) kept.set(address, staying);
    }
    if (kept.size === 0) return plan;
    const others = plan.endpoints.filter(({ endpoint }) => !kept.has(endpoint.address));
    return { ...source, endpoints: [...others, ...kept.values()] };
  }

  written(plan: SlicePlan): void {
    if (this.#moving.size === 0 || !isRead(plan.labels)) return;
    this.#written.set(plan.name, new Map([...keysOf(plan)].map((key) => [key, true])));
  }

  #listUnmoved(plan: SlicePlan): readonly Unmoved[] {
    const planned = keysOf(plan);
    return [...(this.#written.get(plan.name) ?? [])].flatMap(([key, wasReady]) =>
      (planned.has(key) ? [] : this.#placesOf(key)).flatMap((place) => {
        const isReadyThere = this.#written.get(place.target.name)?.get(key);
        const hasArrived = place.endpoint.ready ? isReadyThere === true : isReadyThere !== undefined;
        return hasArrived ? [] : { ...place, wasReady };
      }),
    );
  }

  #placesOf(key: number): readonly Place[] {
    this.#places ??= Map.groupBy(
      this.#plans.flatMap((target) =>
        target.endpoints.filter(isReached).map((endpoint) => ({ target, endpoint })),
      ),
      ({ endpoint }) => addressKey(endpoint.endpoint.address),
    );
    return this.#places.get(key) ?? [];
  }
}

/**
 * An endpoint that has lost a port cannot stay in a slice with that port. If none of the slice's own endpoints gets traffic, the slice
 * therefore gives that port up until the endpoint has moved.
 */
function withPortsFor(plan: SlicePlan, unmoved: readonly Unmoved[]): SlicePlan {
  if (plan.endpoints.some(isReached)) return plan;
  const { originPorts: _originPorts, ...rest } = plan;
  const narrower = unmoved
    .toSorted((a, b) => Number(b.endpoint.ready) - Number(a.endpoint.ready))
    .find(({ target }) => isSameSource(plan, target) && !canList(plan, target));
  if (narrower === undefined) return plan;
  const { ports, originPorts } = narrower.target;
  return { ...rest, ports, ...(originPorts && { originPorts }) };
}

/**
 * Returns an endpoint with the conditions that it has in `source` while it moves to `target`.
 * @returns undefined if it cannot stay, or if that would help no port
 */
function asStaying(
  endpoint: PlannedEndpoint,
  source: SlicePlan,
  target: SlicePlan,
  wasReady: boolean,
): PlannedEndpoint | undefined {
  if (!canList(source, target)) return undefined;
  const shared = source.ports.filter(({ name }) => target.ports.some((port) => port.name === name));
  if (shared.length === source.ports.length) return endpoint;
  if (shared.length === 0) return undefined;
  // If it became ready in `source`, it would receive traffic on ports for which it is not chosen.
  return wasReady ? endpoint : { ...endpoint, ...RESERVE };
}

/** Whether kube-proxy and Cilium use a slice with these labels, because they name a Service. */
export function isRead(labels: StringMap): boolean {
  return isDnsLabel(labels[SERVICE_NAME_LABEL] ?? "");
}

/** Whether a slice is marked as one that kube-proxy and Cilium ignore. False for a slice whose labels were removed by hand. */
export function isIgnored(labels: StringMap): boolean {
  return !isRead(labels) && HEADLESS_LABEL in labels;
}

function keysOf({ endpoints }: SlicePlan): ReadonlySet<number> {
  return new Set(endpoints.filter(isReached).map(({ endpoint }) => addressKey(endpoint.address)));
}

/** Whether a slice can list the endpoints of another: they come from the same cluster, and listen on all its ports. */
function canList(slice: SlicePlan, other: SlicePlan): boolean {
  const keysOfPorts = ({ ports, originPorts = ports }: SlicePlan) =>
    new Set(originPorts.map((port) => portsKey([port])));
  return isSameSource(slice, other) && keysOfPorts(slice).isSubsetOf(keysOfPorts(other));
}

function isSameSource(a: SlicePlan, b: SlicePlan): boolean {
  return a.cluster === b.cluster && a.addressType === b.addressType;
}

/** The pause must be longer than the 500 ms for which Cilium collects changes (reflectorWaitTime). */
const PAUSE_MS = 1_000;

/** Delays the next step for a service by {@link PAUSE_MS}, so that Cilium processes two writes separately. */
export class Pauses {
  readonly #clock: Clock;
  readonly #queue: Pick<WorkQueue, "add">;
  readonly #endMs = new Map<ServiceName, number>();

  constructor(clock: Clock, queue: Pick<WorkQueue, "add">) {
    this.#clock = clock;
    this.#queue = queue;
  }

  /** Whether the pause of a service is over. Starts a pause if there is none, and requeues the service for when it ends. */
  isOver(service: ServiceName): boolean {
    const nowMs = this.#clock.now();
    const endMs = this.#endMs.get(service) ?? nowMs + PAUSE_MS;
    this.#endMs.set(service, endMs);
    if (endMs > nowMs) this.#queue.add(service, { afterMs: endMs - nowMs });
    return endMs <= nowMs;
  }

  forget(service: ServiceName): void {
    this.#endMs.delete(service);
  }
}

/** Decides which slices have {@link MOVED_ANNOTATION}, and for how long. */
export class MovedSlices {
  readonly #pauses: Pauses;
  /** The annotations that could not be written before another slice lost endpoints, by slice name. */
  readonly #unannounced = new Map<ServiceName, ReadonlyMap<string, string>>();

  constructor(pauses: Pauses) {
    this.#pauses = pauses;
  }

  /**
   * @param isEarly whether the other slices cannot lose their endpoints yet
   * @returns the value that the annotation should have, by slice name
   */
  plan(
    service: ServiceName,
    plans: readonly SlicePlan[],
    observed: readonly EndpointSliceObject[],
    moves: EndpointMoves,
    isEarly = false,
  ): ReadonlyMap<string, string> {
    const unannounced = this.#unannounced.get(service);
    const leaving = plans.flatMap((plan) => {
      // With the higher count, each loss since the last write of the slice leads to step 2.
      const count = Math.max(leavingCountOf(unannounced?.get(plan.name)), moves.countLeaving(plan));
      return count === 0 ? [] : [[plan.name, `leaving-${count}${isEarly ? "-early" : ""}`] as const];
    });
    const annotated = observed.flatMap(({ meta }) => {
      const value = meta.annotations[MOVED_ANNOTATION];
      return value === undefined ? [] : [[meta.name, value] as const];
    });
    if (leaving.length > 0 || annotated.length === 0) this.#pauses.forget(service);
    else if (this.#pauses.isOver(service)) return new Map();
    return new Map([...annotated, ...leaving]);
  }

  /** @param annotations the values for step 1 that still have to be written, by slice name */
  setUnannounced(service: ServiceName, annotations: ReadonlyMap<string, string>): void {
    if (annotations.size === 0) this.#unannounced.delete(service);
    else this.#unannounced.set(service, annotations);
  }

  forget(service: ServiceName): void {
    this.#pauses.forget(service);
    this.#unannounced.delete(service);
  }
}
