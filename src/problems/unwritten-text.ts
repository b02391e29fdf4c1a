import type { ProblemCode } from "../model/problems.ts";
import { listText } from "../text/printable.ts";
import type { ImportFacts } from "./facts.ts";
import type { Problem } from "./problem.ts";

/** While one of these problems lasts, the daemon decides where traffic should go, but writes no EndpointSlices. */
const WRITE_OUTAGES: ReadonlySet<string> = new Set<ProblemCode>(["ApiUnavailable", "NoSequencer"]);
/** These problems mean that the Kubernetes objects of one service differ from the desired state. */
const FAILED_WRITES: ReadonlySet<string> = new Set<ProblemCode>([
  "ImportRefused",
  "WrongEndpoints",
  "EndpointsMissing",
]);

/** Finds a problem that stops all writes to the Kubernetes API. Writes that are only waiting in a queue do not count. */
export function findWriteOutage(problems: readonly Problem[]): Problem | undefined {
  return problems.find(({ code }) => WRITE_OUTAGES.has(code));
}

/** Returns a warning text if the daemon cannot write to Kubernetes, and otherwise undefined. */
export function describeWriteOutage(problems: readonly Problem[]): string | undefined {
  const outage = findWriteOutage(problems);
  if (outage === undefined) return undefined;
  return `The daemon cannot write to Kubernetes (${outage.code}), so changes of endpoints are not written. ClusterSet IPs and attached Services may lead to outdated endpoints`;
}

/** Selects the services whose objects are known to differ from the plan. */
export function withFailedWrites(
  services: readonly string[],
  problems: readonly Problem[],
): readonly string[] {
  const failed = new Set<string | undefined>(
    problems.filter(({ code }) => FAILED_WRITES.has(code)).map(({ service }) => service),
  );
  return services.filter((service) => failed.has(service));
}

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
