import type { Clock } from "../../src/runtime/clock.ts";
import type { JsonObject } from "../../src/text/json.ts";
import { fields, items, text } from "../../src/text/json.ts";
import { backendsOfSlice, type CiliumBackend, keyOfBackend } from "../sim/failover/judge/cilium.ts";
import type { MemoryApi } from "./memory-api.ts";

const SLICES = "endpointslices.discovery.k8s.io";

/** The backends of a slice in any state, by `<address>:<port>/<protocol>`. */
interface SliceEvent {
  readonly slice: string;
  readonly service: string;
  readonly backends: ReadonlyMap<string, CiliumBackend>;
}

/**
 * Models how Cilium 1.18 to 1.20 reads EndpointSlices (pkg/loadbalancer/reflectors/k8s.go). Cilium processes events in batches.
 * First, it removes the backends that a changed slice has lost, even if other slices have them. Then it adds the backends of the
 * changed slices, which replace those with the same address and port. A ticker ends the batches, and starts with this object.
 */
export class CiliumBackends {
  readonly #clock: Clock;
  readonly #batchMs: number;
  readonly #startMs: number;
  readonly #slices = new Map<string, SliceEvent>();
  /** State of each slice when its last batch was processed. */
  readonly #processed = new Map<string, SliceEvent>();
  readonly #backends = new Map<string, Map<string, CiliumBackend>>();
  #batch: SliceEvent[] = [];

  /** @param batchMs how long events are collected: 500 in Cilium; 0 processes each event separately, as at the end of a batch */
  constructor(api: MemoryApi, clock: Clock, batchMs: number, signal: AbortSignal) {
    this.#clock = clock;
    this.#batchMs = batchMs;
    this.#startMs = clock.now();
    void this.#follow(api, signal);
  }

  /** The backends that can get new connections, as `<address>:<port>/<protocol>`. */
  backendsOf(service: string): ReadonlySet<string> {
    const usable = this.listBackends(service).filter(
      ({ state }) => state === "active" || state === "terminating",
    );
    return new Set(usable.map(keyOfBackend));
  }

