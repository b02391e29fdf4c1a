import type { MemberView } from "../../model/member.ts";
import { type PathView, pathProblemCode } from "../../model/path.ts";
import { kindOf, type ProblemCode } from "../../model/problems.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import type { Problem } from "./problems.ts";

export function pathProblems({ cluster, verdict, path }: MemberView): readonly Problem[] {
  const code = path && pathProblemCode(path, verdict);
  if (path === undefined || code === undefined) return [];
  const message = `${path.message}. ${adviceFor(code, path)}`;
  return [{ severity: kindOf(code).severity, code, object: cluster, message }];
}

function adviceFor(code: ProblemCode, { servicesInUse: count = 0, evidence }: PathView): string {
  if (code === "PathNotVerified")
    return `The cause may be a NetworkPolicy that affects only the daemon: \`${CLI_COMMAND} verify\` tests with ordinary pods`;
  const traffic = `It receives the traffic of ${count} ${count === 1 ? "service" : "services"}`;
  const effect =
    evidence === "unresponsive"
      ? `${traffic}, and is only a last resort until its endpoints respond`
      : traffic;
  return `${effect}. Check routes, firewalls and security groups between the pods`;
}
