import { AUTO_ADDRESS } from "../../config/setting-types.ts";
import { GOSSIP_LIMITS } from "../../gossip/context/limits.ts";
import { Gossip } from "../../gossip/driver.ts";
import type { Self } from "../../gossip/membership/own-member.ts";
import { GrpcClient } from "../../grpc/client.ts";
import { GrpcServer } from "../../grpc/server.ts";
import type { TlsCredentials } from "../../grpc/tls-credentials.ts";
import type { Kubernetes } from "../../kubernetes/kubernetes.ts";
import type { RestoredMember } from "../../model/member.ts";
import { type ClusterId, parseClusterId } from "../../model/names.ts";
import { systemClock } from "../../runtime/clock.ts";
import { systemRandom } from "../../runtime/random.ts";
import type { Store } from "../../store/store.ts";
import { toBindAddress } from "../bind-address.ts";
import type { Components } from "../components.ts";
import type { Replica } from "../replica.ts";
import { VERSION } from "../version.ts";
import type { ClusterIdClaim } from "./cluster-id-claim.ts";
import { checkAddresses } from "./path-checks.ts";

export interface GossipSources {
  readonly components: Components;
  readonly self: ClusterId;
  readonly credentials: TlsCredentials;
  /** All informers must have synced. */
  readonly kubernetes: Kubernetes;
  readonly replica: Replica;
}

interface OpenGossipOptions extends GossipSources {
  readonly store: Store;
  readonly restoredMembers: readonly RestoredMember[];
  readonly clusterIdClaim: ClusterIdClaim;
}

/** Starts gossip with its gRPC client and server. `components.gossip` is set before the server listens. */
export async function openGossip(options: OpenGossipOptions, stack: AsyncDisposableStack): Promise<Gossip> {
  const { components, credentials, kubernetes, replica, store, restoredMembers, clusterIdClaim } = options;
  const { config, log } = components;
  const { expiredSessions: expiredLinks } = config.tls;
  const transport = stack.use(new GrpcClient({ credentials, clock: systemClock, expiredLinks }));
  const gossip = new Gossip({
    self: describeSelf(options),
    store,
    identity: () => credentials.current.identity,
    verifier: { identify: (...certificate) => credentials.current.verifier.identify(...certificate) },
    transport,
    seeds: config.gossip.peers,
    replicaAddresses: replicaAddresses(options),
    isLeader: () => replica.isLeader,
    restoredMembers,
    claimEpoch: (atLeast) => clusterIdClaim.claimEpoch(atLeast),
    policyOf: (cluster) => kubernetes.policyOf(cluster),
    clock: systemClock,
    random: systemRandom,
    limits: {
      ...GOSSIP_LIMITS,
      heartbeatMs: config.gossip.heartbeatMs,
      hasFastDetection: config.gossip.failureDetection === "fast",
      unknownMs: config.gossip.unknownSeconds * 1_000,
    },
    topology: { kind: config.gossip.topology, hubs: config.gossip.hubs.map(parseClusterId) },
    log,
  });
  components.gossip = gossip;
  components.grpc = stack.use(
    await GrpcServer.start({
      listen: toBindAddress(config.gossip.listen),
      credentials,
      accept: gossip.accept,
      onRefused: (cluster, reason, message) => gossip.refused(cluster, reason, message),
      expiredLinks,
      clock: systemClock,
      log,
    }),
  );
  return stack.use(gossip);
}

function describeSelf(sources: GossipSources): Self {
  const { components, self, kubernetes, replica } = sources;
  return {
    cluster: self,
    clusterset: components.config.clusterset,
    instanceUid: kubernetes.local.instanceUid ?? "",
    replica: replica.processId,
    addresses: advertisedAddresses(sources),
    checkAddresses: checkAddresses(sources),
    ...locationOf(sources),
    softwareVersion: VERSION,
  };
}

/** If no zone is configured and all nodes are in the same zone, the cluster is in that zone. */
export function locationOf({
  components,
  kubernetes,
}: GossipSources): Pick<Self, "region" | "zone" | "network"> {
  const { region, zone, network } = components.config;
  const { nodeZones } = kubernetes.local;
  return { region, zone: zone === "" && nodeZones.length === 1 ? (nodeZones[0] ?? "") : zone, network };
}

/** Returns the configured addresses. The addresses of the load balancer replace the entry `auto`. */
export function advertisedAddresses({ components, kubernetes, replica }: GossipSources): readonly string[] {
  return components.config.gossip.advertise.flatMap((address) =>
    address === AUTO_ADDRESS ? kubernetes.gossipAddresses(replica.namespace) : [address],
  );
}

export function replicaAddresses({ components, kubernetes }: GossipSources): readonly string[] {
  const { addresses } = components.config.replica;
  return addresses.length > 0 ? addresses : kubernetes.replicaAddresses();
}
