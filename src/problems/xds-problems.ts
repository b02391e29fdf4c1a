import { isRecent } from "../model/member.ts";
import type { XdsFacts } from "../model/network/xds.ts";
import type { ProblemCode } from "../model/problems.ts";
import { showTime } from "../runtime/format-time.ts";
import { type Problem, problemOf } from "./problem.ts";

export function xdsProblems(xds: XdsFacts | undefined, nowMs: number): readonly Problem[] {
  if (xds === undefined) return [];
  const found: Problem[] = [];
  const add = (code: ProblemCode, object: string, message: string) =>
    found.push(problemOf(code, object, message));
  const { error, rejecting, clients, lastRefusal, unknownTargets } = xds;
  if (error !== undefined)
    add("XdsNotListening", "xds.listen", `gRPC clients receive no changes from this replica: ${error}`);
  const [first] = clients;
  if (first?.rejection !== undefined) {
    const others = rejecting > 1 ? ` ${rejecting - 1} more streams also reject updates.` : "";
    const message = `The client ${JSON.stringify(first.node)} has rejected an update, and keeps its old endpoints.${others} It reports: ${JSON.stringify(first.rejection.message)}`;
    add("XdsUpdateRejected", first.address, message);
  }
  if (lastRefusal !== undefined && isRecent(lastRefusal.atMs, nowMs)) {
    const message = `A gRPC client was refused, and receives no changes. ${lastRefusal.message} (${showTime(lastRefusal.atMs)})`;
    add("XdsClientRefused", lastRefusal.address, message);
  }
  for (const { target, because } of unknownTargets)
    add("XdsTargetUnknown", `xds:///${target}`, `Calls of gRPC clients to this target fail: ${because}`);
  return found;
}
