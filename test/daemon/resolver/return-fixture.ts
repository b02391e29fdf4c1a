import type { FailoverRules } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../../src/model/record.ts";
import { OUTSIDE_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { prioritizeEndpoints } from "../../../src/resolve/outputs/endpoint-priorities.ts";
import { reportPolicy } from "../../../src/resolve/report/policy/policy-status.ts";
import { withExternalEndpoints } from "../../../src/resolve/selection/cross-network.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, NORTH, WEST, wishes } from "../../resolve/builders.ts";
import { findTargets, planReachable } from "../../resolve/reach.ts";
import { Fixture } from "./resolver-fixture.ts";

const CLUSTERS = [EAST, WEST, NORTH];
/** East and west are the first tier, and north is the standby. */
export const SHARED_TIER = [
  { kind: "clusters", clusters: [EAST, WEST] },
  { kind: "clusters", clusters: [NORTH] },
] as const;
const BOTH_PORTS = [{ ...HTTP, name: "admin", port: 81 }, HTTP];

/**
 * The pods of a cluster are written as letters: ready, failed, terminating, on a dead node. A Pending pod has no letter.
 * The place of a letter is the pod's address, so `f` is a starting pod where no ready one was. `-` is an address without a pod.
 */
const PODS: Readonly<Record<string, Partial<Endpoint>>> = {
  r: {},
  f: { ready: false, serving: false },
  t: { ready: false, terminating: true },
  n: { isNodeDown: true },
};

export function toEndpoints(letters: string, network: number): readonly Endpoint[] {
  return letters
    .split("")
    .flatMap((letter, host) =>
      letter === "-" ? [] : makeEndpoint(`10.${network}.0.${host + 1}`, PODS[letter]),
    );
}

/** The addresses of each cluster that kube-proxy uses. */
export function countInUse(
  imported: ImportedService,
  port = "http",
  clusterCount = imported.clusters.length,
): readonly number[] {
  const targets = findTargets(planReachable(imported), "IPv4", port);
  return CLUSTERS.slice(0, clusterCount).map((id) => targets.filter((each) => each === id).length);
}

/** The shares of the clusters for clients that follow weights exactly. */
export function xdsPercents({ cart }: Pick<Fixture, "cart">): string {
  const [first] = prioritizeEndpoints(cart!, HTTP, EAST, 1_000);
  return first!.clusters.map(({ cluster, ratio }) => `${cluster} ${Math.round(100 * ratio)}`).join(", ");
}

/** A service whose policy prefers east to west, and west to north. Methods return the addresses in use, such as `1 + 5`. */
export class ReturningService extends Fixture {
  /** The cluster that is reached through a load balancer. */
  balanced: ClusterId | undefined;
  /** Whether the exports offer their pods to outside clients. */
  isOutside = false;
  /** If above 0, this many pods of east, and all other pods, have a second port, `admin`. */
  adminPods = 0;
  pods: readonly string[] = [];
  #drainedExport: ClusterId | undefined;

  async start(
    pods: readonly string[] = ["rrrrrr", "rrrrrr"],
    rules: Partial<FailoverRules> = {},
  ): Promise<this> {
    await this.members("connected", 0);
    await this.setPods(...pods);
    await this.usePolicy(rules);
    return this;
  }

  usePolicy(rules: Partial<FailoverRules>): Promise<string> {
    const tiers = CLUSTERS.slice(0, this.pods.length).map(
      (id) => ({ kind: "clusters", clusters: [id] }) as const,
    );
    this.policies = wishes({ rules: { tiers, ...rules } }).policies;
    return this.setPods();
  }

  /** Clusters that are not given keep their pods. `x` deletes the export. */
  setPods(...pods: readonly string[]): Promise<string> {
    this.pods = [...pods, ...this.pods.slice(pods.length)];
    this.states.set(
      CART,
      this.pods.flatMap((letters, at) =>
        letters === "x" ? [] : this.#export(CLUSTERS[at]!, letters, at + 1),
      ),
    );
    this.resolver.enqueue([CART]);
    return this.wait(0);
  }

  /** Sets the pods of east to each of the steps, and waits for a first hold after each. */
  async play(...steps: readonly string[]): Promise<string> {
    const results: string[] = [];
    for (const pods of steps) {
      await this.setPods(pods);
      results.push(await this.wait(6));
    }
    return results.join(", ");
  }

  setDrained(cluster: ClusterId | undefined): Promise<string> {
    this.drained = cluster;
    this.resolver.memberPoliciesChanged();
    return this.wait(0);
  }

  setExportDrained(cluster: ClusterId | undefined): Promise<string> {
    this.#drainedExport = cluster;
    return this.setPods();
  }

  async wait(seconds: number): Promise<string> {
    await this.resolver.settled();
    await this.clock.advance(seconds * 1_000);
    await this.resolver.settled();
    return countInUse(this.cart!, "http", this.pods.length).join(" + ");
  }

  /** The reason and message of the policy's condition `InEffect`. */
  get condition(): string {
    const members = CLUSTERS.map((cluster) => ({ cluster, region: "", zone: "", labels: {} }));
    const report = reportPolicy({
      policy: this.policies[0],
      problems: [],
      services: [this.cart!],
      members,
      self: EAST,
    });
    const { reason, message } = report.conditions.find(({ type }) => type === "InEffect")!;
    return `${reason}: ${message}`;
  }

  #export(cluster: ClusterId, letters: string, network: number): ServiceExportState {
    const adminPods = cluster === EAST || this.adminPods === 0 ? this.adminPods : letters.length;
    const record = {
      ...(cluster === this.#drainedExport && { drain: { kind: "draining", reason: "" } as const }),
      ...(this.isOutside && { annotations: [[OUTSIDE_ANNOTATION, "Pods"]] as const }),
      ...(this.adminPods > 0 && { ports: BOTH_PORTS }),
    };
    const pods = toEndpoints(letters, network).map((pod, at) =>
      at < adminPods ? { ...pod, ports: BOTH_PORTS } : pod,
    );
    const state = makeState(cluster, record, pods);
    const addresses = [{ family: "IPv4", address: "192.0.2.1" }] as const;
    return cluster === this.balanced
      ? withExternalEndpoints(state, { kind: "LoadBalancer", addresses, ports: [HTTP] })
      : state;
  }
}
