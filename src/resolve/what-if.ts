import type { AttachedService } from "../model/attached-service.ts";
import { isDemoted, type TierCluster, type TrafficRoute } from "../model/failover.ts";
import type { ImportedService } from "../model/imported-service.ts";
import { byText, type ClusterId, type ServiceName } from "../model/names.ts";
import { primaryOf } from "../model/term.ts";
import { attachImport } from "./attach/attach-import.ts";
import { type Load, listUses, loadOf, loadText, type Usage } from "./load.ts";
import { attachedObject } from "./report/attachment-report.ts";
import type { LostPart } from "./report/losses.ts";
import { type ResolveInput, resolveService } from "./resolve.ts";
import { stateOf } from "./traffic/failover-text.ts";
import { isUsed, partsOf, routesOfAllPorts } from "./traffic/routes.ts";
import { type Split, splitOf, splitText } from "./traffic/shares.ts";
import { assume, atEnd, type Present, withoutLost } from "./what-if-inputs.ts";

/** Effect of a loss on one service. */
export type Consequence = Movement & {
  /** Absent if nothing changes, and in the forecasts of daemons up to 0.2.0. */
  readonly load?: Load;
  /** Only for `moved`: the shares afterwards, as in `/status`. Daemons up to 0.3.0 omit it. */
  readonly shares?: Split["shares"];
  /** Present if ports or IP families have different shares. `before` and `after` are then only a summary. */
  readonly byPort?: { readonly before: string; readonly after: string };
  /** Present if the result is reached only gradually, or after a hold: where the traffic goes at first. */
  readonly atFirst?: string;
  /** Only a promotion can move the traffic of this service. */
  readonly hasPrimary?: true;
  /** Only on request. {@link forecastOf} moves it to a list of its own. */
  readonly usage?: Usage;
};

/** `before` and `after` say where the traffic goes. */
type Movement =
  | { readonly kind: "same" }
  /** `isFrozen`: the traffic would stay in a lost cluster because of `onIsolation: Freeze`. */
  | { readonly kind: "nothing"; readonly before: string; readonly isFrozen?: true }
  /** Each remaining cluster is not eligible for traffic (for example, it is drained), or has only terminating endpoints. */
  | {
      readonly kind: "lastResort";
      readonly before: string;
      readonly after: string;
      readonly because: string;
    }
  | { readonly kind: "moved"; readonly before: string; readonly after: string }
  /** The same clusters have the traffic, with fewer endpoints. */
  | { readonly kind: "reduced"; readonly clusters: string; readonly before: number; readonly after: number };

/** A service directly after a change, and at the end of all holds and returns. */
export interface Outcome {
  readonly first: ImportedService | undefined;
  readonly last: ImportedService | undefined;
  /** Traffic that stays in these clusters is lost. */
  readonly dead?: ReadonlySet<ClusterId> | undefined;
}

/** Resolves a service with other inputs. */
export function outcomeOf(input: ResolveInput, dead?: ReadonlySet<ClusterId>): Outcome {
  const first = resolveService(input);
  return { first, last: isChanging(first) ? resolveService(atEnd(input)) : first, dead };
}

/** The same for an attached Service, from the outcome of its import. */
export function attachedOutcomeOf(
  attached: AttachedService,
  { first, last, dead }: Outcome,
  self: ClusterId,
): Outcome {
  const sizes = attached.sizes && { ...attached.sizes, isFinal: true };
  return {
    first: attachImport(attached, first, self).view,
    last: attachImport({ ...attached, sizes }, last, self).view,
    dead,
  };
}

/**
 * Compares the traffic now with that at the end of a change. A hold or return that ends anyway is no consequence of the change.
 * @param unchanged the outcome without the change
 */
