import type { MemoryApi } from "../../../kubernetes/memory-api.ts";
import { SLICES } from "../../../kubernetes/world.ts";
import { WEST } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { seededRandom } from "../../world/random.ts";
import { FailoverCluster } from "../cluster.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { memberRecord } from "../gossip.ts";

/** Writes the EndpointSlice of a daemon's replicas. The replica at index 1 runs on node `n1`. */
export function putReplicaSlice(api: MemoryApi, addresses: readonly string[]): void {
  const labels = { "kubernetes.io/service-name": "causeway-replicas" };
  api.put(SLICES, {
    metadata: { namespace: "causeway-system", name: "causeway-replicas", labels },
    addressType: "IPv4",
    ports: [{ name: "gossip", protocol: "TCP", port: 7300 }],
    endpoints: addresses.map((address, at) => ({ addresses: [address], nodeName: `n${at}` })),
  });
}

/** Runs a peer's daemon at a pod address, and empties the slice of its replicas. @returns the addresses that it then publishes for checks */
export async function hostsPublishedWithEmptySlice(address: string): Promise<readonly string[]> {
  const clock = new VirtualClock();
  const cluster = new FailoverCluster(clock, []);
  using _closed = { [Symbol.dispose]: () => cluster.close() };
  putReplicaSlice(cluster.api, [address]);
  const options = {
    member: memberRecord(WEST),
    client: cluster.client,
    clock,
    random: seededRandom(address),
  };
  await using daemon = await SimulatedDaemon.start(options);
  putReplicaSlice(cluster.api, []);
  await clock.advance(1_000);
  return daemon.kubernetes.replicaPodAddresses();
}
