import { Kubernetes } from "../../../../src/kubernetes/kubernetes.ts";
import type { ClusterId } from "../../../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../../../src/model/record.ts";
import type { TermClaim } from "../../../../src/model/term.ts";
import { OUTSIDE_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { MemoryApi } from "../../../kubernetes/memory-api.ts";
import { CRDS, crd, EXPORTS, IMPORTS, MEMBERS, POLICIES } from "../../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState } from "../../../resolve/builders.ts";
import { silentLog } from "../../../support/silent-log.ts";
import type { VirtualClock } from "../../../support/virtual-clock.ts";
import { finish, QUIET_MS } from "../daemon.ts";
import { type Log, logOf, memberRecord } from "../gossip.ts";
import type { Cluster, Pod } from "./history.ts";

export const ADMIN = { ...HTTP, name: "admin", port: 81 };

/** Each pod has a node of its own. */
export function endpointOf({ address, zone, state }: Pod): Endpoint {
  const conditions = {
    ready: state === "ready",
    serving: state !== "unready",
    terminating: state === "terminating",
  };
  return makeEndpoint(address, { zone, node: `node-${address}`, ...conditions });
}

/** Gives a cluster one labelled node in each of its zones. */
export function setNodes(api: MemoryApi, { region, zones }: Cluster): void {
  for (const name of api.keys("nodes")) if (!zones.includes(name)) api.remove("nodes", name);
  for (const zone of zones.filter((name) => api.get("nodes", name) === undefined)) {
    const labels = { "topology.kubernetes.io/region": region, "topology.kubernetes.io/zone": zone };
    api.put("nodes", { metadata: { name: zone, labels } });
  }
}

export interface ExportOptions {
  readonly claim: TermClaim | undefined;
  readonly hasOutsideClients: boolean;
  /** Whether its Service has a further port, which no pod has. */
  readonly hasIdlePort: boolean;
}

/** Another cluster. Its exports are scripted, and it reads its location from its nodes as a daemon does. */
export class Peer implements AsyncDisposable {
  readonly #api: MemoryApi;
  readonly #kubernetes: Kubernetes;
  readonly #clock: VirtualClock;
  #last: { readonly content: string; readonly log: Log } | undefined;

  constructor(cluster: ClusterId, clock: VirtualClock) {
    this.#clock = clock;
    this.#api = new MemoryApi(clock);
    for (const name of [EXPORTS, IMPORTS, MEMBERS, POLICIES]) this.#api.put(CRDS, crd(name));
    this.#api.put("namespaces", { metadata: { name: "kube-system" } });
    this.#kubernetes = new Kubernetes({
      cluster,
      client: this.#api,
      clock,
      random: () => 0.5,
      log: silentLog,
      isLeader: () => true,
      watchLimits: { idleMs: QUIET_MS },
    });
  }

  start(): Promise<void> {
    return finish(this.#clock, this.#kubernetes.synced());
  }

  setNodes(cluster: Cluster): void {
    setNodes(this.#api, cluster);
  }

  /** Returns the same object until its content changes. */
  logOf(cluster: Cluster, options: ExportOptions): Log {
    const location = { nodeRegion: "", ...this.#kubernetes.location.current };
    const member = memberRecord(cluster.id, { ...location, network: cluster.isFar ? "far" : "near" });
    const exports = cluster.isExporter ? [exportOf(cluster, options)] : [];
    const content = JSON.stringify([member, exports]);
    if (this.#last?.content !== content) this.#last = { content, log: logOf(member, exports) };
    return this.#last.log;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return finish(this.#clock, this.#kubernetes[Symbol.asyncDispose]());
  }
}

function exportOf(
  cluster: Cluster,
  { claim, hasOutsideClients, hasIdlePort }: ExportOptions,
): ServiceExportState {
  const { id, pods, hasAdminPort, isFar, drain } = cluster;
  const ports = hasAdminPort ? [ADMIN, HTTP] : [HTTP];
  const endpoints = pods
    .map((pod) => ({
      ...endpointOf(pod),
      ports,
      ...(pod.isNodeDown && pod.state === "ready" && { isNodeDown: true as const }),
    }))
    .toSorted((a, b) => a.address.localeCompare(b.address, "en", { numeric: true }));
  const addresses = [{ family: "IPv4", address: `192.0.2.${id.length + id.charCodeAt(0)}` }] as const;
  const record = {
    exportedAtMs: Date.UTC(2026, 0, 2),
    ports: hasIdlePort ? [...ports, { ...HTTP, name: "idle", port: 82 }] : ports,
    ...(claim && {
      claim,
      followed: { ...claim, cluster: id, instanceUid: id, sinceMs: Date.UTC(2026, 0, 1) },
    }),
    ...(drain === "export" && { drain: { kind: "draining", reason: "" } as const }),
    ...(isFar && { externalAddresses: { kind: "LoadBalancer", addresses, ports } as const }),
    ...(hasOutsideClients && {
      annotations: [[OUTSIDE_ANNOTATION, isFar ? "LoadBalancer" : "Pods"]] as const,
    }),
  };
  return makeState(id, record, endpoints);
}
