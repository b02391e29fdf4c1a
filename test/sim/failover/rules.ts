import assert from "node:assert/strict";
import type { ImportedCluster, ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { IpFamily, ServiceExportState } from "../../../src/model/record.ts";
import {
  type PlannedEndpoint,
  planSlices,
  type SlicePlan,
} from "../../../src/resolve/outputs/plan-slices.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { isSameService } from "../../../src/resolve/table/compare-services.ts";
import { makeInput } from "../../resolve/builders.ts";

const CONTEXT = { existing: new Set<string>() };

/** Whether the service may use the cluster. A cluster for which the policy has no tier is never used. */
export function isAllowed(cluster: ImportedCluster): boolean {
  return !("policyTier" in cluster) || cluster.policyTier !== undefined;
}

/** Kinds of eligibility that a restarted daemon does not know at first. */
const TEMPORARY: ReadonlySet<string> = new Set(["recovering", "expired", "responsive", "unresponsive"]);

/** Whether a restarted daemon would immediately resolve the service to the same result. */
export function survivesRestart(imported: ImportedService | undefined): boolean {
  return (imported?.clusters ?? []).every(({ own, verdict, eligibility, endpoints }) => {
    // Own pods that have failed suspend the selector for the hold, which a restarted daemon has forgotten.
    const pods = endpoints.filter(({ endpoint }) => endpoint.ready || !endpoint.terminating);
    if (
      own &&
      imported?.failover !== undefined &&
      pods.length > 0 &&
      !pods.some(({ endpoint }) => endpoint.ready)
    )
      return false;
    // Any other eligibility of an unreachable cluster results from probes, which a restarted daemon must repeat.
    const isKnown =
      verdict !== "unreachable" || eligibility?.kind === "unreachable" || eligibility?.kind === "frozen";
    return (
      isKnown &&
      !TEMPORARY.has(eligibility?.kind ?? "") &&
      // What another cluster reports about its nodes is stored in the slices.
      !endpoints.some(({ failure, endpoint }) => failure !== undefined && (own || !endpoint.isNodeDown))
    );
  });
}

/** Whether a cluster that may be used has a ready endpoint for this port. The model of kube-proxy reads only IPv4. */
export function hasReady({ clusters }: ImportedService, port: string, family: IpFamily = "IPv4"): boolean {
  return clusters.some(
    (cluster) =>
      isAllowed(cluster) &&
      cluster.endpoints.some(
        ({ endpoint, ports }) =>
          endpoint.ready && endpoint.family === family && ports.some(({ name }) => name === port),
      ),
  );
}

export function isReady({ clusters }: ImportedService, address: string): boolean {
  const endpoints = clusters.flatMap((cluster) => cluster.endpoints);
  return endpoints.some(({ endpoint }) => endpoint.address === address && endpoint.ready);
}

/** Whether the slices must contain endpoints of another cluster for this port, as a reserve for the local endpoints. */
export function hasReserve({ clusters, failover }: ImportedService, port: string): boolean {
  if (failover?.keepsOwn !== true || failover.rules.reserve.from === "none") return false;
  return clusters.some(
    (cluster) =>
      !cluster.own &&
      isAllowed(cluster) &&
      cluster.eligibility === undefined &&
      cluster.weight !== 0 &&
      cluster.endpoints.some(
        ({ endpoint, ports }) => endpoint.ready && ports.some(({ name }) => name === port),
      ),
  );
}

/** Whether a cluster without restrictions has a ready endpoint. False if a tier is in panic mode, where health is ignored. */
export function hasTrusted({ clusters, failover }: ImportedService): boolean {
  if (failover?.routes.some(({ tiers }) => tiers.some(({ panic }) => panic))) return false;
  return clusters.some(
    (cluster) =>
      isAllowed(cluster) &&
      cluster.eligibility === undefined &&
      cluster.weight !== 0 &&
      cluster.endpoints.some(({ endpoint }) => endpoint.ready),
  );
}

/** Addresses to which the headless name resolves. */
export function listedIn({ clusters }: ImportedService): readonly string[] {
  const listed = clusters.flatMap(({ endpoints }) => endpoints).filter((each) => each.listed);
  return listed.map(({ endpoint }) => endpoint.address).sort();
}

/** Compares two results for the same inputs. */
export function checkSameResult(a: ImportedService, b: ImportedService): void {
  if (!isSameService(a, b)) assert.deepEqual(b, a, "without a change of input nothing changes");
}

export function checkLoads({ failover }: ImportedService): void {
  for (const { tiers, active } of failover?.routes ?? []) {
    const load = tiers.reduce((sum, { loadRatio }) => sum + loadRatio, 0);
    assert.ok(Math.abs(load - (active.kind === "tier" ? 1 : 0)) < 1e-6, `loads sum to ${load}`);
    const reached = tiers.reduce((sum, { reachedRatio }) => sum + reachedRatio, 0);
    assert.ok(
      Math.abs(reached - (active.kind === "none" ? 0 : 1)) < 1e-6,
      `reached ratios sum to ${reached}`,
    );
  }
}

export function checkNames({ clusters }: ImportedService): void {
  const all = clusters.flatMap((cluster) => cluster.endpoints.map((each) => ({ ...each, cluster })));
  const isListed = all.some(({ listed }) => listed);
  const isReady = all.some(({ endpoint, cluster }) => endpoint.ready && isAllowed(cluster));
  assert.equal(isListed, isReady, "a headless name has addresses while an endpoint is ready");
  assert.ok(all.every(({ endpoint, listed }) => endpoint.ready || !listed));
}

/** IPv4 addresses that kube-proxy should use for a port. */
export function expectedAt(imported: ImportedService, port: string): readonly string[] {
  const planned = planSlices(imported, CONTEXT)
    .filter(({ addressType, ports }) => addressType === "IPv4" && ports.some(({ name }) => name === port))
    .flatMap(({ endpoints }) => endpoints);
  const ready = planned.filter((each) => each.ready);
  const last = planned.filter(({ serving, terminating }) => serving && terminating);
  const used = ready.length > 0 ? ready : last;
  return [...new Set(used.map(({ endpoint }) => endpoint.address))].sort();
}

export function checkSlices(imported: ImportedService): void {
  const plans = planSlices(imported, CONTEXT);
  const planned = plans.flatMap(({ endpoints }) => endpoints);
  assert.ok(
    planned.every(({ endpoint, ready }) => endpoint.ready || !ready),
    "an endpoint that is not ready is never written as ready",
  );
  for (const family of imported.ipFamilies) {
    checkHints(planned.filter(({ endpoint }) => endpoint.family === family));
    for (const { name } of imported.ports) checkPort(imported, plans, name, family);
  }
}

function checkHints(planned: readonly PlannedEndpoint[]): void {
  const ready = planned.filter((each) => each.ready);
  const hinted = ready.filter(({ forZones }) => forZones.length > 0);
  assert.ok(
    hinted.length === 0 || hinted.length === ready.length,
    "either all ready endpoints have hints, or none",
  );
}

function checkPort(
  imported: ImportedService,
  plans: readonly SlicePlan[],
  port: string,
  family: IpFamily,
): void {
  const usable = plans
    .filter(({ addressType, ports }) => addressType === family && ports.some(({ name }) => name === port))
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ ready, serving, terminating }) => ready || (serving && terminating));
  assert.ok(
    !hasReady(imported, port, family) || usable.length > 0,
    `${port} has no usable ${family} endpoint although one is ready`,
  );
}

/** Checks the properties that all clusters must resolve to the same values. */
export function checkAgreement(
  imported: ImportedService,
  states: readonly ServiceExportState[],
  clusters: readonly ClusterId[],
): void {
  const { type, ports, sessionAffinity, labels, conflicts } = imported;
  for (const self of clusters) {
    // An import keeps the IP families that it has in use, so clusters agree only if these are the same.
    const input = makeInput(states.toReversed(), { self, familiesInUse: imported.ipFamilies });
    const theirs = resolveService({ ...input, service: imported.service });
    const shared = { type, ports, sessionAffinity, labels, conflicts };
    assert.deepEqual(
      theirs && {
        type: theirs.type,
        ports: theirs.ports,
        sessionAffinity: theirs.sessionAffinity,
        labels: theirs.labels,
        conflicts: theirs.conflicts,
      },
      shared,
      `${self} resolves the same service`,
    );
  }
}
