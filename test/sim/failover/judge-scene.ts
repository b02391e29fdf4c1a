import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { OUTSIDE_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { ipv6Twin } from "./cluster.ts";
import type { Outputs } from "./judge/clients.ts";
import { judge, type Violation } from "./judge/judge.ts";
import { maxLeftOut } from "./judge/policy.ts";
import type { Export, Fault, FaultKind, Pod, Truth } from "./judge/truth.ts";
import { checkReports } from "./reports.ts";
import { CLUSTERS, EAST, placeOf, type Scene, SERVICES, SETTLE_MS } from "./scene.ts";

const MAX_HOLD_WITHOUT_POLICY_MS = 30_000;

export class JudgeError extends Error {
  readonly violations: readonly Violation[];

  constructor(violations: readonly Violation[]) {
    super(violations.map(({ message }) => message).join("\n"));
    this.violations = violations;
  }
}

/**
 * @returns what the judge has read
 * @throws JudgeError if the judge finds that a client of the scene is not served as promised
 */
export async function checkClients(scene: Scene): Promise<Outputs> {
  if (scene.cluster.failure !== undefined) throw scene.cluster.failure;
  const outputs = await scene.readOutputs();
  const violations = SERVICES.flatMap((service) => judge(truthOf(scene, service), outputs));
  if (violations.length > 0) throw new JudgeError(violations);
  scene.cluster.checkLinkerd();
  const { table, kubernetes } = scene.daemon!;
  for (const imported of table.values())
    checkReports(
      truthOf(scene, imported.service),
      outputs,
      imported,
      kubernetes.controllers!.attached.reports(),
    );
  return outputs;
}

/** Describes a service of the scene for the judge, from the changes that were made, without a look at the daemon. */
export function truthOf(scene: Scene, service: ServiceName): Truth {
  return {
    service,
    isHeadless: scene.exportOf(service, EAST)?.record.type === "Headless",
    self: placeOf(EAST),
    dataPlane: scene.dataPlane,
    hasZtunnel: scene.hasZtunnel,
    rules: scene.rules,
    isPaused: scene.isPaused,
    isAlone: scene.isAlone,
    exports: CLUSTERS.flatMap((cluster) => exportOf(scene, service, cluster) ?? []),
  };
}

function exportOf(scene: Scene, service: ServiceName, cluster: ClusterId): Export | undefined {
  const state = scene.exportOf(service, cluster);
  if (state === undefined) return undefined;
  const { ports, externalAddresses, annotations } = state.record;
  const { duty, weight } = scene.memberPolicyOf(cluster);
  const holdMs = scene.rules?.recoveryDelay.maxMs ?? MAX_HOLD_WITHOUT_POLICY_MS;
  return {
    ...placeOf(cluster),
    ports,
    pods: state.endpoints.map((endpoint) => podOf(scene, cluster, endpoint)),
    faults: toFaults(faultsOfCluster(scene, service, cluster)),
    loadBalancer: externalAddresses?.addresses.map(({ address }) => address) ?? [],
    outside: annotations.find(([key]) => key === OUTSIDE_ANNOTATION)?.[1],
    weight,
    isDrained: duty !== undefined,
    mayBeHeld: holdMs > 0 && scene.sinceChangeMs(cluster) < holdMs + SETTLE_MS,
    mostPods: scene.mostPodsOf(service, cluster),
    commonPorts: scene.commonPortsOf(service, cluster),
    silentSinceMs: scene.unreachableSinceMs(cluster),
    isOutdated: scene.isOutdated(cluster),
  };
}

function faultsOfCluster(scene: Scene, service: ServiceName, cluster: ClusterId): readonly FaultKind[] {
  const { result, path, unresponsive } = scene.probeResultsOf(cluster);
  const isProbed = scene.rules?.probe !== undefined;
  if (scene.isUnknown(cluster)) return ["unnoticed"];
  const isSilent = scene.unreachableSinceMs(cluster) !== undefined || path === "unresponsive";
  if (isSilent && scene.isReconnecting && scene.rules?.onIsolation === "freeze") return ["unnoticed"];
  // During a pause, all results of the checks are taken to be wrong.
  if (scene.isPaused) return scene.unreachableSinceMs(cluster) === undefined ? [] : ["clusterDown"];
  if (scene.unreachableSinceMs(cluster) !== undefined) {
    if (((isProbed ? result : undefined) ?? path) !== "responsive") return ["clusterDown"];
    // Only its daemon has failed. If too many pods fail as well, the service may leave the others.
    const ready = scene.endpointsOf(service, cluster).filter((each) => each.ready);
    const failed = ready.filter(({ address }) => isProbed && unresponsive.has(address));
    return failed.length > maxLeftOut(scene, ready.length) ? ["unnoticed"] : [];
  }
  return [
    ...(path === "unresponsive" ? ["pathBroken" as const] : []),
    ...(result === "unresponsive" ? [isProbed ? ("serviceFailed" as const) : ("unnoticed" as const)] : []),
  ];
}

function podOf(scene: Scene, cluster: ClusterId, endpoint: Endpoint): Pod {
  const { address, ports, ready, serving, terminating, node = "" } = endpoint;
  const { unresponsive } = scene.probeResultsOf(cluster);
  const isTwinFailing = unresponsive
    .values()
    .some((each) => ipv6Twin({ ...endpoint, address: each }).address === address);
  const kinds: FaultKind[] = [];
  // The node check marks only ready endpoints.
  if (scene.downNodesOf(cluster).has(node)) kinds.push(ready ? "nodeDown" : "unnoticed");
  if (unresponsive.has(address) && ready && scene.rules?.probe !== undefined) kinds.push("endpointFailed");
  else if (unresponsive.has(address) || isTwinFailing) kinds.push("unnoticed");
  const state = ready ? "ready" : serving && terminating ? "terminating" : "unready";
  return { address, ports, state, faults: scene.isPaused ? [] : toFaults(kinds) };
}

function toFaults(kinds: readonly FaultKind[]): readonly Fault[] {
  return kinds.map((kind) => ({ kind }));
}
