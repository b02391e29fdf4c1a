/** Compares what the clients of each site reach with the promotions that have reached it. */

import assert from "node:assert/strict";
import type { ServiceName } from "../../../../src/model/names.ts";
import { listClients, type Outputs } from "../judge/clients.ts";
import { judge, type Violation } from "../judge/judge.ts";
import type { Installation, Promotion } from "../judge/promotions.ts";
import type { Truth } from "../judge/truth.ts";
import { JudgeError } from "../judge-scene.ts";
import type { Site } from "./site.ts";

/** Critical although all clients work. They have their own rules here. */
const CONFLICTS: ReadonlySet<string> = new Set(["TermTied", "SecondPrimary", "TermForgotten"]);

/** The primaries with which the clients of a site are consistent. Undefined stands for an ordinary service. */
type Primaries = ReadonlySet<Installation | undefined>;

/**
 * @param sites all present installations
 * @throws JudgeError
 */
export async function judgeSites(sites: readonly Site[], service: ServiceName): Promise<void> {
  const judged = new Map<Site, { readonly primaries: Primaries; readonly isCritical: boolean }>();
  for (const site of sites) {
    if (site.cluster.failure !== undefined) throw site.cluster.failure;
    if (site.daemon === undefined || site.oldest === undefined) continue;
    const outputs = await site.readOutputs();
    const conflicts = outputs.problems.filter(
      ({ code, object }) => CONFLICTS.has(code) && object === service,
    );
    const problems = outputs.problems.filter((problem) => !conflicts.includes(problem));
    judged.set(site, {
      primaries: findPrimaries(site, { ...outputs, problems }, sites),
      isCritical: conflicts.length > 0,
    });
    if (site.hasForgotten !== conflicts.some(({ code }) => code === "TermForgotten"))
      expectNone("reported", site, [`TermForgotten is ${site.hasForgotten ? "missing" : "wrong"}`]);
    if (isSettled(site, sites))
      expectNone(
        "quiet",
        site,
        conflicts.map(({ code }) => code),
      );
  }
  for (const [site, { primaries, isCritical }] of judged)
    for (const [other, theirs] of judged) {
      if (!site.isConnectedTo(other) || !primaries.isDisjointFrom(theirs.primaries)) continue;
      // Only a cluster without a primary may refuse a promotion, because it has no evidence of the consent.
      if (site.knowledge.hasPrimary && other.knowledge.hasPrimary)
        expectNone("term", site, [`${other.id} has another primary`]);
      if (!isCritical && !theirs.primaries.has(undefined))
        expectNone("reported", site, [`the other primary of ${other.id} is not critical`]);
    }
}

/** The first answers of a new daemon come from the API server alone. */
export async function judgeStart(site: Site): Promise<void> {
  const { knowledge } = site;
  if (!knowledge.hasPrimary) return;
  const primaries = knowledge.candidates.map((each) => each!.primary!.id);
  const violations = judge(site.truth(primaries), await site.readOutputs()).filter(
    ({ rule }) => rule === "term",
  );
  if (violations.length > 0) throw new JudgeError(violations);
}

/** Call it before a write. The returned function checks that it has added no endpoint of a former primary, not even briefly. */
export function watchWrite(site: Site, service: ServiceName, all: readonly Promotion[]): () => void {
  const before = site.cluster.backendsInUse(service);
  return () => {
    const primaries = site.knowledge.candidatesAmong(all).map((each) => each?.primary as Site | undefined);
    const added = [...site.cluster.backendsInUse(service).difference(before)];
    const wrong = added.filter((backend) => !primaries.some((each) => each?.isHome(backend) ?? true));
    expectNone(
      "term",
      site,
      wrong.map((backend) => `a write adds ${backend}, which is not in the primary`),
    );
  };
}

