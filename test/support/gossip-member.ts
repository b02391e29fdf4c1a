import { GOSSIP_LIMITS, type GossipLimits } from "../../src/gossip/context/limits.ts";
import type { Accept, Link, Transport } from "../../src/gossip/context/transport.ts";
import { Gossip, type GossipOptions } from "../../src/gossip/driver.ts";
import { parseServiceName } from "../../src/model/names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { systemRandom } from "../../src/runtime/random.ts";
import { Store } from "../../src/store/store.ts";
import { exportState } from "../sim/world/exports.ts";
import { naming, type Peer, type PeerOptions, startPeer } from "./grpc-peer.ts";
import { silentLog } from "./silent-log.ts";

/** Intercepts the frames between a member and one of its peers. */
export type Tamper = (link: Link) => Link;

export interface GossipMemberOptions extends Omit<PeerOptions, "accept"> {
  /** Addresses to dial. */
  readonly seeds?: readonly string[];
  /** Whether the member advertises its address. */
  readonly isDialable?: boolean;
  readonly gossipLimits?: Partial<GossipLimits>;
  readonly gossip?: Partial<GossipOptions>;
  /** Intercepts all frames that the member sends. */
  readonly tamper?: Tamper;
}

/** A cluster without Kubernetes, with real gossip and gRPC. */
export interface GossipMember extends AsyncDisposable {
  readonly peer: Peer;
  readonly store: Store;
  readonly gossip: Gossip;
  readonly address: string;
  export(service: string, endpointCount: number): void;
  /** Number of known endpoints of another cluster's service; undefined if it does not export the service. */
  endpointsOf(origin: string, service: string): number | undefined;
  peerStateOf(cluster: string): string | undefined;
  refusalsOf(cluster: string): Readonly<Record<string, number>>;
}

export async function startGossipMember(options: GossipMemberOptions): Promise<GossipMember> {
  const { seeds = [], isDialable = true, gossipLimits, tamper = (link: Link) => link } = options;
  await using parts = new AsyncDisposableStack();
  const running: { gossip?: Gossip } = {};
  const accept: Accept = (peer, channel, link) =>
    running.gossip?.accept(peer, channel, tamper(link)) ?? {
      kind: "refused",
      reason: "NotAdmitted",
      message: "",
    };
  const peer = parts.use(await startPeer({ ...options, accept }));
  const transport: Transport = {
    dial: (target, listener) => tamper(peer.transport.dial(target, listener)),
  };
  const { identity } = peer.credentials.current;
  const { cluster } = identity;
  const store = new Store(cluster);
  const gossip = parts.use(
    new Gossip({
      self: {
        cluster,
        clusterset: naming.clusterset,
        instanceUid: `uid-of-${cluster}`,
        replica: `${cluster}-1`,
        addresses: isDialable ? [peer.address] : [],
        region: "",
        zone: "",
        network: "",
        softwareVersion: "test",
      },
      store,
      identity: () => peer.credentials.current.identity,
      verifier: { identify: (...question) => peer.credentials.current.verifier.identify(...question) },
      transport,
      seeds,
      replicaAddresses: [],
      isLeader: () => true,
      restoredMembers: [],
      claimEpoch: async (atLeast) => ({ epoch: atLeast, nonce: "ab".repeat(16) }),
      policyOf: () => ({ pinned: false, revoked: false }),
      clock: options.clock ?? systemClock,
      random: systemRandom,
      limits: { ...GOSSIP_LIMITS, ...gossipLimits },
      log: silentLog,
      ...options.gossip,
    }),
  );
  running.gossip = gossip;
  gossip.handle({ kind: "complete" });
  const ending = parts.move();
  const viewOf = (id: string) => gossip.view.members().find((member) => member.cluster === id);
  return {
    peer,
    store,
    gossip,
    address: peer.address,
    export(service, endpointCount) {
      const endpoints = Array.from({ length: endpointCount }, (_, number) => ({ number, ready: true }));
      store.publish(exportState(cluster, service, { port: 80, endpoints }));
    },
    endpointsOf: (origin, service) =>
      store.statesOf(parseServiceName(service)).find((state) => state.cluster === origin)?.endpoints.length,
    peerStateOf: (id) => viewOf(id)?.verdict,
    refusalsOf: (id) => Object.fromEntries(viewOf(id)?.refusals ?? []),
    [Symbol.asyncDispose]: () => ending.disposeAsync(),
  };
}