  listBackends(service: string): readonly CiliumBackend[] {
    return [...(this.#backends.get(service)?.values() ?? [])];
  }

  /** Watches the slices, and connects again after an outage of the API server. */
  async #follow(api: MemoryApi, signal: AbortSignal): Promise<void> {
    const path = "/apis/discovery.k8s.io/v1/endpointslices";
    while (!signal.aborted) {
      const listed = api.keys(SLICES).map((key) => api.get(SLICES, key) ?? {});
      const keys = new Set(listed.map(keyOf));
      for (const [slice, before] of this.#slices)
        if (!keys.has(slice)) this.#add({ ...before, backends: new Map() });
      for (const object of listed) this.#take({ type: "MODIFIED", object });
      await api.watch({ path, query: {}, signal }, (event) => this.#take(event)).catch(() => {});
      await new Promise<void>((resolve) => {
        signal.addEventListener("abort", () => resolve(), { once: true });
        api.health.onRecovery(resolve);
      });
    }
  }

  #take(event: unknown): void {
    const { type, object } = fields(event);
    const next = eventOf(fields(object), type === "DELETED");
    // A watch with a label selector reports a slice as deleted when the slice no longer matches.
    const before = this.#slices.get(next.slice);
    if (before !== undefined && before.service !== next.service)
      this.#add({ ...before, backends: new Map() });
    if (next.service !== "") this.#add(next);
  }

  #add(event: SliceEvent): void {
    this.#batch.push(event);
    this.#slices.set(event.slice, event);
    if (this.#batch.length > 1) return;
    if (this.#batchMs === 0) this.#process();
    else void this.#clock.sleep(this.#untilTickMs()).then(() => this.#process());
  }

  #untilTickMs(): number {
    return this.#batchMs - ((this.#clock.now() - this.#startMs) % this.#batchMs);
  }

  #process(): void {
    const latest = new Map(this.#batch.map((event) => [`${event.service} ${event.slice}`, event]));
    this.#batch = [];
    for (const service of new Set(Array.from(latest.values(), (event) => event.service))) {
      const backends = this.#backends.getOrInsert(service, new Map());
      const events = [...latest].filter(([, event]) => event.service === service);
      for (const [key, event] of events) {
        for (const backend of this.#processed.get(key)?.backends.keys() ?? [])
          if (!event.backends.has(backend)) backends.delete(backend);
      }
      for (const [key, event] of events) {
        for (const [name, backend] of event.backends) backends.set(name, backend);
        this.#processed.set(key, event);
      }
    }
  }
}

function eventOf(slice: JsonObject, isDeleted: boolean): SliceEvent {
  const service = serviceOf(fields(fields(slice.metadata).labels));
  const backends = isDeleted || service === "" ? [] : backendsOfSlice(slice);
  return {
    slice: keyOf(slice),
    service,
    backends: new Map(backends.map((each) => [keyOfBackend(each), each])),
  };
}

function keyOf({ metadata }: JsonObject): string {
  const { namespace, name } = fields(metadata);
  return `${text(namespace)}/${text(name)}`;
}

/** The name of the Service of a slice; empty if data planes ignore the slice. */
export function serviceOf(labels: JsonObject): string {
  return "service.kubernetes.io/headless" in labels ? "" : text(labels["kubernetes.io/service-name"]);
}

/** Returns the endpoints that get traffic, at each port. @param isReady whether only ready endpoints are returned */
export function backendsOf({ ports, endpoints }: JsonObject, isReady = false): ReadonlySet<string> {
  const reached = items(endpoints)
    .map(fields)
    .filter(({ conditions }) => {
      const { ready, serving, terminating } = fields(conditions);
      return ready !== false || (!isReady && serving !== false && terminating === true);
    });
  return new Set(
    items(ports).flatMap((each) => {
      const { port, protocol } = fields(each);
      return reached.map(({ addresses }) => `${text(items(addresses)[0])}:${Number(port)}/${text(protocol)}`);
    }),
  );
}

/** The backends in all slices of a Service. @param isReady whether only ready endpoints are returned */
export function backendsIn(api: MemoryApi, service: string, isReady = false): ReadonlySet<string> {
  return new Set(slicesOf(api, service).flatMap((slice) => [...backendsOf(slice, isReady)]));
}

function slicesOf(api: MemoryApi, service: string): readonly JsonObject[] {
  const slices = api.keys(SLICES).map((key) => api.get(SLICES, key) ?? {});
  return slices.filter(({ metadata }) => serviceOf(fields(fields(metadata).labels)) === service);
}

/**
 * Models how Cilium up to 1.17 reads EndpointSlices (pkg/service/service.go, updateBackendsCacheLocked). It joins all slices of a
 * Service, and a backend that was terminating stays so until it is missing from all of them.
 */
export class OldCiliumBackends {
  readonly #isTerminating = new Map<string, boolean>();

  /** @param service name of the Service whose slices are read after each change */
  constructor(api: MemoryApi, service: string, signal: AbortSignal) {
    const path = "/apis/discovery.k8s.io/v1/endpointslices";
    void api.watch({ path, query: {}, signal }, () => this.#update(api, service)).catch(() => {});
  }

  /** The backends for new connections: terminating ones only if there are no others. */
  get used(): readonly string[] {
    const all = [...this.#isTerminating];
    const active = all.filter(([, isTerminating]) => !isTerminating);
    return (active.length > 0 ? active : all).map(([backend]) => backend).sort();
  }

  #update(api: MemoryApi, service: string): void {
    const slices = slicesOf(api, service);
    const listed = new Set(slices.flatMap((slice) => [...backendsOf(slice)]));
    const ready = new Set(slices.flatMap((slice) => [...backendsOf(slice, true)]));
    for (const backend of this.#isTerminating.keys())
      if (!listed.has(backend)) this.#isTerminating.delete(backend);
    for (const backend of listed)
      this.#isTerminating.set(backend, this.#isTerminating.get(backend) === true || !ready.has(backend));
  }
}

/**
 * Models how Cilium up to 1.17 stores EndpointSlices (pkg/k8s/service_cache.go, UpdateEndpoints and DeleteEndpoints): by name,
 * under the Service that the slice names at that moment. A slice that loses its label therefore stays under its former Service.
 */
export class SlicesByName {
  readonly #api: MemoryApi;
  /** Slices by Service and key. */
  readonly #stored = new Map<string, Map<string, JsonObject>>();
  /** The Service that each existing slice named last. */
  readonly #services = new Map<string, string>();
  /** Keys of the slices that have changed their Service label. */
  readonly relabelled = new Set<string>();

  constructor(api: MemoryApi) {
    this.#api = api;
  }

  /** Must be called after each write of a slice. */
  update(): void {
    const keys = new Set(this.#api.keys(SLICES));
    for (const [key, service] of this.#services) {
      if (keys.has(key)) continue;
      this.#stored.get(service)?.delete(key);
      this.#services.delete(key);
    }
    for (const key of keys) {
      const slice = this.#api.get(SLICES, key) ?? {};
      const service = text(fields(fields(slice.metadata).labels)["kubernetes.io/service-name"]);
      if ((this.#services.get(key) ?? service) !== service) this.relabelled.add(key);
      this.#services.set(key, service);
      this.#stored.getOrInsert(service, new Map()).set(key, slice);
    }
  }

  /** The ready backends of a Service, sorted. */
  readyOf(service: string): readonly string[] {
    const slices = [...(this.#stored.get(service)?.values() ?? [])];
    return [...new Set(slices.flatMap((slice) => [...backendsOf(slice, true)]))].sort();
  }
}
