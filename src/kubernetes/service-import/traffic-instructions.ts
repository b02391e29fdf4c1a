import { isDeepStrictEqual } from "node:util";
import { type FailoverRules, hasPolicy } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { primaryOf } from "../../model/term.ts";

/** What administrators have specified about the traffic of a service, as opposed to what its pods and clusters do. */
interface Instructions {
  readonly rules: FailoverRules | undefined;
  /** The clusters with a drain, maintenance or a weight, and the primary. */
  readonly members: string;
}

/** Most services share this value. */
const NONE: Instructions = { rules: undefined, members: "" };

/** Finds the services whose policy, primary, drains or weights have changed since their status was last up to date. */
export class TrafficInstructions {
  readonly #reported = new Map<ServiceName, Instructions>();

  /** False for a service that was not reported since the start, so that a restart causes no writes. */
  haveChanged(imported: ImportedService): boolean {
    const reported = this.#reported.get(imported.service);
    if (reported === undefined) return false;
    const { rules, members } = instructionsOf(imported);
    return (
      members !== reported.members || (rules !== reported.rules && !isDeepStrictEqual(rules, reported.rules))
    );
  }

  markReported(imported: ImportedService): void {
    this.#reported.set(imported.service, instructionsOf(imported));
  }

  forget(service: ServiceName): void {
    this.#reported.delete(service);
  }
}

function instructionsOf({ failover, clusters, terms }: ImportedService): Instructions {
  const rules = hasPolicy(failover) ? failover.rules : undefined;
  let members: string = primaryOf(terms?.followed) ?? "";
  for (const { cluster, eligibility, weight } of clusters) {
    if (eligibility !== undefined && "by" in eligibility) members += `${cluster}:${eligibility.kind} `;
    if (weight !== undefined) members += `${cluster}:${weight} `;
  }
  return rules === undefined && members === "" ? NONE : { rules, members };
}
