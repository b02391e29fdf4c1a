import { type ClusterId, parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { fields, type JsonObject, text } from "../../../src/text/json.ts";
import { MemoryApi } from "../../kubernetes/memory-api.ts";
import {
  CRDS,
  crd,
  EXPORTS,
  IMPORTS,
  MEMBERS,
  memberView,
  POLICIES,
  SLICES,
} from "../../kubernetes/world.ts";
import { EAST, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { SimulatedDaemon } from "../../sim/failover/daemon.ts";
import { logOf, memberRecord } from "../../sim/failover/gossip.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const WRITE_MS = 20;

export interface Write {
  readonly atMs: number;
  readonly resource: string;
  readonly name: string | undefined;
  /** For an EndpointSlice: the name of its import or attached Service. */
  readonly sliceOf: string | undefined;
}

export function servicesNamed(prefix: string, count: number): readonly ServiceName[] {
  return Array.from({ length: count }, (_, at) => parseServiceName(`shop/${prefix}${at}`));
}

/** The spec of a policy for all services. */
export function preferring(cluster: ClusterId): JsonObject {
  return { targetRef: { selector: {} }, tiers: [{ type: "Clusters", clusters: [cluster] }] };
}

/** Cluster east, which imports many services of one namespace from west and north. Its API server takes 20 ms for each write. */
export class BusyCluster implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly api = new MemoryApi(this.clock);
  readonly queried = new Set<ServiceName>();
  /** The writes that have begun since {@link settle}. */
  readonly writes: Write[] = [];
  readonly daemons: SimulatedDaemon[] = [];
  /** Whether the next daemons write ServiceEntries. */
  hasIstio = false;
  readonly #exports = new Map([WEST, NORTH].map((id) => [id, new Map<ServiceName, ServiceExportState>()]));
  #lostSinceMs: number | undefined;
  #podCount = 0;

  constructor() {
    for (const name of ["kube-system", "causeway-system", "shop"])
      this.api.put("namespaces", { metadata: { name } });
    for (const name of [EXPORTS, IMPORTS, MEMBERS, POLICIES]) this.api.put(CRDS, crd(name));
  }

  async start(
    isLeader = true,
    program: Pick<typeof SimulatedDaemon, "start"> = SimulatedDaemon,
  ): Promise<SimulatedDaemon> {
    const { api: client, clock, queried, hasIstio } = this;
    const member = memberRecord(EAST);
    const daemon = await program.start({
      member,
      client,
      clock,
      queried,
      hasIstio,
      isLeader,
      random: () => 0.5,
    });
    this.daemons.push(daemon);
    this.#setMembers();
    this.sendExports();
    return daemon;
  }

  async stop(daemon: SimulatedDaemon): Promise<void> {
    this.daemons.splice(this.daemons.indexOf(daemon), 1);
    await daemon[Symbol.asyncDispose]();
  }

  /** Exports services with new pods, which replace any earlier ones. Call {@link sendExports} afterwards. */
  setPods(
    cluster: ClusterId,
    services: readonly ServiceName[],
    count = 1,
    record: Partial<ServiceExportState["record"]> = {},
  ): void {
    for (const service of services) {
      const pods = Array.from({ length: count }, () => makeEndpoint(this.#nextAddress()));
      this.#exports.get(cluster)!.set(service, makeState(cluster, { service, ...record }, pods));
    }
  }

  /** Changes or deletes exports, and sends them. */
  change(
    cluster: ClusterId,
    services: readonly ServiceName[],
    change: (state: ServiceExportState) => ServiceExportState | undefined,
  ): void {
    const exports = this.#exports.get(cluster)!;
    for (const service of services) {
      const changed = change(exports.get(service)!);
      if (changed === undefined) exports.delete(service);
      else exports.set(service, changed);
    }
    this.sendExports([cluster]);
  }

  sendExports(clusters: readonly ClusterId[] = [WEST, NORTH]): void {
    for (const cluster of clusters) {
      const log = logOf(memberRecord(cluster), [...this.#exports.get(cluster)!.values()]);
      for (const { gossip } of this.daemons) gossip.receive(log);
    }
  }

  loseWest(): void {
    this.#lostSinceMs = this.clock.wall();
    this.#setMembers();
  }

  setPolicy(name: string, spec: JsonObject): void {
    this.api.put(POLICIES, { metadata: { namespace: "shop", name }, spec });
  }

  /** Waits until all objects are written. Writes are slow and recorded from then on. */
  async settle(): Promise<void> {
    for (let second = 0; second < 25; second += 1) await this.pass(1_000, 1_000);
    this.writes.length = 0;
    this.api.fault = ({ verb, resource, name }) => {
      if (["get", "list", "watch"].includes(verb)) return undefined;
      const sliceOf = resource === SLICES ? this.#ownerOf(name) : undefined;
      this.writes.push({ atMs: this.clock.now(), resource, name, sliceOf });
      return this.clock.sleep(WRITE_MS).then(() => undefined);
    };
  }

  async pass(ms: number, stepMs = WRITE_MS): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      for (const daemon of this.daemons) await daemon.settled();
      await this.clock.advance(stepMs);
    }
  }

  /** Replaces a pod of north in 50 of these services every 100 ms, which is more than the daemon can write. */
  async churn(services: readonly ServiceName[], forMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < forMs; passedMs += 100) {
      const first = this.#podCount;
      const changed = Array.from({ length: 50 }, (_, at) => services[(first + at) % services.length]!);
      this.setPods(NORTH, changed);
      this.sendExports([NORTH]);
      await this.pass(100);
    }
  }

  /** The number of other writes that began before the last write of a slice of these services. Each service must have one. */
  countWritesAheadOf(services: readonly ServiceName[]): number {
    const names = new Set(services.map((service) => service.slice("shop/".length)));
    const isOwn = ({ sliceOf = "" }: Write) => names.has(sliceOf);
    if (new Set(this.writes.filter(isOwn).map(({ sliceOf }) => sliceOf)).size < names.size) return Infinity;
    return this.writes.slice(0, this.writes.findLastIndex(isOwn)).filter((each) => !isOwn(each)).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.api.fault = () => undefined;
    for (const daemon of this.daemons.splice(0)) await daemon[Symbol.asyncDispose]();
  }

  #setMembers(): void {
    const sinceMs = this.#lostSinceMs;
    const west = memberView(WEST, sinceMs === undefined ? {} : { verdict: "unreachable", sinceMs });
    for (const { gossip } of this.daemons)
      gossip.setMembers([memberView(EAST), memberView(NORTH), west], false);
  }

  #ownerOf(slice: string | undefined): string {
    const labels = fields(fields(this.api.get(SLICES, `shop/${slice}`)?.metadata).labels);
    return text(labels["multicluster.kubernetes.io/service-name"] ?? labels["kubernetes.io/service-name"]);
  }

  #nextAddress(): string {
    const at = this.#podCount++;
    return `10.${2 + (at >> 14)}.${(at >> 7) & 127}.${1 + (at & 127)}`;
  }
}
