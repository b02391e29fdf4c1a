import { TLS_SECRET } from "../../controllers/certificate/secrets.ts";
import { messageOf } from "../../model/errors.ts";
import { CommandError } from "../../setup/usage-error.ts";
import { fields, items, text } from "../../text/json.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { findCertificatePods, findReplicas, podStateText } from "../common/replicas.ts";
import type { Session } from "../common/session.ts";
import { nextLines } from "../common/text.ts";
import { warningLines } from "./configure-dns.ts";
import { API_SUSPICION, findPodsWithoutApi, policyStep } from "./policy-hints.ts";

const FAILURES_INTERVAL_MS = 3_000;
/** The search for pods without the API server reads logs and opens port forwardings. Most installations are ready before it. */
const API_INTERVAL_MS = 15_000;

/** Waits for the rollout, and reports why pods do not start. It keeps waiting, because Kubernetes retries each of these failures. */
export async function waitForDaemon(session: Session, daemon: DaemonClient): Promise<void> {
  const { context, kubectl, namespace } = daemon;
  const scope = `--namespace=${namespace}`;
  const isDone = (state: string) => state.includes("successfully rolled out");
  const reported = new Set<string>();
  let failures: readonly string[] = [];
  let nextReportMs = 0;
  let nextApiCheckMs = performance.now() + API_INTERVAL_MS;
  let isApiReported = false;
  const checkApi = async (): Promise<void> => {
    if (isApiReported) return;
    isApiReported = await reportPodsWithoutApi(session, daemon);
    nextApiCheckMs = performance.now() + API_INTERVAL_MS;
  };
  const read = async (): Promise<string> => {
    const state = await kubectl
      .run(["rollout", "status", "deployment/causeway", scope, "--watch=false"])
      .catch((error: unknown) => {
        // A repeated command finds the rollout past its deadline. It still continues when the cause ends.
        if (messageOf(error).includes("progress deadline")) return "the rollout, which is past its deadline";
        throw error;
      });
    if (!isDone(state) && performance.now() >= nextReportMs) {
      failures = await findFailures(daemon).catch(() => []);
      for (const failure of failures) {
        if (!reported.has(failure) && !lacksCertificate(failure)) session.output.progress(`! ${failure}`);
        reported.add(failure);
      }
      nextReportMs = performance.now() + FAILURES_INTERVAL_MS;
    }
    if (!isDone(state) && performance.now() >= nextApiCheckMs) await checkApi();
    return state.trim();
  };
  const state = await session
    .waitFor(read, (last) => (isDone(last) ? undefined : last.replace(/^Waiting for |\.+$/g, "")))
    .catch(messageOf);
  session.signal.throwIfAborted();
  if (isDone(state)) return session.output.progress("✓ the daemon is ready");
  await checkApi();
  throw new CommandError("API_UNAVAILABLE", `✗ The daemon is not ready. ${state}`, [
    ...failures.filter(lacksCertificate).map((failure) => `! ${failure}`),
    ...(await kubectl.run(["get", "pods", scope])).trimEnd().split("\n"),
    ...nextLines(
      "find the cause, and repeat the command",
      session.suggestKubectl(context, scope, "get", "events"),
    ),
  ]);
}

/** @returns whether there are any. The user can then apply the policies while the command waits. */
async function reportPodsWithoutApi(session: Session, daemon: DaemonClient): Promise<boolean> {
  const replicas = await findReplicas(daemon.kubectl, daemon.namespace).catch(() => []);
  const pods = await findPodsWithoutApi(
    daemon,
    replicas.filter(({ notReady }) => notReady),
  );
  if (pods.length === 0) return false;
  session.output.progress(
    "! These pods cannot reach the API server, although this command can:",
    ...pods.map((pod) => `    ${pod}`),
    ...warningLines([await policyStep(session, daemon, API_SUSPICION)]),
  );
  return true;
}

/** The pods of every new installation wait for their certificate, so this is a fault only if it lasts. */
function lacksCertificate(failure: string): boolean {
  return failure.includes(`secret "${TLS_SECRET}" not found`);
}

/** Includes the certificate controller: until it has written its Secret, the daemon's pods report only `ContainerCreating`. */
async function findFailures({ kubectl, namespace }: DaemonClient): Promise<readonly string[]> {
  const [deployments, ...pods] = await Promise.all([
    kubectl.getAll(["deployment/causeway-certificate", "deployment/causeway"], namespace),
    findCertificatePods(kubectl, namespace),
    findReplicas(kubectl, namespace),
  ]);
  const refusals = deployments
    .flatMap(({ status }) => items(fields(status).conditions).map(fields))
    .filter(({ type }) => type === "ReplicaFailure");
  const failed = pods
    .flat()
    .filter(({ notReady, failure, isTerminating }) => notReady && failure && !isTerminating);
  return [...refusals.map(({ message }) => text(message)), ...failed.map(podStateText)];
}
