import { Resolver } from "../../src/daemon/resolver/resolver.ts";
import { DEFAULT_RULES, type RecoveryDelay } from "../../src/model/failover.ts";
import type { MemberView } from "../../src/model/member.ts";
import { parseClusterId, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { partOf, routesOf } from "../../src/resolve/traffic/routes.ts";
import { plainSources } from "../../test/daemon/resolver/resolver-sources.ts";
import { VirtualClock } from "../../test/support/virtual-clock.ts";

const CLUSTERS = Array.from({ length: 10 }, (_, at) => parseClusterId(`c${at}`));
const [SELF, FLAPPING] = CLUSTERS as [(typeof CLUSTERS)[0], (typeof CLUSTERS)[0]];
const SERVICES = 20;
const HOUR_MS = 3_600_000;
const FLAP_MS = 10_000;
/**
 * Time until a failed cluster is `unreachable`, and until a recovered one is `connected`, as
 * test/cluster/failures/failover.cluster.ts measures them.
 */
const DEAD_AFTER_MS = 5_500;
const BACK_AFTER_MS = 500;
const SAMPLE_MS = 500;

export interface FlappingCost {
  /** Number of EndpointSlice changes per minute. */
  readonly writes: number;
  /** Share of all requests that are sent to the cluster while it is down, 0 to 1. */
  readonly lostRatio: number;
}

function exportedBy(service: ServiceName): readonly ServiceExportState[] {
  return CLUSTERS.slice(1).map((cluster, at) => {
    const ports = [{ name: "http", protocol: "TCP", port: 80 }] as const;
    const address = `10.${at + 1}.0.1`;
    const conditions = { ready: true, serving: true, terminating: false };
    return {
      cluster,
      record: {
        service,
        type: "ClusterSetIP",
        exportedAtMs: 1,
        ports,
        sessionAffinity: "None",
        internalTrafficPolicy: "Cluster",
        ipFamilies: ["IPv4"],
        labels: [],
        annotations: [],
      },
      endpoints: [{ family: "IPv4", address, ports, ...conditions }],
    };
  });
}

/** Simulates one hour in which the preferred cluster is down for 10 s, up for 10 s, and so on. */
export async function flappingCost(delay: Partial<RecoveryDelay>): Promise<FlappingCost> {
  const clock = new VirtualClock();
  const services = Array.from({ length: SERVICES }, (_, at) => parseServiceName(`shop/s-${at}`));
  const states = new Map(services.map((service) => [service, exportedBy(service)]));
  const slices = new Map<string, string>();
  let changed = 0;
  const tiers = [{ kind: "clusters", clusters: [FLAPPING] }] as const;
  const rules = { ...DEFAULT_RULES, tiers, recoveryDelay: { ...DEFAULT_RULES.recoveryDelay, ...delay } };
  using resolver = new Resolver({
    ...plainSources(SELF),
    restored: [],
    clock,
    expireAfterMs: 900_000,
    defaultRules: rules,
    store: { services: () => services, statesOf: (service) => states.get(service) ?? [] },
    kubernetes: {
      policyOf: () => ({ pinned: false, revoked: false }),
      failoverIn: () => [],
      labelsOf: () => ({}),
      clusterIpsOf: () => ["10.96.0.1"],
      familiesInUse: () => [],
      location: { nodeZones: [] },
      namespaceExists: () => true,
      isNamespaceTerminating: () => false,
    },
    onResolved(changes) {
      for (const imported of changes.values()) {
        if (imported === undefined) continue;
        for (const plan of planSlices(imported)) {
          const text = JSON.stringify(plan.endpoints.map(({ ready, serving }) => [ready, serving]));
          if (slices.get(plan.name) !== text) changed += 1;
          slices.set(plan.name, text);
        }
      }
    },
  });
  const numbers = { lagMs: 0, services: 0, endpoints: 0, records: 0, refusals: new Map<string, number>() };
  const members = (isSilent: boolean): readonly MemberView[] =>
    CLUSTERS.map((cluster) => ({
      cluster,
      self: cluster === SELF,
      verdict: isSilent && cluster === FLAPPING ? "unreachable" : "connected",
      sinceMs: clock.wall(),
      cause: "",
      addresses: [],
      ...numbers,
    }));
  resolver.membersChanged(members(false), false);
  resolver.enqueueAll();
  await resolver.settled();
  changed = 0;
  let lostMs = 0;
  const pass = async (ms: number, isDead: boolean) => {
    for (let passed = 0; passed < ms; passed += SAMPLE_MS) {
      const imported = resolver.table.get(services[0]!);
      if (isDead && imported) lostMs += SAMPLE_MS * (partOf(routesOf(imported), FLAPPING)?.reachedRatio ?? 0);
      await clock.advance(SAMPLE_MS);
      await resolver.settled();
    }
  };
  for (let at = 0; at < HOUR_MS / FLAP_MS; at += 1) {
    const isDead = at % 2 === 0;
    const unseenMs = isDead ? DEAD_AFTER_MS : BACK_AFTER_MS;
    await pass(unseenMs, isDead);
    resolver.membersChanged(members(isDead), false);
    await pass(FLAP_MS - unseenMs, isDead);
  }
  return { writes: changed / (HOUR_MS / 60_000), lostRatio: lostMs / HOUR_MS };
}
