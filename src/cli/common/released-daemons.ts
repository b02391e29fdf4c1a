/** Older daemons have some facts only in their messages. This is the only file that reads a message. */
import type { StatusDocument } from "../../http/status/status-text.ts";
import { isServiceName } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";
import type { Problem } from "../../problems/problem.ts";
import type { Split } from "../../resolve/traffic/shares.ts";

const ADDRESS = /\d+\.\d+\.\d+\.\d+|\[[\da-f:]+\]|[a-z]\w*:\d{2,5}\b/;
/** Daemons up to 0.6.0 give this advice without its precaution. */
const PROMOTION_ADVICE = /\. To fail over, make the copy in .*? with its context/;
const WITH_PROMOTION_ADVICE = ["NothingReady", "NoReachableEndpoint"];

export function withProblemFields(status: StatusDocument): StatusDocument {
  const { version } = status.self;
  if (!/^0\.[0-6]\./.test(version)) return status;
  const problems = /^0\.[0-3]\./.test(version) ? status.problems.map(addFields) : status.problems;
  return { ...status, problems: problems.map((problem) => withFailedPrimary(problem, status)) };
}

function withFailedPrimary(problem: Problem, { imports }: StatusDocument): Problem {
  if (problem.failedPrimary || !WITH_PROMOTION_ADVICE.includes(problem.code)) return problem;
  const { primary, readyStandbys } = imports.find(({ service }) => service === problem.service) ?? {};
  if (primary === undefined || readyStandbys === undefined) return problem;
  const message = problem.message.replace(PROMOTION_ADVICE, "");
  return { ...problem, message, failedPrimary: { cluster: primary, standbys: readyStandbys } };
}

function addFields(problem: Problem): Problem {
  const { code, object, message } = problem;
  const [, kind, name = ""] = /^(?:(Service|FailoverPolicy) )?(.*)$/s.exec(object)!;
  const sentences = message.split(/\. (?=[A-Z])/).filter((each, at) => at === 0 || !ADDRESS.test(each));
  return {
    ...problem,
    ...(kind === "FailoverPolicy" ? { policy: name } : isServiceName(name) && { service: name }),
    ...(/^(PeerSilent|(Unused)?Path\w+)$/.test(code) && { brief: sentences.join(". ") }),
    ...(message.includes("because the policy has onIsolation: Freeze") && { effect: "frozen" }),
    ...(message.includes("causeway-dns selects no ready pod") && { lacksDnsPod: true }),
  };
}

/** Reads the text of a forecast: `west`, or `east 67 %, west 33 %`. */
export function parseShares(text: string): Split["shares"] {
  return text.split(", ").map((part) => {
    const [cluster = "", percent = "100"] = part.split(" ");
    return { cluster, percent: Number(percent) };
  });
}

/** Reads the answer of `/explain` for a service that is not imported, which is text in all versions. */
export function parseRefusedExports(
  text: string,
): readonly { readonly cluster: string; readonly code: ProblemCode }[] {
  return Array.from(
    text.matchAll(/^(\S+) exports it, but is not allowed to .*/gm),
    ([line, cluster = ""]) => ({
      cluster,
      code: line.includes("spec.grants.maxServices") ? "TooManyServices" : "NamespaceNotGranted",
    }),
  );
}
