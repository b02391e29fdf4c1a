import type { StatusDocument } from "../../http/status/status-text.ts";
import { kindOf, runbookOf } from "../../model/problems.ts";
import { findRoots } from "../../problems/causes.ts";
import { causeText } from "../../problems/incident-text.ts";
import { adviceOf, commandOf } from "../../problems/next-step.ts";
import {
  CHECK_BOTH,
  DESCRIBE_MEMBER,
  JOIN,
  LOGS,
  NO_COMMAND,
  repair,
  type StepCommand,
} from "../../problems/step-commands.ts";
import type { Peer, Problem } from "../inspect/status/status-report.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import type { CheckFinding } from "./finding.ts";

/** Converts the daemon's problems to findings. Each finding has a command that repairs the problem or shows its cause. */
export function problemFindings(
  { problems, peers, self }: StatusDocument,
  commands: CommandsToCopy,
): readonly CheckFinding[] {
  const peersById = new Map<string, Peer>(peers.map((peer) => [peer.cluster, peer]));
  const rootOf = findRoots(problems, self.cluster);
  return problems.map((problem) => {
    const { severity, code, object, message } = problem;
    const peer = peersById.get(problem.drain?.cluster ?? object);
    const command = peer ? commandForPeer(problem, peer, commands) : commandWithoutPeer(problem);
    const cause = rootOf(problem);
    const advice = [cause === problem ? `Next, ${adviceOf(problem)}.` : causeText(cause)];
    const finding = {
      group: kindOf(code).group,
      code,
      result: severity,
      object,
      message: `${object}: ${message}`,
      ...(cause !== problem && { cause: { code: cause.code, object: cause.object } }),
    };
    if (command === NO_COMMAND) return { ...finding, result: "info" };
    return {
      ...finding,
      ...(severity !== "info" && { advice, runbook: runbookOf(code) }),
      ...commands.remedy(command, problem, peer?.cluster ?? self.cluster),
    };
  });
}

/** A silent peer that publishes other addresses than this cluster dials must be joined again. */
function commandForPeer(
  problem: Problem,
  { cluster, addresses }: Peer,
  commands: CommandsToCopy,
): StepCommand {
  const command = commandOf(problem) ?? DESCRIBE_MEMBER;
  const hasMoved = commands.known.get(cluster)?.addresses?.some((address) => !addresses.includes(address));
  return command === CHECK_BOTH && hasMoved ? JOIN : command;
}

/** A refusal can be about a cluster that has not been identified. The log then has its address. */
function commandWithoutPeer(problem: Problem): StepCommand {
  const command = commandOf(problem);
  // The drain of this cluster itself needs no second context.
  if (command && problem.drain) return repair(command.line);
  return command === undefined || command.contexts || command.changes === "member" ? LOGS : command;
}
