import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { findNamespace } from "../../kubernetes/client/kubeconfig.ts";
import {
  CLUSTERSET_MEMBERS,
  CRDS,
  ENDPOINT_SLICES,
  FAILOVER_POLICIES,
  objectKey,
  objectPath,
  resourceName,
  SERVICE_IMPORTS,
  SERVICES,
} from "../../kubernetes/objects/resources.ts";
import { DaemonError } from "../../model/errors.ts";
import {
  MANAGED_BY,
  MANAGED_BY_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
} from "../../model/well-known-labels.ts";
import { Kubectl, NAMESPACE } from "../kubectl.ts";
import { parseSeconds, usageError } from "../options.ts";
import { print, shellWord } from "../output.ts";
import { poll } from "../poll.ts";
import { CONFIG_MAPS_PATH, CUSTOM_KEY, mentionsZone, withoutBlock } from "./corefile.ts";
import { refuseHelmRelease, refuseOtherNamespace, SAVED_SERVICE_ANNOTATION } from "./installation.ts";
import { isOwnMember, type Member } from "./members.ts";
import { ObjectApi } from "./object-api.ts";
import type { ConfigMap } from "./object-types.ts";

export const HELP = `Removes Causeway from a cluster. Traffic moves away from its exports, and the other clusters withdraw them. Then the block in
CoreDNS, the daemon and all imported services are deleted. The keys, settings and ClusterSetMembers stay, so that a later install
joins again.

Usage: causeway uninstall --yes [OPTION …]

  --context NAME  context of kubectl (default: the current one)
  --drain TIME    time in which traffic moves away (default 60s)
  --timeout TIME  how long to wait for the daemon to leave after that, and for its pods to end (default 60s each)
  --crds          also delete the CRDs of causeway.dev, with all ClusterSetMembers and FailoverPolicies
  --hook          run in a pod before Helm deletes a release, and leave the release's other objects to Helm
  --dry-run       print the steps, and change nothing
`;
/** Time for the other clusters to receive the record that this cluster has left. */
const ANNOUNCE_MS = 2_000;
const PARALLEL_DELETES = 8;
/** Kinds and selectors of the objects that the daemon creates. If they stayed, traffic would still go to other clusters. */
const IMPORTED = [
  [SERVICES, `${MANAGED_BY_LABEL}=${MANAGED_BY}`],
  [ENDPOINT_SLICES, `${SLICE_MANAGED_BY_LABEL}=${SLICE_MANAGED_BY}`],
  [SERVICE_IMPORTS, `${MANAGED_BY_LABEL}=${MANAGED_BY}`],
] as const;
const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const ACCOUNTS = ["causeway", "causeway-certificate"];
const CLUSTER_ROLES = [...ACCOUNTS, "causeway-properties", "causeway-istio"];
const INSTALLED_PATHS = Object.entries({
  [`/apis/apps/v1/namespaces/${NAMESPACE}/deployments`]: ["causeway-certificate"],
  [`/apis/policy/v1/namespaces/${NAMESPACE}/poddisruptionbudgets`]: ["causeway"],
  [`/api/v1/namespaces/${NAMESPACE}/services`]: ["causeway-gossip", "causeway-dns", "causeway-replicas"],
  [`/api/v1/namespaces/${NAMESPACE}/serviceaccounts`]: ACCOUNTS,
  [`${RBAC}/namespaces/${NAMESPACE}/rolebindings`]: [...ACCOUNTS, "causeway-nonroot-v2"],
  [`${RBAC}/namespaces/${NAMESPACE}/roles`]: ACCOUNTS,
  [`${RBAC}/clusterrolebindings`]: CLUSTER_ROLES,
  [`${RBAC}/clusterroles`]: [...CLUSTER_ROLES, "causeway-view"],
}).flatMap(([collection, names]) => names.map((name) => `${collection}/${name}`));
const CRD_PATHS = [CLUSTERSET_MEMBERS, FAILOVER_POLICIES].map((kind) =>
  objectPath(CRDS, "v1", resourceName(kind)),
);

interface UninstallOptions {
  readonly drainSeconds: number;
  readonly timeoutSeconds: number;
  readonly isHook: boolean;
  readonly withCrds: boolean;
}

type Step = readonly [description: string, perform: () => Promise<unknown>];

export async function run(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      context: { type: "string" },
      drain: { type: "string", default: "60s" },
      timeout: { type: "string", default: "60s" },
      crds: { type: "boolean", default: false },
      hook: { type: "boolean", default: false },
      yes: { type: "boolean" },
      "dry-run": { type: "boolean" },
    },
  });
  const drainSeconds = parseSeconds("--drain", values.drain);
  const timeoutSeconds = parseSeconds("--timeout", values.timeout);
  const context = values.hook ? values.context : (await Kubectl.open(values.context)).context;
  if (!values.yes && !values["dry-run"])
    throw usageError(
      `This removes Causeway and all imported services from ${context ?? "this cluster"}. Repeat the command with --yes`,
    );
  await using api = await ObjectApi.open(context);
  const cluster = (await api.list<Member>(CLUSTERSET_MEMBERS)).find(isOwnMember)?.metadata.name;
  const steps = await planSteps(api, cluster, {
    drainSeconds,
    timeoutSeconds,
    isHook: values.hook,
    withCrds: values.crds,
  });
  for (const [at, [description, perform]] of steps.entries()) {
    print(`${at + 1}. ${description}`);
    if (!values["dry-run"]) await perform();
  }
  if (values["dry-run"]) return 0;
  print("✓ Causeway is removed");
  if (context === undefined) return 0;
  print("\nNext, if the cluster will not join again, delete its keys, and its member in each other cluster:");
  print(`  kubectl --context ${shellWord(context)} delete namespace ${NAMESPACE}`);
  print(`  kubectl --context OTHER delete csm ${shellWord(cluster ?? "CLUSTER_ID")}`);
  return 0;
}

