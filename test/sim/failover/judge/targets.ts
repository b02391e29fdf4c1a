import { type Client, familyOf, hasPort } from "./clients.ts";
import { isFrozen } from "./policy.ts";
import type { Export, FaultKind, Pod, Truth } from "./truth.ts";

/**
 * What happens to a connection.
 * - `uncertain`: it may fail, and the daemon need not know that, or the user has asked for it.
 * - `unready`, and the kinds of faults: the daemon knows that it fails.
 */
export type Outcome = "works" | "uncertain" | "unready" | Exclude<FaultKind, "unnoticed">;

/** A pod or load balancer to which a client could be sent. */
export interface Target {
  readonly of: Export;
  readonly address: string;
  /** Number of the client's port at this address. Undefined if the address lacks that port. */
  readonly port: number | undefined;
  readonly outcome: Outcome;
}

export function hasFailed({ outcome }: Pick<Target, "outcome">): boolean {
  return outcome !== "works" && outcome !== "uncertain";
}

/** Lists the addresses that an export offers to a client, whatever the policy says. */
export function listTargets(truth: Truth, client: Client, of: Export): readonly Target[] {
  const route = routeTo(truth, client, of);
  if (route === undefined) return [];
  const targets = route === "pods" ? listPods(truth, client, of) : listLoadBalancers(truth, client, of);
  return targets.filter(({ address }) => client.families.includes(familyOf(address)));
}

function routeTo(
  { self, isHeadless }: Truth,
  { kind }: Client,
  of: Export,
): "pods" | "loadBalancer" | undefined {
  const isNear = of.network === self.network;
  if (kind !== "outside") return isNear ? "pods" : isHeadless ? undefined : "loadBalancer";
  if (of.outside === "LoadBalancer") return "loadBalancer";
  return of.outside === "Pods" && isNear ? "pods" : undefined;
}

export function listPods(truth: Truth, client: Client, of: Export): readonly Target[] {
  // A pod has an SRV record only while its cluster exports the port.
  const isHidden = truth.isHeadless && !hasPort(of, client.port);
  return of.pods.map((pod) => ({
    of,
    address: pod.address,
    port: isHidden ? undefined : pod.ports.find(({ name }) => name === client.port.name)?.port,
    outcome: outcomeAt(truth, client, of, pod),
  }));
}

/** The exporting cluster chooses the pod, so a load balancer works as long as one pod does. */
function listLoadBalancers(truth: Truth, client: Client, of: Export): readonly Target[] {
  const pods = listPods(truth, client, of);
  const port = of.ports.find(({ name }) => name === client.port.name)?.port;
  const ofCluster = outcomeAt(truth, client, of, { state: "ready", faults: [] });
  let outcome: Outcome = "uncertain";
  if (ofCluster !== "works") outcome = ofCluster;
  else if (pods.some((pod) => pod.outcome === "works" && (pod.port !== undefined || port === undefined)))
    outcome = "works";
  else if (pods.every((pod) => pod.outcome === "unready" || pod.outcome === "nodeDown"))
    outcome = pods.some((pod) => pod.outcome === "nodeDown") ? "nodeDown" : "unready";
  return (of.loadBalancer ?? []).map((address) => ({ of, address, port, outcome }));
}

function outcomeAt(truth: Truth, client: Client, of: Export, pod: Pick<Pod, "state" | "faults">): Outcome {
  const faults = [...(of.faults ?? []), ...(of.isOutdated ? [] : pod.faults)];
  const kinds = faults.flatMap(({ kind, port }): FaultKind | [] => {
    if (port !== undefined && port !== client.port.name) return [];
    // A headless name keeps an endpoint that has a working port.
    if (port !== undefined && truth.isHeadless) return "unnoticed";
    if (kind === "clusterDown" && isFrozen(truth, of)) return "unnoticed";
    if (of.publishesNotReady && (kind === "nodeDown" || kind === "endpointFailed")) return "unnoticed";
    if (client.kind !== "outside") return kind;
    // The checks of this cluster take another path than outside clients.
    if (kind === "pathBroken") return [];
    return kind === "serviceFailed" || kind === "endpointFailed" ? "unnoticed" : kind;
  });
  if (pod.state === "unready" && !of.isOutdated) return of.publishesNotReady ? "uncertain" : "unready";
  const known = kinds.filter((kind) => kind !== "unnoticed");
  // The cap excuses `endpointFailed`, so any other fault comes first.
  const worst = known.find((kind) => kind !== "endpointFailed") ?? known[0];
  if (worst !== undefined) return worst;
  return kinds.length === 0 && pod.state === "ready" && !of.isOutdated ? "works" : "uncertain";
}
