import type { StatusDocument } from "../../http/status/status-text.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import type { Replica } from "../common/replicas.ts";
import { countText } from "../common/text.ts";
import { API_SUSPICION, findPodsWithoutApi, readPolicyHint } from "../install/policy-hints.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import type { CheckFinding } from "./finding.ts";

/** Reports the pods that do not reach the API server. This command does reach it, so the fault is on their way to it. */
export async function checkApiAccess(
  daemon: DaemonClient,
  replicas: readonly Replica[],
  status: StatusDocument | undefined,
  commands: CommandsToCopy,
): Promise<readonly CheckFinding[]> {
  // A replica that has once reached the API server stays ready without it.
  const hasOutage = status?.problems.some(({ code }) => code === "ApiUnavailable");
  const pods = await findPodsWithoutApi(
    daemon,
    replicas.filter(({ notReady }) => hasOutage || notReady),
  );
  if (pods.length === 0) return [];
  const hint = await readPolicyHint(daemon);
  return [
    {
      group: "daemon",
      code: "ApiAccess",
      result: "warning",
      message: `${countText(pods.length, "pod")} cannot reach the API server, although this command can`,
      details: pods,
      advice: [`${API_SUSPICION}. ${hint.advice}.`],
      ...commands.policyRemedy(hint),
    },
  ];
}
