import { randomBytes } from "node:crypto";
import type { Authority } from "../../src/certificates/authority.ts";
import { GOSSIP_LIMITS, type GossipLimits } from "../../src/gossip/context/limits.ts";
import type { DialTarget, Link, LinkListener } from "../../src/gossip/context/transport.ts";
import { Gossip } from "../../src/gossip/driver.ts";
import { PathServer } from "../../src/health/path-protocol.ts";
import type { MemberPolicy } from "../../src/model/member.ts";
import type { ClusterId } from "../../src/model/names.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { formatHostPort } from "../../src/model/network/host-port.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { systemRandom } from "../../src/runtime/random.ts";
import { Store } from "../../src/store/store.ts";
import type { KnownHeads } from "../../src/trust/signatures.ts";
import { type Peer, startPeer } from "../../test/support/grpc-peer.ts";
import { silentLog } from "../../test/support/silent-log.ts";

export interface NodeOptions {
  readonly cluster: string;
  readonly authority: Authority;
  readonly clusterset?: string;
  /** A CA that is trusted besides `authority`. */
  readonly otherCaPem?: string;
  /** Replaces the transport for some links. If it returns undefined, gRPC is used. */
  readonly dial?: (from: Peer, target: DialTarget, listener: LinkListener) => Link | undefined;
  /** Addresses of other clusters. */
  readonly seeds: readonly string[];
  /** Whether the node advertises its address, so that others can dial it. */
  readonly isReachable: boolean;
  /** Publishes the first exports. */
  readonly publish: (store: Store) => void;
  /** If nodes share this cache, only one of them verifies each head. */
  readonly knownHeads?: KnownHeads;
  /** Whether the node responds to path checks, on a loopback address. */
  readonly hasPathServer?: boolean;
  readonly limits?: Partial<GossipLimits>;
  readonly policyOf?: (cluster: ClusterId) => MemberPolicy;
}

/** Runs the gossip of one daemon over real gRPC with mutual TLS, without Kubernetes and DNS. */
export class GossipNode implements AsyncDisposable {
  readonly cluster: ClusterId;
  readonly store: Store;
  readonly gossip: Gossip;
  readonly peer: Peer;
  readonly #pathServer: PathServer | undefined;

  private constructor(store: Store, gossip: Gossip, peer: Peer, pathServer: PathServer | undefined) {
    this.#pathServer = pathServer;
    this.cluster = store.self;
    this.store = store;
    this.gossip = gossip;
    this.peer = peer;
  }

  static async start(options: NodeOptions): Promise<GossipNode> {
    const { authority, seeds, isReachable, publish, clusterset = "shop", otherCaPem = "" } = options;
    const cluster = parseClusterId(options.cluster);
    let gossip: Gossip | undefined;
    const peer = await startPeer({
      cluster,
      clusterset,
      authority,
      trust: [{ authority: { certificatePem: otherCaPem + authority.certificatePem }, clusters: ["*"] }],
      accept: (...link) =>
        gossip?.accept(...link) ?? { kind: "refused", reason: "NotAdmitted", message: "Not ready yet" },
    });
    const identity = () => peer.credentials.current.identity;
    const listen = { host: "127.0.0.1", port: 0 };
    const pathServer = options.hasPathServer
      ? await PathServer.start({ listen, identity, clock: systemClock, log: silentLog })
      : undefined;
    const store = new Store(cluster);
    publish(store);
    let claimed = 0n;
    gossip = new Gossip({
      self: {
        cluster,
        clusterset,
        instanceUid: `uid-of-${cluster}`,
        replica: randomBytes(8).toString("hex"),
        addresses: isReachable ? [peer.address] : [],
        checkAddresses: pathServer ? [formatHostPort(pathServer.address)] : [],
        region: "",
        zone: "",
        network: "",
        softwareVersion: "bench",
      },
      store,
      identity,
      verifier: { identify: (...question) => peer.credentials.current.verifier.identify(...question) },
      transport: { dial: (...link) => options.dial?.(peer, ...link) ?? peer.transport.dial(...link) },
      seeds,
      replicaAddresses: [],
      isLeader: () => true,
      restoredMembers: [],
      claimEpoch: async (atLeast) => {
        claimed = claimed + 1n > atLeast ? claimed + 1n : atLeast;
        return { epoch: claimed, nonce: randomBytes(16).toString("hex") };
      },
      policyOf: options.policyOf ?? (() => ({ pinned: false, revoked: false })),
      ...(options.knownHeads && { knownHeads: options.knownHeads }),
      clock: systemClock,
      random: systemRandom,
      limits: { ...GOSSIP_LIMITS, ...options.limits },
      log: silentLog,
    });
    gossip.handle({ kind: "complete" });
    return new GossipNode(store, gossip, peer, pathServer);
  }

  /** Resolves when the condition is true. It is checked every millisecond. */
  async until(isTrue: () => boolean): Promise<void> {
    while (!isTrue()) await systemClock.sleep(1);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#pathServer?.[Symbol.dispose]();
    await this.gossip[Symbol.asyncDispose]();
    await this.peer[Symbol.asyncDispose]();
  }
}
