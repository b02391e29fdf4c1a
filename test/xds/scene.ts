import assert from "node:assert/strict";
import { promisify } from "node:util";
import { Server, ServerCredentials, type sendUnaryData } from "@grpc/grpc-js";
import type { DemoPorts } from "../../src/demo/clusters.ts";
import type { RunningCluster } from "../../src/demo/demo.ts";
import type { ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import type { Explanation } from "../../src/resolve/report/explain/explain.ts";
import { exportService, openDemoClusters, status } from "../daemon/demo-clusters.ts";
import { MEMBERS, SLICES } from "../daemon/kinds.ts";
import { eventually } from "../support/eventually.ts";
import type { Configure } from "../support/own-network.ts";
import { bootstrapFor, type ClientProgram, GrpcClient } from "./grpc-client.ts";

export const TARGET = "xds:///echo.shop.svc.clusterset.local:80";
/** The backends have addresses from these networks (RFC 5737) on the loopback interface of the test's own network namespace. */
export const NETWORKS = { east: "192.0.2", west: "198.51.100" } as const;
type Exporter = keyof typeof NETWORKS;

const ECHO = { namespace: "shop", name: "echo" };
const POLICIES: ResourceName = "failoverpolicies.causeway.dev";
const BACKEND_PORT = 8_080;

export function xdsPortOf({ http }: DemoPorts): number {
  return http + 500;
}

export type Scene = Awaited<ReturnType<typeof openScene>>;

/**
 * Starts the demo, and the gRPC service `echo` with two backends in east and two in west. The clients use the replica of east's
 * daemon that is not the leader.
 * @param configure proves that the process has its own network namespace
 */
export async function openScene(configure: Configure, programs: readonly ClientProgram[]) {
  await using parts = new AsyncDisposableStack();
  const clusters = parts.use(await openDemoClusters(["east"], { xdsPortOf }));
  const backends = { east: await startBackends("east"), west: await startBackends("west") };
  const replicas = [clusters.of("east"), ...clusters.of("east").others];
  let east = replicas[0]!;
  await eventually("east has a leader", async () => {
    const leaders = await Promise.all(replicas.map(async (each) => (await status(each)).self.sequencer));
    east = replicas[leaders.indexOf(false)]!;
    return leaders.includes(true);
  });
  const clients: GrpcClient[] = [];

  async function startBackends(id: Exporter): Promise<readonly Server[]> {
    const addresses = [1, 2].map((host) => `${NETWORKS[id]}.${host}`);
    for (const address of addresses) configure(`ip address replace ${address}/32 dev lo`);
    const servers = await Promise.all(addresses.map((address, at) => serve(address, `${id}-${at}`)));
    for (const server of servers) parts.defer(() => server.forceShutdown());
    exportEcho(clusters.of(id), addresses);
    return servers;
  }

  /** Waits until `/explain` shows these priorities, such as `east 95, west 5` or `east 100; west 100`. */
  const explains = (wanted: string): Promise<void> =>
    eventually(async () => {
      const response = await fetch(`http://127.0.0.1:${east.ports.http}/explain/shop/echo`);
      const priorities = ((await response.json()) as Explanation).xds![0]!.priorities.map((priority) =>
        priority.clusters
          .map(({ cluster, percent }) => `${cluster} ${percent}`)
          .sort()
          .join(", "),
      );
      assert.equal(priorities.join("; "), wanted);
    });

  const opened = parts.move();
  return {
    east,
    west: clusters.of("west"),
    backends,
    clients,
    explains,
    startClients(): void {
      const bootstrap = bootstrapFor(xdsPortOf(east.ports), "test");
      clients.push(...programs.map((program) => opened.use(new GrpcClient(program, bootstrap, TARGET))));
    },
    setPolicy(spec: object): void {
      const { storage } = east.api;
      const policy = { apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata: ECHO };
      const draft = {
        ...policy,
        ...storage.get(POLICIES, ECHO),
        spec: { targetRef: { name: "echo" }, ...spec },
      };
      if (storage.get(POLICIES, ECHO) === undefined) storage.create(POLICIES, draft);
      else storage.update(POLICIES, draft);
    },
    setDrain({ api, id }: RunningCluster, isDrained: boolean): void {
      api.storage.patch(MEMBERS, { name: id }, { spec: { drain: isDrained ? { reason: "test" } : null } });
    },
    /** Waits until each client has made `count` more calls, and the last `count` were answered by exactly these clusters, or have `failed`. */
    async callsGoTo(wanted: string, count = 300): Promise<void> {
      const before = clients.map(({ calls }) => calls.length);
      await eventually(async () => {
        clients.forEach(({ name, calls }, at) => {
          assert.ok(calls.length >= before[at]! + count, `${name} makes too few calls`);
          const found = new Set(calls.slice(-count).map(({ result }) => result.split(/[- ]/)[0]!));
          assert.equal([...found].sort().join(" "), wanted, `${name} reaches ${[...found].join(" ")}`);
        });
      });
    },
    assertNoFailure(): void {
      for (const { name, failures } of clients) assert.deepEqual(failures, [], name);
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}

async function serve(address: string, name: string): Promise<Server> {
  const server = new Server();
  const same = (bytes: Buffer): Buffer => bytes;
  const respond = (_call: unknown, send: sendUnaryData<Buffer>): void => send(null, Buffer.from(name));
  server.register("/test.Backend/Name", respond, same, same, "unary");
  await promisify(server.bindAsync.bind(server))(
    `${address}:${BACKEND_PORT}`,
    ServerCredentials.createInsecure(),
  );
  return server;
}

function exportEcho(cluster: RunningCluster, addresses: readonly string[]): void {
  const { storage } = cluster.api;
  const service = {
    apiVersion: "v1",
    kind: "Service",
    metadata: ECHO,
    spec: { ports: [{ name: "grpc", port: 80 }] },
  };
  const slice = {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { ...ECHO, labels: { "kubernetes.io/service-name": ECHO.name } },
    addressType: "IPv4",
    ports: [{ name: "grpc", protocol: "TCP", port: BACKEND_PORT }],
    endpoints: addresses.map((address) => ({ addresses: [address], conditions: { ready: true } })),
  };
  storage.create("services", service);
  storage.create(SLICES, slice);
  exportService(cluster, ECHO.name);
}
