import type { Logger } from "pino";
import { CILIUM_SCHEMA_LABEL } from "../../model/well-known-labels.ts";
import { fields } from "../../text/json.ts";
import type { KubeClient } from "./client.ts";

/** A feature that depends on a version. deploy/manual/topics/platforms.md has the same table. */
interface Requirement {
  /** Minor version of Kubernetes 1, or of Cilium 1. */
  readonly minor: number;
  readonly feature: string;
}

export const KUBERNETES_REQUIREMENTS: readonly Requirement[] = [
  { minor: 25, feature: "validation rules of the CRDs" },
  { minor: 26, feature: "reserve endpoints that take over without the daemon" },
  { minor: 31, feature: "trafficDistribution" },
  { minor: 33, feature: "protection of this cluster's Service addresses (ServiceCIDR)" },
  { minor: 34, feature: "PreferSameNode and PreferSameZone" },
];

export const CILIUM_REQUIREMENTS: readonly Requirement[] = [
  { minor: 18, feature: "failover that avoids the endpoints of an unreachable cluster" },
];

/**
 * Difference between the minor versions of Cilium's CRD schema and of Cilium: Cilium 1.18.0 writes schema version 1.31.11 on its
 * CRDs, and 1.17 writes 1.30 (pkg/k8s/apis/cilium.io/register.go).
 */
const CILIUM_SCHEMA_OFFSET = 13;
export const CILIUM_CRD_NAME = "ciliumnodes.cilium.io";
const CILIUM_CRD = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${CILIUM_CRD_NAME}`;

/** @returns missing features, each with the version that it needs */
function missingFeatures(requirements: readonly Requirement[], minor: number): readonly string[] {
  return requirements
    .filter((requirement) => minor < requirement.minor)
    .map((requirement) => `${requirement.feature} (1.${requirement.minor})`);
}

/** Logs the versions of Kubernetes and Cilium, and the features that they lack. */
export async function logPlatformVersions(
  client: Pick<KubeClient, "request">,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const read = async (path: string): Promise<unknown> => {
    const { status, body } = await client.request({ method: "GET", path, signal });
    return status === 200 ? body : undefined;
  };
  try {
    const [version, crd] = await Promise.all([read("/version"), read(CILIUM_CRD)]);
    logKubernetes(fields(version).gitVersion, log);
    logCilium(fields(fields(fields(crd).metadata).labels)[CILIUM_SCHEMA_LABEL], log);
  } catch (error) {
    if (!signal.aborted) log.info({ err: error }, "cannot read the Kubernetes version");
  }
}

function logKubernetes(version: unknown, log: Logger): void {
  const minor = minorOf(version);
  if (minor === undefined) return;
  const missing = missingFeatures(KUBERNETES_REQUIREMENTS, minor);
  if (missing.length === 0) log.info({ version }, "Kubernetes version has all features that Causeway uses");
  else log.warn({ version, missing }, "Kubernetes version lacks features that Causeway uses");
}

/**
 * @param schemaVersion label {@link CILIUM_SCHEMA_LABEL} of Cilium's CRDs
 * @returns minor version of Cilium 1; undefined without Cilium
 */
export function ciliumMinor(schemaVersion: unknown): number | undefined {
  const schemaMinor = minorOf(schemaVersion);
  return schemaMinor === undefined ? undefined : schemaMinor - CILIUM_SCHEMA_OFFSET;
}

function logCilium(schemaVersion: unknown, log: Logger): void {
  const minor = ciliumMinor(schemaVersion);
  if (minor === undefined) return;
  const missing = missingFeatures(CILIUM_REQUIREMENTS, minor);
  if (missing.length > 0)
    log.warn({ version: `1.${minor}`, missing }, "Cilium version lacks features that Causeway uses");
}

/** @param version such as `v1.34.3-gke.1200` */
function minorOf(version: unknown): number | undefined {
  const minor = typeof version === "string" ? /^v?1\.(\d+)(?:\D|$)/.exec(version)?.[1] : undefined;
  return minor === undefined ? undefined : Number(minor);
}