export function compareOutcomes(
  unchanged: Outcome,
  { first, last, dead }: Outcome,
  withUsage = false,
): Consequence {
  const before = unchanged.first!;
  const atFirst = compare(before, first, withUsage, dead);
  if (first === last && unchanged.last === before) return atFirst;
  if (atFirst.kind === "same" && compare(unchanged.last!, last, false, dead).kind === "same") return atFirst;
  const consequence = compare(before, last, withUsage, dead);
  const end = momentOf(last, dead);
  const [firstText, lastText] = [splitText(momentOf(first, dead).split), splitText(end.split)];
  if (firstText === lastText) return consequence;
  if (consequence.kind !== "same" && consequence.kind !== "reduced")
    return { ...consequence, atFirst: firstText };
  // The traffic ends where it is now, but moves in between.
  const { usage, load = loadOf([{ before: end.uses, after: end.uses }]) } = consequence;
  const movement = { kind: "moved", before: lastText, after: lastText, shares: end.split.shares } as const;
  return { ...movement, atFirst: firstText, load, ...(usage && { usage }) };
}

/** Resolves a service again with the inputs after `losses`, and compares the results. */
export function consequenceOf(
  before: ImportedService,
  present: Present,
  losses: readonly LostPart[],
  withUsage = false,
): Consequence {
  const assumed = assume(before, present, losses);
  if (assumed === undefined) return { kind: "same" };
  return compareOutcomes(
    unchangedOutcome(before, present),
    outcomeOf(assumed.input, assumed.dead),
    withUsage,
  );
}

export function unchangedOutcome(before: ImportedService, present: Present): Outcome {
  return { first: before, last: isChanging(before) ? resolveService(atEnd(present.inputWith())) : before };
}

function isChanging(imported: ImportedService | undefined): boolean {
  return (
    imported?.clusters.some(({ size, eligibility }) => size || eligibility?.kind === "recovering") ?? false
  );
}

type Change = Exclude<Consequence, { readonly kind: "same" }>;

/** The effect of a loss on an attached Service. Names of fields are a public interface. */
export type AttachedConsequence<Kind = Change> = Kind & {
  readonly service: ServiceName;
  readonly import: ServiceName;
  /** Whether the Service's own pods are lost. A drain of their cluster does not have this effect: they keep their traffic. */
  readonly losesOwnPods: boolean;
};

/** Like {@link consequenceOf}, for the Services that are attached to an import. Without usage, it leaves out those that would not change. */
export function attachedConsequences(
  services: readonly AttachedService[],
  before: ImportedService,
  present: Present,
  losses: readonly LostPart[],
  withUsage = false,
): readonly AttachedConsequence<Consequence>[] {
  if (services.length === 0) return [];
  const { self, members } = present;
  const unchanged = unchangedOutcome(before, present);
  const assumed = assume(before, present, losses);
  const outcome = assumed ? outcomeOf(assumed.input, assumed.dead) : unchanged;
  const own = members.find(({ cluster }) => cluster === self);
  return services.flatMap((attached) => {
    const now = attachedOutcomeOf(attached, unchanged, self);
    if (now.first === undefined) return [];
    const ownEndpoints =
      attached.ownEndpoints && own ? withoutLost(attached.ownEndpoints, own, losses) : attached.ownEndpoints;
    const consequence = compareOutcomes(
      now,
      attachedOutcomeOf({ ...attached, ownEndpoints }, outcome, self),
      withUsage,
    );
    if (consequence.kind === "same" && !withUsage) return [];
    const losesOwnPods = ownEndpoints !== attached.ownEndpoints;
    return { service: attached.service, import: before.service, ...consequence, losesOwnPods };
  });
}

/** Compares the traffic of a service before and after a change. @param dead see {@link Outcome} */
export function compare(
  before: ImportedService,
  after: ImportedService | undefined,
  withUsage = false,
  dead?: ReadonlySet<ClusterId>,
): Consequence {
  const [was, is] = [momentOf(before), momentOf(after, dead)];
  const usage = { before: was.uses, after: is.uses };
  const load = loadOf([usage]);
  const movement = findMovement(was, is, load);
  const describe = ({ split }: Moment) => (split.byPort ? `(${splitText(split)})` : splitText(split));
  const byPort = (was.split.byPort ?? is.split.byPort) && { before: describe(was), after: describe(is) };
  const details = {
    load,
    ...(movement.kind === "moved" && { shares: is.split.shares }),
    ...(isStuck(movement) && primaryOf(before.terms?.followed) && { hasPrimary: true as const }),
    ...(movement.kind === "nothing" && is.isFrozen && { isFrozen: true as const }),
    ...(byPort && { byPort }),
  };
  return { ...movement, ...(movement.kind !== "same" && details), ...(withUsage && { usage }) };
}

