/** Decides which Deployments `reconnect` restarts, and which services it refuses. */

import { namespaceOf, type ServiceName } from "../../model/names.ts";
import type { Deployment } from "../../setup/object-types.ts";
import { mapClusters } from "../common/context-groups.ts";
import type { Kubectl } from "../kubectl.ts";
import type { Destination, ReconnectRequest, Traffic } from "./reconnect-traffic.ts";
import { keyOf, NO_DEPLOYMENT, type Obstacle, whyNotGraceful } from "./restartable-deployments.ts";
import { oldPodsOf, readServerPods, type ServerPod, type ServerPods } from "./server-pods.ts";

/** Names of fields are a public interface. */
interface Restart {
  /** As `namespace/name`. */
  readonly deployment: string;
  readonly services: readonly ServiceName[];
  readonly readyPods: number;
  readonly destinations: readonly Destination[];
  readonly hasPreStop: boolean;
}

export interface Refusal extends Obstacle {
  readonly service: ServiceName;
}

export interface ReconnectPlan {
  readonly restarts: readonly Restart[];
  readonly refused: readonly Refusal[];
  /** The services whose clients may still be connected to the cluster. */
  readonly remaining: readonly ServiceName[];
  /** For each Deployment, all Services that select its pods. It is not part of the output. */
  readonly served: ReadonlyMap<string | undefined, ReadonlySet<string>>;
}

type Deployments = ReadonlyMap<string | undefined, Deployment>;

const ROLLING_OUT: Obstacle = {
  because: "a rollout is running",
  instead: "Repeat this command when the rollout has ended",
};

/** @param startedMs counts as the time of each move that no history has */
export async function readPlan(
  kubectl: Kubectl,
  request: ReconnectRequest,
  traffic: Traffic,
  startedMs: number,
): Promise<ReconnectPlan> {
  const selected = [...traffic.services].filter(([service]) => (request.service ?? service) === service);
  const left = selected.filter(([, { hasLeft }]) => hasLeft);
  const pods = await readServerPods(kubectl, new Map(left).keys());
  const oldPods = new Map(
    left
      .map(([service, { leftAtMs = startedMs }]) => [service, oldPodsOf(pods, service, leftAtMs)] as const)
      .filter(([, old]) => old?.length !== 0),
  );
  const deployments = await readDeployments(kubectl, [...oldPods.keys()]);

  const obstacles = new Map<ServiceName, Obstacle>();
  for (const [service, { obstacle }] of traffic.services) if (obstacle) obstacles.set(service, obstacle);
  for (const [service, old] of oldPods) {
    const obstacle = whyNoDestination(traffic, service, request) ?? whyNotRestarted(old, deployments);
    if (obstacle) obstacles.getOrInsert(service, obstacle);
  }
  addSharingServices(obstacles, oldPods, pods);

  const remaining = selected.flatMap(([service, { isInFailover }]) =>
    isInFailover || oldPods.has(service) ? service : [],
  );
  const movable = [...oldPods].filter(([service]) => !obstacles.has(service));
  return {
    restarts: listRestarts(new Map(movable), deployments, traffic),
    refused: remaining.flatMap((service) =>
      obstacles.has(service) ? { service, ...obstacles.get(service)! } : [],
    ),
    remaining,
    served: listServed(pods),
  };
}

function listServed(pods: ServerPods): ReconnectPlan["served"] {
  const served = new Map<string | undefined, Set<string>>();
  for (const [service, selected = []] of pods)
    for (const { deployment } of selected)
      served.getOrInsertComputed(deployment, () => new Set()).add(service);
  return served;
}

/** Why the Deployment must not be restarted now. */
export function whyNotNow(deployment: Deployment | undefined): Obstacle | undefined {
  if (deployment === undefined) return NO_DEPLOYMENT;
  const obstacle = whyNotGraceful(deployment) ?? (isRollingOut(deployment) ? ROLLING_OUT : undefined);
  if (obstacle !== undefined || deployment.status?.readyReplicas) return obstacle;
  return { because: "its Deployment has no ready pod", instead: "Repair the pods, or restart its clients" };
}

/** As in `kubectl rollout status`, except that the new pods need not be available. */
export function isRollingOut({ metadata, spec, status = {} }: Deployment): boolean {
  const { observedGeneration = 0, replicas = 0, updatedReplicas = 0 } = status;
  return (
    observedGeneration < (metadata.generation ?? 0) ||
    updatedReplicas < Math.max(spec.replicas ?? 1, replicas)
  );
}

async function readDeployments({ api }: Kubectl, services: readonly ServiceName[]): Promise<Deployments> {
  const namespaces = [...new Set(services.map(namespaceOf))];
  const lists = await mapClusters(namespaces, (namespace) => api.list("Deployment", { namespace }));
  return new Map(lists.flat().map((each) => [keyOf(each), each]));
}

function whyNoDestination(
  { services }: Traffic,
  service: ServiceName,
  { cluster }: ReconnectRequest,
): Obstacle | undefined {
  if (services.get(service)!.destinations.length > 0) return undefined;
  return {
    because: `new connections of all given clusters still go to ${cluster}`,
    instead: `Drain it in ${cluster} first, or add the contexts of the clients that have moved`,
  };
}

function whyNotRestarted(
  oldPods: readonly ServerPod[] | undefined,
  deployments: Deployments,
): Obstacle | undefined {
  if (oldPods === undefined) return NO_DEPLOYMENT;
  // A Deployment reports a complete rollout while its old pods still shut down.
  if (oldPods.every(({ isTerminating }) => isTerminating)) return ROLLING_OUT;
  return oldPods.map(({ deployment }) => whyNotNow(deployments.get(deployment))).find(Boolean);
}

/** Refuses each service whose restart would replace the pods of a refused one. The loop also visits the services that it adds. */
function addSharingServices(
  obstacles: Map<ServiceName, Obstacle>,
  oldPods: ReadonlyMap<ServiceName, readonly ServerPod[] | undefined>,
  pods: ServerPods,
): void {
  for (const refused of obstacles.keys()) {
    const kept = new Set(pods.get(refused)?.map(({ deployment }) => deployment));
    if (kept.size === 0) continue;
    for (const [service, old = []] of oldPods)
      if (old.some(({ deployment }) => kept.has(deployment)))
        obstacles.getOrInsert(service, {
          because: `its pods also serve ${refused}, which must not be restarted`,
          instead: "Restart its clients",
        });
  }
}

function listRestarts(
  oldPods: ReadonlyMap<ServiceName, readonly ServerPod[] | undefined>,
  deployments: Deployments,
  traffic: Traffic,
): readonly Restart[] {
  const pairs = [...oldPods].flatMap(([service, old = []]) =>
    old.map(({ deployment }) => ({ deployment: deployment!, service })),
  );
  return Array.from(
    Map.groupBy(pairs, ({ deployment }) => deployment),
    ([deployment, same]) => {
      const { spec, status } = deployments.get(deployment)!;
      const services = [...new Set(same.map(({ service }) => service))];
      const destinations = services.flatMap((service) => traffic.services.get(service)!.destinations);
      return {
        deployment,
        services,
        readyPods: status?.readyReplicas ?? 0,
        destinations: [...new Map(destinations.map((each) => [each.cluster, each])).values()],
        hasPreStop: spec.template.spec.containers.some(({ lifecycle }) => lifecycle?.preStop !== undefined),
      };
    },
  );
}
