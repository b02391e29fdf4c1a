import type { Logger } from "pino";
import { DaemonError, messageOf } from "../../model/errors.ts";
import { type ClusterId, isClusterId } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import type { Clock } from "../../runtime/clock.ts";
import { fields, text } from "../../text/json.ts";
import type { KubeClient } from "../client/client.ts";
import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import { CLUSTER_PROPERTIES, objectPath } from "../objects/resources.ts";
import { CLUSTER_ID_PROPERTY } from "./cluster-property-controller.ts";

interface ClusterIdOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly log: Logger;
  readonly signal: AbortSignal;
  /** Interval between attempts while the API server does not respond, or refuses. */
  readonly retryMs?: number;
}

/**
 * Reads this cluster's id from its ClusterProperty (KEP-2149). Retries until the API server responds.
 * @returns undefined when aborted
 * @throws DaemonError CONFIG_INVALID if there is no ClusterProperty, or its value is invalid
 */
export async function readClusterId(options: ClusterIdOptions): Promise<ClusterId | undefined> {
  const { clock, log, signal, retryMs = 1_000 } = options;
  let loggedProblem = "";
  while (!signal.aborted) {
    const result = await readProperty(options.client, signal);
    if (result.kind === "found") return parseClusterId(result.value);
    if (result.kind === "absent") throw missingId();
    const { problem } = result;
    if (problem !== loggedProblem && !signal.aborted) {
      log.warn({ problem, retryMs }, "cannot read the cluster id from its ClusterProperty; retrying");
      loggedProblem = problem;
    }
    await clock.sleep(retryMs, signal);
  }
  return undefined;
}

/** Warns if the ClusterProperty no longer has the id that the daemon read from it, because the next start would fail. */
export function clusterIdWarnings(inUse: ClusterId, local: LocalCluster): readonly ClusterWarning[] {
  const value = local.property(CLUSTER_ID_PROPERTY);
  if (value === inUse) return [];
  const change = value === undefined ? "is missing" : `has the value ${JSON.stringify(value.slice(0, 100))}`;
  const message = `The ClusterProperty ${change}, but this cluster's id and certificate are for "${inUse}". The next start of the daemon will fail; restore the value "${inUse}"`;
  return [{ reason: "ClusterIdChanged", object: CLUSTER_ID_PROPERTY, message }];
}

type PropertyResult =
  | { readonly kind: "found"; readonly value: string }
  | { readonly kind: "absent" }
  | { readonly kind: "failed"; readonly problem: string };

async function readProperty(client: KubeClient, signal: AbortSignal): Promise<PropertyResult> {
  try {
    for (const version of CLUSTER_PROPERTIES.versions) {
      const path = objectPath(CLUSTER_PROPERTIES, version, CLUSTER_ID_PROPERTY);
      const { status, body } = await client.request({ method: "GET", path, signal });
      if (status === 200) return { kind: "found", value: text(fields(fields(body).spec).value) };
      if (status !== 404) return { kind: "failed", problem: `HTTP ${status}` };
    }
    return { kind: "absent" };
  } catch (cause) {
    if (signal.aborted || (cause instanceof DaemonError && cause.code === "API_UNAVAILABLE"))
      return { kind: "failed", problem: messageOf(cause) };
    throw cause;
  }
}

function parseClusterId(value: string): ClusterId {
  if (isClusterId(value)) return value;
  throw new DaemonError(
    "CONFIG_INVALID",
    `Cannot start: the ClusterProperty ${CLUSTER_ID_PROPERTY} must be one or two DNS labels joined by a dot, 63 characters at most: got ${JSON.stringify(value.slice(0, 100))}`,
  );
}

function missingId(): DaemonError {
  return new DaemonError(
    "CONFIG_INVALID",
    [
      "Cannot start: this cluster has no id. Set it in one of three ways:",
      "  - the flag --cluster-id or the variable CAUSEWAY_CLUSTER_ID",
      "  - clusterId in the configuration file",
      `  - a ClusterProperty named ${CLUSTER_ID_PROPERTY}, whose spec.value is the id; deploy/crds has its definition`,
    ].join("\n"),
  );
}
