/** Resolves a service with assumed inputs, for the first moment and for the end. */
import type { AttachedService } from "../../model/attached-service.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { isReachable } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import { attachImport } from "../attach/attach-import.ts";
import { type ResolveInput, resolveService } from "../resolve.ts";
import { splitText } from "../traffic/shares.ts";
import { atEnd, type Present } from "./assumed-inputs.ts";
import { type Consequence, compare, momentOf } from "./consequence.ts";
import { loadOf } from "./load.ts";
import { findPortChanges } from "./port-changes.ts";

/** A service directly after a change, and at the end of all holds, expiries and failbacks. */
export interface Outcome {
  readonly first: ImportedService | undefined;
  readonly last: ImportedService | undefined;
  /** The end without the expiry of clusters that are already lost. Absent if there are none, or the change is such a loss. */
  readonly unexpired?: ImportedService | undefined;
  /** Traffic that stays in these clusters is lost. */
  readonly dead?: ReadonlySet<ClusterId> | undefined;
  /** Instead of `dead`, for dead clusters whose pods stay listed beside working ones. A port is lost if it has only these. */
  readonly listedDead?: ReadonlySet<ClusterId> | undefined;
}

/** Resolves a service with other inputs. */
export function outcomeOf(input: ResolveInput, present: Present, dead?: ReadonlySet<ClusterId>): Outcome {
  const first = resolveService(input);
  if (!isChanging(first)) return { first, last: first, dead };
  const end = atEnd(input, present);
  const hasEarlierLoss =
    !dead?.size && first?.clusters.some(({ eligibility }) => eligibility?.kind === "unreachable");
  const unexpired = hasEarlierLoss
    ? resolveService({ ...end, expireAfterMs: input.expireAfterMs })
    : undefined;
  return { first, last: resolveService(end), unexpired, dead };
}

/** The same for an attached Service, from the outcome of its import. */
export function attachedOutcomeOf(
  attached: AttachedService,
  { first, last, unexpired, dead }: Outcome,
  self: ClusterId,
): Outcome {
  const sizes = attached.sizes && { ...attached.sizes, isFinal: true };
  const { view } = attachImport(attached, first, self);
  // With `all-pods`, dead pods stay listed beside the working ones: see `forecastNames`.
  const isPartlyDead =
    attached.request.mode === "all-pods" &&
    view?.clusters.some(
      ({ verdict, endpoints }) => isReachable(verdict) && endpoints.some(({ listed }) => listed),
    );
  return {
    first: view,
    last: last === first && !isChanging(view) ? view : attachImport({ ...attached, sizes }, last, self).view,
    unexpired: unexpired && attachImport({ ...attached, sizes }, unexpired, self).view,
    ...(isPartlyDead ? { listedDead: dead } : { dead }),
  };
}

/**
 * Compares the traffic now with that at the end of a change. A hold or return that ends anyway is no consequence of the change.
 * @param unchanged the outcome without the change
 */
export function compareOutcomes(unchanged: Outcome, outcome: Outcome, withUsage = false): Consequence {
  const consequence = withPorts(compareTraffic(unchanged, outcome, withUsage), unchanged.first!, outcome);
  if (outcome.unexpired === undefined || consequence.kind === "same") return consequence;
  // The load can make a command refuse, so it must not include an expiry that the change does not cause.
  const usage = { before: momentOf(unchanged.first).uses, after: momentOf(outcome.unexpired).uses };
  return { ...consequence, load: loadOf([usage]), ...(withUsage && { usage }) };
}

/** Adds the ports that fare worse than the service as a whole. */
function withPorts(consequence: Consequence, before: ImportedService, outcome: Outcome): Consequence {
  const { last, dead, listedDead } = outcome;
  if (last === undefined || consequence.kind === "nothing") return consequence;
  const ports = findPortChanges(before, last, dead, listedDead).filter(
    ({ kind }) => kind === "nothing" || consequence.kind !== "lastResort",
  );
  return ports.length === 0 ? consequence : { ...consequence, ports };
}

function compareTraffic(unchanged: Outcome, { first, last, dead }: Outcome, withUsage = false): Consequence {
  const before = unchanged.first!;
  const atFirst = compare(before, first, withUsage, dead);
  if (first === last && unchanged.last === before) return atFirst;
  if (atFirst.kind === "same" && compare(unchanged.last!, last, false, dead).kind === "same") return atFirst;
  const consequence = compare(before, last, withUsage, dead);
  const end = momentOf(last, dead);
  const start = momentOf(first, dead);
  const [firstText, lastText] = [splitText(start.split), splitText(end.split)];
  if (firstText === lastText) return consequence;
  const gradual = { atFirst: firstText, sharesAtFirst: start.split.shares };
  if (consequence.kind !== "same" && consequence.kind !== "reduced") return { ...consequence, ...gradual };
  // The traffic ends where it is now, but moves in between.
  const { usage, load = loadOf([{ before: end.uses, after: end.uses }]) } = consequence;
  const movement = { kind: "moved", before: lastText, after: lastText, shares: end.split.shares } as const;
  return { ...movement, ...gradual, load, ...(usage && { usage }) };
}

export function unchangedOutcome(before: ImportedService, present: Present): Outcome {
  return {
    first: before,
    last: isChanging(before) ? resolveService(atEnd(present.inputWith(), present)) : before,
  };
}

function isChanging(imported: ImportedService | undefined): boolean {
  return (
    imported?.clusters.some(
      ({ size, eligibility }) =>
        size || eligibility?.kind === "recovering" || eligibility?.kind === "unreachable",
    ) ?? false
  );
}