/**
 * The order matters. The daemon must run until the cluster has left the clusterset. It must stop before the imports are deleted,
 * or it would create them again.
 */
async function planSteps(
  api: ObjectApi,
  cluster: string | undefined,
  options: UninstallOptions,
): Promise<readonly Step[]> {
  const { isHook, drainSeconds, timeoutSeconds } = options;
  const namespace = (isHook ? findNamespace() : undefined) ?? NAMESPACE;
  const deploymentPath = `/apis/apps/v1/namespaces/${namespace}/deployments/causeway`;
  const deployment = await api.get(deploymentPath);
  if (!isHook) {
    refuseHelmRelease(deployment, "uninstall");
    refuseOtherNamespace(await api.get(`${RBAC}/clusterrolebindings/causeway`));
  }
  const member = cluster && objectPath(CLUSTERSET_MEMBERS, "v1alpha1", cluster);
  const steps: Step[] = [];
  if (member && deployment)
    steps.push([
      `Leave the clusterset, with ${drainSeconds} s for traffic to move away from "${cluster}"`,
      () => leave(api, member, options),
    ]);
  steps.push(["Remove Causeway's block from CoreDNS", () => restoreDns(api)]);
  if (deployment) steps.push(["Stop the daemon", () => stopDaemon(api, deploymentPath, timeoutSeconds)]);
  steps.push(["Delete the imported Services, EndpointSlices and ServiceImports", () => deleteImports(api)]);
  if (member)
    steps.push([
      "Reset spec.leave for a later installation",
      () => api.patch(member, { spec: { leave: null } }),
    ]);
  if (!isHook)
    steps.push([
      "Delete the certificate controller, and Causeway's Services and permissions",
      () => saveGossipService(api).then(() => deleteAll(api, INSTALLED_PATHS)),
    ]);
  if (options.withCrds) steps.push(["Delete the CRDs of causeway.dev", () => deleteAll(api, CRD_PATHS)]);
  return steps;
}

async function leave(
  api: ObjectApi,
  memberPath: string,
  { drainSeconds, timeoutSeconds }: UninstallOptions,
): Promise<void> {
  await api.patch(memberPath, { spec: { leave: { drainSeconds } } });
  const hasLeft = async () =>
    (await api.list<Member>(CLUSTERSET_MEMBERS)).find(isOwnMember)?.status?.verdict === "left";
  if (await poll(hasLeft, Boolean, drainSeconds + timeoutSeconds)) await sleep(ANNOUNCE_MS);
  else
    print(
      "! The daemon did not confirm it. The other clusters keep this cluster's exports until you delete its ClusterSetMember there",
    );
}

/** Removes Causeway's block from CoreDNS. A refused request is only a warning, because the block affects only `clusterset.local`. */
async function restoreDns(api: ObjectApi): Promise<void> {
  const coreDnsPath = `${CONFIG_MAPS_PATH}/coredns`;
  const customPath = `${coreDnsPath}-custom`;
  try {
    if ((await api.get<ConfigMap>(customPath))?.data?.[CUSTOM_KEY] !== undefined)
      await api.patch(customPath, { data: { [CUSTOM_KEY]: null } });
    const coreDns = await api.get<ConfigMap>(coreDnsPath);
    const before = coreDns?.data?.Corefile ?? "";
    const after = withoutBlock(before);
    if (after !== before)
      await api.patch(coreDnsPath, {
        metadata: { resourceVersion: coreDns?.metadata.resourceVersion },
        data: { Corefile: after },
      });
    if (mentionsZone(after))
      print("! The Corefile has settings for clusterset.local that install did not add: they stay");
  } catch (error) {
    if (!(error instanceof DaemonError && error.code === "API_REFUSED")) throw error;
    print(`! Remove the block yourself. ${error.message}`);
  }
}

async function stopDaemon(api: ObjectApi, path: string, timeoutSeconds: number): Promise<void> {
  await api.delete(path, "Foreground");
  if (!(await poll(async () => (await api.get(path)) === undefined, Boolean, timeoutSeconds)))
    throw new DaemonError(
      "API_UNAVAILABLE",
      `The daemon's pods have not ended within ${timeoutSeconds} s: repeat the command when they have`,
    );
}

async function deleteImports(api: ObjectApi): Promise<void> {
  for (const [kind, selector] of IMPORTED) {
    const keys = await api.list(kind, selector, ({ metadata }) =>
      objectKey(metadata.namespace, metadata.name),
    );
    const version = api.client.versions.inUse(kind);
    await deleteAll(
      api,
      keys.map((key) => objectPath(kind, version, key)),
    );
  }
}

/** Saves the Service's settings for the next `install`, which would otherwise create a public load balancer by default. */
async function saveGossipService(api: ObjectApi): Promise<void> {
  const service = await api.get(`/api/v1/namespaces/${NAMESPACE}/services/causeway-gossip`);
  if (service === undefined) return;
  const saved = JSON.stringify({
    metadata: { annotations: service.metadata.annotations },
    spec: service.spec,
  });
  await api.patch(`/api/v1/namespaces/${NAMESPACE}/configmaps/causeway`, {
    metadata: { annotations: { [SAVED_SERVICE_ANNOTATION]: saved } },
  });
}

async function deleteAll(api: ObjectApi, paths: readonly string[]): Promise<void> {
  for (let at = 0; at < paths.length; at += PARALLEL_DELETES)
    await Promise.all(paths.slice(at, at + PARALLEL_DELETES).map((path) => api.delete(path)));
}
