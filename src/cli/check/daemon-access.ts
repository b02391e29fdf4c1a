/** Finds the NetworkPolicies that may keep the health check of other clusters from the daemon. Only those clusters see the failure. */
import { RESULT_TEXTS } from "../../health/handshake/result.ts";
import type { StatusDocument } from "../../http/status/status-text.ts";
import { parseHostPort } from "../../model/network/host-port.ts";
import { pathProblemCode } from "../../model/path.ts";
import { clustersetKey } from "../../problems/duplicate-ids.ts";
import { listText } from "../../text/printable.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { DAEMON_SELECTOR } from "../common/replicas.ts";
import { readPolicyHint } from "../install/policy-hints.ts";
import { findBlockingPolicies, INGRESS } from "../verify/policy-rules.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import type { CheckFinding } from "./finding.ts";

/** The errors that a policy can cause. Other failures, such as a wrong certificate, show that packets arrive. */
const CONNECTION_ERRORS: ReadonlySet<string | undefined> = new Set([
  RESULT_TEXTS.refused,
  RESULT_TEXTS.rejected,
  RESULT_TEXTS.timedOut,
]);
/** Behind masquerading, the source of a check is unknown. Only a rule that admits all addresses matches this one. */
const UNKNOWN_SOURCE = { kind: "otherCluster", address: "0.0.0.0" } as const;
/** The name of Causeway's policy for the daemon's ports, in the chart and in the component. */
const OWN_POLICY = "causeway";
const NOT_CHECKED = "a NetworkPolicy that blocks the health check of other clusters may be overlooked";

/** @param others the statuses of all contexts */
export async function checkDaemonAccess(
  daemon: DaemonClient,
  own: StatusDocument,
  others: readonly StatusDocument[],
  commands: CommandsToCopy,
): Promise<readonly CheckFinding[]> {
  const failures = others.flatMap((other) => findFailure(other, own) ?? []);
  const port = failures[0]?.port;
  if (port === undefined) return [];
  const policies = await daemon.kubectl.api.unlessFailed(listSuspects(daemon, port), NOT_CHECKED);
  if (!policies?.length) return [];
  const peers = listText([...new Set(failures.map(({ peer }) => peer))]);
  const finding = {
    group: "peers",
    code: "DaemonAccess",
    result: "warning",
    message: `the health check of ${peers} does not reach port ${port} of the daemon`,
  } as const;
  const suspicion = "A NetworkPolicy may block it";
  if (policies.includes(OWN_POLICY))
    return [
      {
        ...finding,
        advice: [
          `${suspicion}. Policy ${OWN_POLICY} must admit the pods of ${peers} at this port or, behind masquerading, their nodes. In the chart, that is networkPolicy.checksFrom.`,
        ],
        next: commands.inDaemonNamespace("describe", "networkpolicy", OWN_POLICY),
      },
    ];
  const hint = await readPolicyHint(daemon);
  return [{ ...finding, advice: [`${suspicion}. ${hint.advice}.`], ...commands.policyRemedy(hint) }];
}

/** Returns a failure if `other` reports a problem of its path to `own`, and can connect to none of its daemons. */
function findFailure(
  other: StatusDocument,
  own: StatusDocument,
): { readonly peer: string; readonly port: number } | undefined {
  if (clustersetKey(other.self) !== clustersetKey(own.self)) return undefined;
  const { path, verdict } = other.peers.find(({ cluster }) => cluster === own.self.cluster) ?? {};
  if (!path || !verdict || path.isBlockedHere || !pathProblemCode(path, verdict)) return undefined;
  const attempts = path.tried.filter(({ service }) => service === undefined);
  if (!attempts.every(({ error }) => CONNECTION_ERRORS.has(error))) return undefined;
  const port = parseHostPort(attempts[0]?.address ?? "")?.port;
  return port === undefined ? undefined : { peer: other.self.cluster, port };
}

/** @returns the names of the policies that isolate the daemon, unless one of them opens the port to all sources */
async function listSuspects(
  { kubectl: { api }, namespace }: DaemonClient,
  port: number,
): Promise<readonly string[]> {
  const [policies, [pod]] = await Promise.all([
    api.listIfServed("NetworkPolicy", { namespace }),
    api.list("Pod", { namespace, labelSelector: DAEMON_SELECTOR }),
  ]);
  if (pod === undefined) return [];
  const check = { peer: UNKNOWN_SOURCE, port, protocol: "TCP" } as const;
  const blocking = findBlockingPolicies(policies, pod.metadata.labels ?? {}, INGRESS, check);
  return blocking.map(({ metadata }) => metadata.name);
}
