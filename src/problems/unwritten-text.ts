import { listText } from "../text/printable.ts";
import type { ImportFacts } from "./facts.ts";

/** Describes why the objects of an import differ from the plan, and whether that keeps drained pods or a former primary in use. */
export function unwrittenText({ refusal, drainedInUse, waitingPrimary }: ImportFacts): string | undefined {
  const cause = refusal ?? "The daemon waits for a write to the Kubernetes API";
  if (waitingPrimary !== undefined) return `Its ${waitingPrimaryText(waitingPrimary)}. ${cause}`;
  if (drainedInUse === undefined) return refusal;
  return `The drained pods of ${listText(drainedInUse)} can still get new connections. ${cause}`;
}

export function waitingPrimaryText(primary: string): string {
  return `clients still use the local pods, and the primary in ${primary} is only their reserve. Stop those pods, and keep them stopped until the derived Service has lost its selector`;
}