interface Moment {
  readonly split: Split;
  readonly uses: Usage["before"];
  /** The endpoints that receive new connections. If ports or IP families differ, the lowest number above 0. */
  readonly endpointCount: number;
  /** Why each cluster with traffic is only a last resort. Undefined if one of them is not. */
  readonly lastResorts: string | undefined;
  /** Whether `onIsolation: Freeze` keeps traffic in a dead cluster. */
  readonly isFrozen: boolean;
}

/** Whether no other cluster would take the traffic. */
export function isStuck(movement: Movement): boolean {
  return (
    movement.kind === "nothing" || (movement.kind === "lastResort" && movement.before === movement.after)
  );
}

function momentOf(imported: ImportedService | undefined, dead?: ReadonlySet<ClusterId>): Moment {
  const planned = imported === undefined ? [] : routesOfAllPorts(imported);
  const isLost = ({ cluster, chosen }: TierCluster) => chosen > 0 && dead?.has(cluster) === true;
  const routes = planned.map(
    (route): TrafficRoute =>
      partsOf(route).some(isLost) ? { ...route, tiers: [], active: { kind: "none" } } : route,
  );
  const used = routes.filter(isUsed).map((route) => partsOf(route).filter(({ chosen }) => chosen > 0));
  const causes = used.flat().map((part) => {
    if (isDemoted(part)) return `${part.cluster} ${stateOf(imported!, part)}`;
    return part.ready === 0 ? `${part.cluster} has only terminating endpoints` : undefined;
  });
  return {
    split: splitOf(routes),
    uses: listUses(imported, routes),
    isFrozen: planned.flatMap(partsOf).some((part) => isLost(part) && part.isFrozen),
    endpointCount: Math.min(...used.map((parts) => parts.reduce((sum, { chosen }) => sum + chosen, 0))),
    lastResorts: causes.includes(undefined) ? undefined : [...new Set(causes)].join("; "),
  };
}

function findMovement(was: Moment, is: Moment, { podsBefore, podsAfter }: Load): Movement {
  const [before, after] = [splitText({ shares: was.split.shares }), splitText({ shares: is.split.shares })];
  const isNewLastResort = was.lastResorts === undefined && Boolean(is.lastResorts);
  if (splitText(was.split) === splitText(is.split) && !isNewLastResort) {
    if (is.endpointCount < was.endpointCount)
      return { kind: "reduced", clusters: before, before: was.endpointCount, after: is.endpointCount };
    // Behind a load balancer, the endpoints stay although pods are lost.
    return podsAfter < podsBefore
      ? { kind: "reduced", clusters: before, before: podsBefore, after: podsAfter }
      : { kind: "same" };
  }
  if (is.split.shares.length === 0) return { kind: "nothing", before };
  return is.lastResorts === undefined
    ? { kind: "moved", before, after }
    : { kind: "lastResort", before, after, because: is.lastResorts };
}

/** The response of `/whatif`. Names of fields are a public interface. */
export interface Forecast {
  readonly without: readonly string[];
  /** The cluster whose drain is assumed to end. `without` is then empty. */
  readonly undrain?: string;
  readonly services: number;
  /** Why the forecast may be wrong. Absent if there is no such reason. */
  readonly warnings?: readonly string[];
  readonly nothing: readonly ServiceConsequence<"nothing">[];
  readonly lastResort: readonly ServiceConsequence<"lastResort">[];
  readonly moved: readonly ServiceConsequence<"moved">[];
  readonly reduced?: readonly ServiceConsequence<"reduced">[];
  /** Attached Services whose traffic would change. Absent if there are none. */
  readonly attached?: readonly AttachedConsequence[];
  /** Only on request: for the sum of the loads from several clusters. It includes services whose traffic from here stays. */
  readonly usage?: readonly (Usage & { readonly object: string })[];
}

type ServiceConsequence<Kind extends Consequence["kind"]> = { readonly service: ServiceName } & Extract<
  Consequence,
  { readonly kind: Kind }
>;

