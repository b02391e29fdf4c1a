import { TLS_SECRET } from "../../controllers/certificate/secrets.ts";
import { messageOf } from "../../model/errors.ts";
import type { Deployment } from "../../setup/object-types.ts";
import { CommandError } from "../../setup/usage-error.ts";
import { text } from "../../text/json.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { fitTable } from "../common/layout.ts";
import { findCertificatePods, findReplicas, podStateText } from "../common/replicas.ts";
import type { Session } from "../common/session.ts";
import { countText, nextLines } from "../common/text.ts";
import { screen } from "../output.ts";
import { warningLines } from "./configure-dns.ts";
import { API_NOT_CHECKED, API_SUSPICION, findPodsWithoutApi, policyStep } from "./policy-hints.ts";

const FAILURES_INTERVAL_MS = 3_000;
/** The search for pods without the API server reads logs and opens port forwardings. Most installations are ready before it. */
const API_INTERVAL_MS = 15_000;
const POD_COLUMNS = ["NAME", "READY", "STATUS", "RESTARTS", "AGE"];

/** Waits for the rollout, and reports why pods do not start. It keeps waiting, because Kubernetes retries each of these failures. */
export async function waitForDaemon(session: Session, daemon: DaemonClient): Promise<void> {
  const { context, kubectl, namespace } = daemon;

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
  const read = async (): Promise<string | undefined> => {
    const missing = describeRollout(await kubectl.api.getExisting("Deployment", "causeway", namespace));
    if (missing === undefined) return undefined;
    if (performance.now() >= nextReportMs) {
      failures =
        (await kubectl.api.unlessFailed(findFailures(daemon), "the failures of pods are not shown")) ?? [];
      for (const failure of failures) {
        if (!reported.has(failure) && !lacksCertificate(failure)) session.output.progress(`! ${failure}`);
        reported.add(failure);
      }
      nextReportMs = performance.now() + FAILURES_INTERVAL_MS;
    }
    if (performance.now() >= nextApiCheckMs) await checkApi();
    return missing;
  };
  const state = await session
    .waitFor(read, (missing) => missing)
    .then((missing) => missing && `Waiting for ${missing}`, messageOf);
  session.signal.throwIfAborted();
  if (state === undefined) return session.output.progress("✓ the daemon is ready");
  await checkApi();
  const pods = await kubectl.api.unlessFailed(
    kubectl.api.listRows("Pod", namespace),
    "the pods are not shown",
  );
  throw new CommandError("API_UNAVAILABLE", `✗ The daemon is not ready. ${state}`, [
    ...failures.filter(lacksCertificate).map((failure) => `! ${failure}`),
    ...(pods?.length
      ? fitTable(
          { rows: [POD_COLUMNS, ...pods.map((row) => row.slice(0, POD_COLUMNS.length))] },
          screen.widthOf(process.stderr),
        )
      : []),
    ...nextLines(
      "find the cause, and repeat the command",
      session.suggestKubectl(context, `--namespace=${namespace}`, "get", "events"),
    ),
  ]);
}

/** Applies the rules of `kubectl rollout status`. @returns what is missing; undefined if the rollout is complete */
function describeRollout({ metadata, spec, status = {} }: Deployment): string | undefined {
  const {
    observedGeneration = 0,
    replicas = 0,
    updatedReplicas = 0,
    availableReplicas = 0,
    conditions = [],
  } = status;
  const wanted = spec.replicas ?? 1;
  if (observedGeneration < (metadata.generation ?? 0)) return "the rollout to begin";
  // A repeated command finds the rollout past its deadline. It still continues when the cause ends.
  if (conditions.some(({ reason }) => reason === "ProgressDeadlineExceeded"))
    return "the rollout, which is past its deadline";
  if (updatedReplicas < wanted) return `the rollout: ${updatedReplicas} of ${wanted} pods are updated`;
  if (replicas > updatedReplicas)
    return `the rollout: ${countText(replicas - updatedReplicas, "old pod")} must end`;
  return availableReplicas < updatedReplicas
    ? `the rollout: ${availableReplicas} of ${updatedReplicas} pods are available`
    : undefined;
}

/** @returns whether there are any. The user can then apply the policies while the command waits. */
async function reportPodsWithoutApi(session: Session, daemon: DaemonClient): Promise<boolean> {
  const replicas =
    (await daemon.kubectl.api.unlessFailed(
      findReplicas(daemon.kubectl, daemon.namespace),
      API_NOT_CHECKED,
    )) ?? [];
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
    kubectl.api.getAll("Deployment", ["causeway-certificate", "causeway"], namespace),
    findCertificatePods(kubectl, namespace),
    findReplicas(kubectl, namespace),
  ]);
  const refusals = deployments
    .flatMap(({ status }) => status?.conditions ?? [])
    .filter(({ type }) => type === "ReplicaFailure");
  const failed = pods
    .flat()
    .filter(({ notReady, failure, isTerminating }) => notReady && failure && !isTerminating);
  return [...refusals.map(({ message }) => text(message)), ...failed.map(podStateText)];
}
