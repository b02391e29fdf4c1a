import { Resolver } from "../../../src/daemon/resolver/resolver.ts";
import type { FailoverPolicy } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { MemberPolicy, MemberView, Pause, PeerState } from "../../../src/model/member.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import { Translations } from "../../../src/model/network/translation.ts";
import type { PathEvidence } from "../../../src/model/path.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { resolveOutside } from "../../../src/resolve/outside.ts";
import { CART, EAST, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { plainSources } from "./resolver-sources.ts";

export const EXPIRE_AFTER_MS = 900_000;
const OUTSIDE_RULES = { zone: "global.test", isNamespaceServed: () => true, whyRefused: () => undefined };

export function memberOf(cluster: ClusterId, verdict: PeerState, sinceMs: number): MemberView {
  return {
    cluster,
    self: cluster === EAST,
    verdict,
    sinceMs,
    cause: "",
    addresses: [],
    lagMs: 0,
    services: 0,
    endpoints: 0,
    records: 0,
    refusals: new Map(),
  };
}

/** A resolver in east with one service, shop/cart. */
export class Fixture {
  readonly clock = new VirtualClock();
  readonly states = new Map<ServiceName, readonly ServiceExportState[]>();
  readonly batches: ReadonlyMap<ServiceName, ImportedService | undefined>[] = [];
  clusterIps: readonly string[] = ["10.96.0.7"];
  hasNamespace = true;
  pause: Pause | undefined;
  drained: ClusterId | undefined;
  drainEndsAtMs: number | undefined;
  probeResult: "responsive" | "unresponsive" | undefined;
  pathEvidence: PathEvidence | undefined;
  policies: readonly FailoverPolicy[] = [];
  onResolved: () => void = () => {};
  readonly grants = {
    translations: Translations.none,
    admit: (_service: ServiceName, states: readonly ServiceExportState[]) => states,
  };
  readonly resolver = new Resolver({
    ...plainSources(EAST),
    grants: this.grants,
    restored: [],
    clock: this.clock,
    expireAfterMs: EXPIRE_AFTER_MS,
    store: { services: () => this.states.keys(), statesOf: (service) => this.states.get(service) ?? [] },
    kubernetes: {
      policyOf: (cluster) => ({
        pinned: false,
        revoked: false,
        ...(this.pause && { pause: this.pause }),
        ...(cluster === this.drained && this.#drainPolicy()),
      }),
      failoverIn: () => this.policies,
      labelsOf: () => ({}),
      clusterIpsOf: () => this.clusterIps,
      familiesInUse: () => [],
      location: { nodeZones: [] },
      namespaceExists: () => this.hasNamespace,
      isNamespaceTerminating: () => false,
    },
    health: () => ({
      healthOf: (_service, cluster) => ({ probeResult: cluster === WEST ? this.probeResult : undefined }),
      evidenceOf: () => this.pathEvidence,
    }),
    outside: { resolve: (input, exported) => resolveOutside(input, exported, OUTSIDE_RULES) },
    onResolved: (changes) => {
      this.batches.push(changes);
      this.onResolved();
    },
  });

  async members(verdict: PeerState, sinceMs: number, isolated = false): Promise<void> {
    const members = [memberOf(EAST, "connected", 0), memberOf(WEST, verdict, sinceMs)];
    this.resolver.membersChanged(members, isolated);
    await this.resolver.settled();
  }

  async exportCart(...clusters: readonly ClusterId[]): Promise<void> {
    const states = clusters.map((cluster, at) => makeState(cluster, {}, [makeEndpoint(`10.${at + 1}.0.1`)]));
    this.states.set(CART, states);
    this.resolver.enqueue([CART]);
    await this.resolver.settled();
  }

  get cart(): ImportedService | undefined {
    return this.resolver.table.get(CART);
  }

  get westDemotions(): readonly string[] {
    const west = this.cart?.clusters.find(({ cluster }) => cluster === WEST);
    return (west?.demotions ?? []).map(({ role }) => role);
  }

  /** Like `readPolicy`, this omits a drain that has ended. */
  #drainPolicy(): Pick<MemberPolicy, "duty"> {
    const endsAtMs = this.drainEndsAtMs;
    if (endsAtMs !== undefined && endsAtMs <= this.clock.wall()) return {};
    return { duty: { kind: "draining", reason: "", ...(endsAtMs && { endsAtMs }) } };
  }
}
