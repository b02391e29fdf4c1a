/**
 * Recognises the failures that a NetworkPolicy around Causeway's pods can cause. The commands name it only as a possibility, and do
 * not evaluate the policies: a default deny is often a cluster-wide object of the CNI, which they cannot read.
 */

import { CLI_COMMAND } from "../../config/command-names.ts";
import { API_DOWN_LOG, API_UP_LOG } from "../../kubernetes/client/api-health.ts";
import type { ZoneForwarding } from "../../model/network/zone-forwarding.ts";
import { NAMESPACE, NETWORK_POLICIES_FILE, readManifests } from "../../setup/deploy-files.ts";
import { fields, parseJson, text } from "../../text/json.ts";
import { listText } from "../../text/printable.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { findCertificatePods, type Replica } from "../common/replicas.ts";
import type { Session } from "../common/session.ts";
import { shellCommand } from "../common/text.ts";

export const API_SUSPICION = "A NetworkPolicy may block connections to the API server";
export const API_NOT_CHECKED = "a pod that cannot reach the API server may be overlooked";
export const DNS_SUSPICION = "A NetworkPolicy may block the queries between the cluster's DNS and the daemon";

export interface PolicyHint {
  /** A sentence that says what to do. */
  readonly advice: string;
  /** Whether Causeway's own policies would change anything. */
  readonly areOursMissing: boolean;
  /** Whether a policy with one of their names may exist. It can limit the sources, and `kubectl apply` would replace it. */
  readonly mayNameBeTaken: boolean;
}

/** During an outage, the controller logs a line only when its error changes. */
const LOG_LINES = 200;
/** The start of a client's last error if the server has responded, with an internal error. */
const SERVER_ERROR = "HTTP ";

/**
 * Finds the pods whose requests to the API server get no response. A pod whose state cannot be read is left out.
 * @param replicas those of the daemon to query; the certificate controller is always included
 * @returns a line for each pod, with its error
 */
export async function findPodsWithoutApi(
  daemon: DaemonClient,
  replicas: readonly Replica[],
): Promise<readonly string[]> {
  const { api } = daemon.kubectl;
  const controllers =
    (await api.unlessFailed(findCertificatePods(daemon.kubectl, daemon.namespace), API_NOT_CHECKED)) ?? [];
  const describe = async (pod: Replica, readError: typeof readDaemonError): Promise<readonly string[]> => {
    if (!pod.isRunning || pod.isTerminating) return [];
    const error = await readError(daemon, pod);
    return error === undefined || error.startsWith(SERVER_ERROR) ? [] : [`${pod.name}: ${error}`];
  };
  const lines = await Promise.all([
    ...controllers.map((pod) => describe(pod, readControllerError)),
    ...replicas.map((pod) => describe(pod, readDaemonError)),
  ]);
  return lines.flat();
}

/** A replica that is starting does not answer yet. The callers report it as not ready. */
async function readDaemonError(daemon: DaemonClient, replica: Replica): Promise<string | undefined> {
  const status = await daemon.members(replica).catch(() => undefined);
  return status?.problems.some(({ code }) => code === "ApiUnavailable") ? status.api.lastError : undefined;
}

/** The controller has no port, so only its log shows an outage. */
async function readControllerError(
  { kubectl, namespace }: DaemonClient,
  { name }: Replica,
): Promise<string | undefined> {
  const flags = [`--namespace=${namespace}`, "--container=certificate", `--tail=${LOG_LINES}`];
  const log = await kubectl.api.unlessFailed(kubectl.run(["logs", `pod/${name}`, ...flags]), API_NOT_CHECKED);
  const last = log?.split("\n").findLast((line) => line.includes(API_DOWN_LOG) || line.includes(API_UP_LOG));
  if (!last?.includes(API_DOWN_LOG)) return undefined;
  return text(fields(parseJson(last)).error) || last;
}

/** A dropped query gets no reply, and CoreDNS answers a rejected one with SERVFAIL. Other failures have other causes. */
export function mayPolicyBlockDns(forwarding: readonly ZoneForwarding[]): boolean {
  return forwarding.some(({ reason, lacksDnsPod }) => !lacksDnsPod && /no reply|SERVFAIL/.test(reason));
}

export async function readPolicyHint({ kubectl, namespace }: DaemonClient): Promise<PolicyHint> {
  const policies = await kubectl.api.unlessFailed(
    kubectl.api.listIfServed("NetworkPolicy", { namespace }),
    "Causeway's own policies may exist already",
  );
  const existing = new Set(policies?.map(({ metadata }) => metadata.name));
  const ours = new Set(readManifests(NETWORK_POLICIES_FILE).map(({ metadata }) => metadata.name));
  if (ours.isSubsetOf(existing))
    return {
      advice:
        "Causeway's own policies exist. Check their rules, the policies of other namespaces and of the CNI, and firewalls",
      areOursMissing: false,
      mayNameBeTaken: true,
    };
  const yours = existing.size === 0 ? "" : ` (${listText([...existing])})`;
  const [taken] = ours.intersection(existing);
  const kept = taken === undefined ? "" : `. Policy ${taken} already exists, and stays as it is`;
  return {
    advice: `Under a default deny, Causeway's pods need their own policies, which add to yours${yours}${kept}`,
    areOursMissing: true,
    mayNameBeTaken: policies === undefined || taken !== undefined,
  };
}

export function addPoliciesCommand(
  session: Session,
  { context, namespace }: Pick<DaemonClient, "context" | "namespace">,
  { mayNameBeTaken }: PolicyHint,
): string {
  const flags = ["--only", "network-policies", ...(namespace === NAMESPACE ? [] : ["-n", namespace])];
  const write = session.suggestKubectl(context, mayNameBeTaken ? "create" : "apply", "-f", "-");
  return `${CLI_COMMAND} manifests ${shellCommand(...flags)} | ${write}`;
}

export function listPoliciesCommand(session: Session, context: string): string {
  return session.suggestKubectl(context, "get", "networkpolicies", "--all-namespaces");
}

/** The hint as `install` prints it: a sentence, and a command in a second line. */
export async function policyStep(session: Session, daemon: DaemonClient, suspicion: string): Promise<string> {
  const hint = await readPolicyHint(daemon);
  const command = hint.areOursMissing
    ? addPoliciesCommand(session, daemon, hint)
    : listPoliciesCommand(session, daemon.context);
  return `${suspicion}. ${hint.advice}:\n${command}`;
}
