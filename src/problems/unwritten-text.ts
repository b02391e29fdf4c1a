import { listText } from "../text/printable.ts";
import type { ImportFacts } from "./facts.ts";

/** Describes why the objects of an import differ from the plan, and whether that keeps drained pods in use. */
export function unwrittenText({ refusal, drainedInUse }: ImportFacts): string | undefined {
  if (drainedInUse === undefined) return refusal;
  const cause = refusal ?? "The daemon waits for a write to the Kubernetes API";
  return `The drained pods of ${listText(drainedInUse)} can still get new connections. ${cause}`;
}