/** Tries each promotion that the site may follow. */
function findPrimaries(site: Site, outputs: Outputs, sites: readonly Site[]): Primaries {
  const results = site.knowledge.candidates.map((candidate) => {
    const primary = candidate?.primary;
    if (primary === undefined) return { candidate, violations: judgeOrdinary(site, outputs) };
    const seen = site.visible.find((each) => each.site === primary);
    const isUsable = seen !== undefined && !seen.hasForgotten && seen.isEmptied !== "yes";
    const served = judgeClients(site, isUsable ? [primary.id] : [], outputs);
    // Clients may fail if the promotion has come through a cluster that is revoked now, and the primary does not confirm it.
    const isConfirmed = sites.some(
      (each) => each === primary && site.isConnectedTo(each) && each.annotation?.promotion === candidate,
    );
    const mayFail =
      served.length > 0 &&
      (seen?.isEmptied === "maybe" || (!isConfirmed && sites.some(({ isRevoked }) => isRevoked)));
    return { candidate, violations: mayFail && judgeClients(site, [], outputs).length === 0 ? [] : served };
  });
  const fitting = results.filter(({ violations }) => violations.length === 0);
  if (fitting.length > 0) return new Set(fitting.map(({ candidate }) => candidate?.primary));
  const { candidate, violations } = results.at(-1) ?? assert.fail("no promotion is left");
  const where = `in ${site.id}, after ${candidate?.label ?? "no promotion"}`;
  throw new JudgeError(violations.map(({ rule, message }) => ({ rule, message: `${message} ${where}` })));
}

function judgeClients(site: Site, primaries: Truth["primaries"], outputs: Outputs): readonly Violation[] {
  // The pods of a primary in a new namespace are withheld, so they have no names either.
  const hasAllPods = site.visible.every(({ isEmptied }) => isEmptied === "no");
  return judge(site.truth(primaries), outputs).filter(({ rule }) => hasAllPods || rule !== "podNames");
}

function judgeOrdinary(site: Site, outputs: Outputs): readonly Violation[] {
  const truth = site.truth(undefined);
  const usable = site.visible.flatMap((each) => (each.hasForgotten ? [] : each.site.id));
  const hasStandby = usable.length < site.visible.length;
  const violations = judgeClients(site, hasStandby ? usable : undefined, outputs);
  // An export that calls itself superseded gets no traffic, also where the promotion is not followed.
  if (hasStandby || site.knowledge.candidates.some((each) => each?.primary !== undefined))
    return violations.filter(({ rule }) => rule === "term" || rule === "exists" || rule === "podNames");
  const [client] = listClients(truth, outputs).filter(({ kind }) => kind === "xDS");
  const known = new Set([
    ...(client?.destinations.map(({ address }) => address) ?? []),
    ...(client?.reserve ?? []),
  ]);
  const unused = truth.exports.filter(
    ({ cluster, pods }) => !site.mayHoldBack(cluster) && !pods.some(({ address }) => known.has(address)),
  );
  const message = (cluster: string) => `${cluster} has lost its clients without a promotion`;
  return [
    ...violations,
    ...unused.map(({ cluster }) => ({ rule: "term" as const, message: message(cluster) })),
  ];
}

/** Whether all clusters are connected, must follow the same promotion, and have different annotations. */
function isSettled(site: Site, sites: readonly Site[]): boolean {
  const terms = sites.flatMap(({ annotation }) => Number.parseInt(annotation?.value ?? "0", 10) || []);
  const [only, ...others] = new Set(sites.flatMap(({ knowledge }) => knowledge.candidates));
  const isShown = only === undefined || sites.some((each) => each.annotation?.promotion === only);
  return (
    others.length === 0 &&
    isShown &&
    new Set(terms).size === terms.length &&
    sites.every((each) => site.isConnectedTo(each) && !each.hasForgotten)
  );
}

export function expectNone(rule: Violation["rule"], { id }: Site, faults: readonly string[]): void {
  if (faults.length > 0) throw new JudgeError([{ rule, message: `in ${id}: ${faults.join(", ")}` }]);
}