export function forecastOf(
  consequences: ReadonlyMap<ServiceName, Consequence>,
  ofAttached: readonly AttachedConsequence<Consequence>[] = [],
): Omit<Forecast, "without"> {
  const sorted = [...consequences].sort(([a], [b]) => byText(a, b));
  const all = sorted.map(([service, consequence]) => {
    const { usage: _, ...rest } = consequence;
    return { service, ...rest };
  });
  const attached = ofAttached.flatMap((consequence) => {
    const { usage: _, ...rest } = consequence;
    return rest.kind === "same" ? [] : rest;
  });
  const usage = [
    ...sorted.flatMap(([object, { usage }]) => (usage ? { object, ...usage } : [])),
    ...ofAttached.flatMap(({ service, usage }) =>
      usage ? { object: attachedObject(service), ...usage } : [],
    ),
  ];
  return {
    services: consequences.size,
    nothing: all.filter((each) => each.kind === "nothing"),
    lastResort: all.filter((each) => each.kind === "lastResort"),
    moved: all.filter((each) => each.kind === "moved"),
    reduced: all.filter((each) => each.kind === "reduced"),
    ...(attached.length > 0 && { attached: attached.toSorted((a, b) => byText(a.service, b.service)) }),
    ...(usage.length > 0 && { usage }),
  };
}

export function forecastText(forecast: Forecast): string {
  const { without, services, nothing, lastResort, moved, reduced = [], attached = [] } = forecast;
  const sameCount = services - nothing.length - lastResort.length - moved.length - reduced.length;
  const counts = [
    `${nothing.length} would have no endpoints`,
    `${lastResort.length} only a last resort`,
    `${moved.length} would move`,
    ...(reduced.length === 0 ? [] : [`${reduced.length} would have fewer endpoints`]),
    `${sameCount} would not change`,
  ];
  const also =
    attached.length === 0
      ? ""
      : `; ${attached.length} attached ${attached.length === 1 ? "Service" : "Services"} would change`;
  const named = listChanges(forecast);
  const assumed = forecast.undrain
    ? `With ${forecast.undrain} back in use`
    : `Without ${without.join(" and ")}`;
  return [
    `${assumed}, of ${services} ${services === 1 ? "service" : "services"}: ${counts.join(", ")}${also}`,
    ...(forecast.warnings ?? []).map((warning) => `warning: ${warning}`),
    ...KINDS.flatMap((kind) =>
      named.flatMap((each) => (each.kind === kind ? consequenceLine(each.name, each) : [])),
    ),
    "",
  ].join("\n");
}

/** Lists the imports and attached Services whose traffic would change, the highest load first. */
export function listChanges(forecast: Forecast): readonly (Change & { readonly name: string })[] {
  const { nothing, lastResort, moved, reduced = [], attached = [] } = forecast;
  return [
    ...[...nothing, ...lastResort, ...moved, ...reduced].map((each) => ({ ...each, name: each.service })),
    ...attached.map((each) => ({ ...each, name: attachedObject(each.service) })),
  ].sort((a, b) => (b.load?.factor ?? 0) - (a.load?.factor ?? 0));
}

/** The worst first. */
const KINDS = ["nothing", "lastResort", "moved", "reduced"] as const;

export function consequenceLine(name: string, consequence: Change): string {
  const { load, atFirst } = consequence;
  const gradually = atFirst === undefined ? "" : `, gradually (at first ${atFirst})`;
  return movementText(name, consequence) + gradually + (load === undefined ? "" : `; ${loadText(load)}`);
}

function movementText(name: string, consequence: Change): string {
  const { before, after } = { after: "", ...consequence, ...consequence.byPort };
  switch (consequence.kind) {
    case "nothing":
      return `NO ENDPOINTS  ${name}: now ${before}${consequence.hasPrimary ? ", its primary" : ""}${consequence.isFrozen ? ", where onIsolation: Freeze would keep it" : ""}`;
    case "lastResort":
      return `LAST RESORT   ${name}: ${before} -> ${after}, but ${consequence.because}`;
    case "moved":
      return `moves         ${name}: ${before} -> ${after}`;
    case "reduced":
      return `fewer         ${name}: ${consequence.after} of ${consequence.before} endpoints left in ${consequence.byPort?.before ?? consequence.clusters}`;
  }
}
