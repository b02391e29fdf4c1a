import type { MemberView } from "../../model/member.ts";
import { pathProblemCode } from "../../model/path.ts";
import { kindOf } from "../../model/problems.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import type { Problem } from "./problems.ts";

export function pathProblems({ cluster, verdict, path }: MemberView): readonly Problem[] {
  const code = path && pathProblemCode(path, verdict);
  if (path === undefined || code === undefined) return [];
  const count = path.servicesInUse;
  const advice =
    code === "PathNotVerified"
      ? `The cause may be a NetworkPolicy that affects only the daemon: \`${CLI_COMMAND} verify\` tests with ordinary pods`
      : `It receives the traffic of ${count} ${count === 1 ? "service" : "services"}. Check routes, firewalls and security groups between the pods`;
  return [{ severity: kindOf(code).severity, code, object: cluster, message: `${path.message}. ${advice}` }];
}
