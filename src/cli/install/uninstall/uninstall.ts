import { setTimeout as sleep } from "node:timers/promises";
import { findNamespace } from "../../../kubernetes/client/kubeconfig.ts";
import {
  CLUSTERSET_MEMBERS,
  FAILOVER_POLICIES,
  resourceName,
} from "../../../kubernetes/objects/resources.ts";
import { DaemonError, messageOf } from "../../../model/errors.ts";
import {
  MANAGED_BY,
  MANAGED_BY_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
} from "../../../model/well-known-labels.ts";
import { WITNESS_NAME } from "../../../model/witness.ts";
import { ignoreNotFound, isForbidden } from "../../../setup/api-error.ts";
import { readRemovalSteps } from "../../../setup/cluster-dns/removal-steps.ts";
import { removeForwarding } from "../../../setup/cluster-dns/remove-forwarding.ts";
import { NAMESPACE } from "../../../setup/deploy-files.ts";
import type { Kind } from "../../../setup/kinds.ts";
import { findOwnMember, type Member } from "../../../setup/members.ts";
import type { ObjectRef } from "../../../setup/object-api.ts";
import { ObjectApi } from "../../../setup/object-api.ts";
import type { Deployment } from "../../../setup/object-types.ts";
import { connectInPod } from "../../../setup/pod-client.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { Values } from "../../arguments.ts";
import { type Command, defineCommand } from "../../common/command.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import { readBinding } from "../../common/daemon-namespace.ts";
import type { Health } from "../../common/health.ts";
import type { Printer } from "../../common/printer.ts";
import { oneLine, type Session } from "../../common/session.ts";
import { nextLines, noEffectLine } from "../../common/text.ts";
import { parseSeconds } from "../../options.ts";
import { isInteractive } from "../../output.ts";
import { warningLines } from "../configure-dns.ts";
import { refuseOtherNamespace, SAVED_SERVICE_ANNOTATION } from "../installation.ts";
import {
  attachedLossLines,
  confirmLoss,
  forecastLoss,
  importLossLines,
  listImports,
} from "../loss-forecast.ts";
import { removePolicy } from "../objects/admission-policy.ts";
import { toSavedService } from "../objects/gossip-service.ts";
import { findAgentToDelete } from "../objects/node-agent.ts";
import { savePullSecrets } from "../objects/pull-secret.ts";
import { deleteWitnesses } from "../objects/witnesses.ts";
import { refuseOwned } from "../refuse-owned.ts";
import { leaveCommand, rejoinCommand } from "../rejoin.ts";
import { markAsUninstalled } from "./final-status.ts";
import { lostNameLines } from "./lost-names.ts";
import { findRunningDaemon } from "./running-daemon.ts";

const HELP = `Removes Causeway from a cluster. Traffic moves away from its exports, and the other clusters withdraw them. Then the block in
CoreDNS, the daemon, the node agent, the witnesses and all imported services are deleted. The keys, settings and ClusterSetMembers
stay, so that a later install joins again. The command first predicts which services would lose their endpoints.

Usage: causeway uninstall [OPTION …]

  --yes           do not ask; required without a terminal
  --drain TIME    time in which traffic moves away (default 60s)
  --crds          also delete the CRDs of causeway.dev, with all ClusterSetMembers and FailoverPolicies
  --hook          run in a pod before Helm deletes a release, and leave the release's other objects to Helm
  --force         proceed although another tool, such as Helm or Karmada, manages Causeway
  --dry-run       print the steps, and change nothing`;
const OPTIONS = {
  drain: { type: "string" },
  crds: { type: "boolean", default: false },
  hook: { type: "boolean", default: false },
  yes: { type: "boolean", default: false },
  force: { type: "boolean", default: false },
  "dry-run": { type: "boolean", default: false },
} as const;
/** Time for the other clusters to receive the record that this cluster has left. */
const ANNOUNCE_MS = 2_000;
const PARALLEL_DELETES = 8;
const DELETES_PER_NOTICE = 125 * PARALLEL_DELETES;
/** Kinds and selectors of the objects that the daemon creates. If they stayed, traffic would still go to other clusters. */
const IMPORTED = [
  ["Service", `${MANAGED_BY_LABEL}=${MANAGED_BY}`],
  ["EndpointSlice", `${SLICE_MANAGED_BY_LABEL}=${SLICE_MANAGED_BY}`],
  ["ServiceImport", `${MANAGED_BY_LABEL}=${MANAGED_BY}`],
] as const;
const ACCOUNTS = ["causeway", "causeway-certificate"];
const CLUSTER_ROLES = [...ACCOUNTS, "causeway-properties", "causeway-istio"];
const INSTALLED: readonly (readonly [Kind, readonly string[]])[] = [
  ["Deployment", ["causeway-certificate"]],
  ["PodDisruptionBudget", ["causeway"]],
  ["Service", ["causeway-gossip", "causeway-dns", "causeway-replicas"]],
  ["ServiceAccount", ACCOUNTS],
  ["RoleBinding", [...ACCOUNTS, "causeway-nonroot-v2"]],
  ["Role", ACCOUNTS],
  ["ClusterRoleBinding", CLUSTER_ROLES],
  ["ClusterRole", [...CLUSTER_ROLES, "causeway-view"]],
];
const OWN_CRDS = [CLUSTERSET_MEMBERS, FAILOVER_POLICIES].map(
  (kind): ObjectRef => ({ kind: "CustomResourceDefinition", name: resourceName(kind) }),
);

interface UninstallOptions {
  readonly drainSeconds: number;
  readonly namespace: string;
  readonly isHook: boolean;
  readonly withCrds: boolean;
  readonly agent: ObjectRef | undefined;
  readonly hasWitnesses: boolean;
}

type Step = readonly [description: string, perform: () => Promise<unknown>];

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "60s",
  unused: [{ names: ["force", "status-port"], when: "with --hook", applies: ({ hook }) => hook }],
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  const { output, options } = session;
  const { hook: isHook, "dry-run": dryRun } = values;
  const drainSeconds = parseSeconds("--drain", values.drain ?? "60s");
  const context = isHook ? undefined : await session.context();
  if (isHook && options.contexts.length > 1)
    output.error(`! With --hook, this command uses only the first context, ${options.contexts[0]}`);
  if (!values.yes && !dryRun && !isInteractive())
    throw usageError(
      `This removes Causeway and all imported services from ${context ?? "this cluster"}. Repeat the command with --yes`,
    );
  const daemon = isHook ? undefined : await session.daemon();
  await using api =
    daemon?.kubectl.api ??
    new ObjectApi(await connectInPod(options.contexts[0], options.kubeconfig), {
      onSkipped: (notice) => output.error(oneLine(notice)),
    });
  const namespace = daemon?.namespace ?? options.namespace ?? findNamespace() ?? NAMESPACE;
  const own = await readOwnMember(api);
  const deployment = await api.get("Deployment", "causeway", namespace);
  if (!isHook) {
    const binding = await readBinding(api);
    refuseOwned(output, deployment ?? binding, "removalStep", values);
    refuseOtherNamespace(binding, namespace);
  }
  const cluster = own?.metadata.name;
  if (daemon && !deployment) await refuseRunningDaemon(session, daemon, { cluster, drainSeconds, dryRun });
  if (values.drain !== undefined && !(own && deployment))
    output.error(
      noEffectLine(
        "drain",
        `without ${deployment ? "this cluster's ClusterSetMember" : "Deployment causeway"}`,
      ),
    );
  const steps = planSteps(
    session,
    api,
    { own, deployment },
    {
      drainSeconds,
      namespace,
      isHook,
      withCrds: values.crds,
      agent: isHook ? undefined : await findAgent(output, api),
      hasWitnesses: !isHook && (await api.get("Service", WITNESS_NAME, namespace)) !== undefined,
    },
  );
  const imports = await listImports(api);
  const forecast = await forecastLoss(session, daemon, imports, cluster === undefined ? [] : [cluster]);
  output.progress(...importLossLines(imports, output.isWide), ...(await attachedLossLines(api)));
  if (cluster !== undefined) output.progress(...(await lostNameLines(api, cluster)));
  // Skip the DNS cleanup instructions when running as a Helm hook: the Job may not be allowed to read the DNS configuration, and Helm
  // does not show the Job's log.
  const dnsSteps = isHook ? [] : await readRemovalSteps(api, namespace);
  if (!dryRun) await confirmLoss(session, `Remove Causeway from ${context ?? "this cluster"}?`, values.yes);
  for (const [at, [description, perform]] of steps.entries()) {
    try {
      session.signal.throwIfAborted();
      output.progress(`${at + 1}. ${description}`);
      if (!dryRun) await perform();
    } catch (error) {
      // Nothing is lost yet in the first step, so it is undone. A leave that was set before the command stays.
      const isUndone =
        at === 0 &&
        own !== undefined &&
        deployment !== undefined &&
        (await setLeave(api, own, own.spec?.leave ?? null).then(
          () => true,
          () => false,
        ));
      if (isUndone)
        output.error("The step was undone: the cluster's membership is as it was before this command.");
      else if (context !== undefined) output.error(...unfinishedLines(session, context, cluster, deployment));
      throw error;
    }
  }
  await output.result(
    "uninstall",
    { context, namespace, cluster, dryRun, forecast, steps: steps.map(([text]) => text) },
    () => (dryRun ? [] : ["✓ Causeway is removed"]),
  );
  output.progress(...warningLines(dnsSteps));
  if (context !== undefined && !dryRun)
    output.progress(
      ...nextLines(
        "if the cluster will not join again, delete its keys, and its member in each other cluster, unless one of them has the same id",
        session.suggestKubectl(context, "delete", "namespace", namespace),
        session.suggestKubectl("OTHER", "delete", "clustersetmembers.causeway.dev", cluster ?? "CLUSTER_ID"),
      ),
    );
  return "ok";
}

/** Throws if a daemon runs although its Deployment is missing. A dry run only prints a warning. */
async function refuseRunningDaemon(
  session: Session,
  daemon: DaemonClient,
  {
    cluster,
    drainSeconds,
    dryRun,
  }: { readonly cluster: string | undefined; readonly drainSeconds: number; readonly dryRun: boolean },
): Promise<void> {
  const evidence = await findRunningDaemon(session, daemon);
  if (evidence === undefined) return;
  const problem = `This command cannot stop the daemon: namespace ${daemon.namespace} has no Deployment causeway, but ${evidence}`;
  if (dryRun)
    return session.output.error(`! ${problem}. Without --dry-run, the command would change nothing`);
  throw usageError(
    problem,
    "Nothing was changed, because the daemon would create the imports again. Stop it with the tool that started it, and repeat this command.",
    ...(cluster === undefined
      ? []
      : [
          "To withdraw this cluster's exports, run this before you stop it, and wait until its ClusterSetMember shows left:",
          `  ${leaveCommand(session, daemon.context, cluster, { drainSeconds })}`,
        ]),
  );
}

function unfinishedLines(
  session: Session,
  context: string,
  cluster: string | undefined,
  deployment: Deployment | undefined,
): readonly string[] {
  const image = deployment?.spec.template.spec.containers[0]?.image;
  return [
    "Causeway is partly removed. To finish, repeat the command. To keep Causeway instead:",
    ...(cluster === undefined ? [] : [`  ${rejoinCommand(session, context, cluster)}`]),
    `  ${session.suggest(context, "install", ...(image === undefined ? [] : ["--image", image]))}`,
  ];
}

/** An installation without the agent needs no right to its namespace, so a refusal is only reported. */
function findAgent(output: Printer, api: ObjectApi): Promise<ObjectRef | undefined> {
  return findAgentToDelete(api).catch((error: unknown) => {
    if (!isForbidden(error)) throw error;
    output.progress(`! The node agent stays, if there is one: ${messageOf(error)}`);
    return undefined;
  });
}

async function readOwnMember(api: ObjectApi): Promise<Member | undefined> {
  return findOwnMember(await api.listIfServed("ClusterSetMember"));
}

function setLeave(api: ObjectApi, { metadata }: Member, leave: object | null): Promise<void> {
  return api.patch("ClusterSetMember", metadata, { spec: { leave } }).catch(ignoreNotFound);
}

/**
 * The order matters. The daemon must run until the cluster has left the clusterset. It must stop before the imports are deleted,
 * or it would create them again.
 */
function planSteps(
  session: Session,
  api: ObjectApi,
  { own, deployment }: { readonly own: Member | undefined; readonly deployment: Deployment | undefined },
  options: UninstallOptions,
): readonly Step[] {
  const { isHook, drainSeconds, namespace, agent } = options;
  const steps: Step[] = [];
  if (own && deployment)
    steps.push([
      `Leave the clusterset, with ${drainSeconds} s for traffic to move away from "${own.metadata.name}"`,
      () => leave(session, api, own, drainSeconds),
    ]);
  steps.push(["Remove Causeway's block from CoreDNS", () => restoreDns(session.output, api, namespace)]);
  if (deployment)
    steps.push([
      "Stop the daemon",
      async () => {
        if (!isHook)
          await savePullSecrets(api, namespace, deployment).catch((error: unknown) =>
            session.output.progress(`! A later install will not know the pull secret: ${messageOf(error)}`),
          );
        await stopDaemon(session, api, namespace);
      },
    ]);
  steps.push([
    "Delete the imported Services, EndpointSlices and ServiceImports",
    () => deleteImports(session, api),
  ]);
  if (agent) steps.push(["Delete the node agent", () => api.delete(agent.kind, agent)]);
  if (options.hasWitnesses) steps.push(["Delete the witnesses", () => deleteWitnesses(api, namespace)]);
  if (own)
    steps.push([
      "Reset spec.leave for a later installation, and record the removal in the members and policies",
      async () => {
        await setLeave(api, own, null);
        if (!options.withCrds) await recordRemoval(session, api);
      },
    ]);
  if (!isHook)
    steps.push([
      "Delete the certificate controller, and Causeway's Services and permissions",
      async () => {
        await saveGossipService(api, namespace);
        await deleteAll(
          session,
          api,
          INSTALLED.flatMap(([kind, names]) => names.map((name) => ({ kind, name, namespace }))),
        );
        await removePolicy(api, session.output);
      },
    ]);
  if (options.withCrds)
    steps.push(["Delete the CRDs of causeway.dev", () => deleteAll(session, api, OWN_CRDS)]);
  return steps;
}

async function leave(session: Session, api: ObjectApi, own: Member, drainSeconds: number): Promise<void> {
  await setLeave(api, own, { drainSeconds });
  const hasLeft = async () => (await readOwnMember(api))?.status?.verdict === "left";
  const timeoutMs = drainSeconds * 1_000 + session.options.waitTimeoutMs;
  if (
    await session.waitFor(
      hasLeft,
      (isDone) => (isDone ? undefined : "traffic to move away; Ctrl-C undoes this step"),
      timeoutMs,
    )
  )
    await sleep(ANNOUNCE_MS, undefined, { signal: session.signal });
  else
    session.output.progress(
      "! The daemon did not confirm it. The other clusters keep this cluster's exports until you delete its ClusterSetMember there",
    );
}

/** An outdated status moves no traffic, so a failure is only reported. */
async function recordRemoval({ output, signal }: Session, api: ObjectApi): Promise<void> {
  await markAsUninstalled(api, signal).catch((error: unknown) => {
    if (!(error instanceof DaemonError)) throw error;
    output.progress(`! ClusterSetMembers and FailoverPolicies may keep their last status: ${error.message}`);
  });
}

async function restoreDns(output: Printer, api: ObjectApi, namespace: string): Promise<void> {
  for (const warning of await removeForwarding(api, namespace)) output.progress(`! ${warning}`);
}

async function stopDaemon(session: Session, api: ObjectApi, namespace: string): Promise<void> {
  await api.delete("Deployment", { name: "causeway", namespace }, "Foreground");
  if (
    await session.waitFor(
      () => api.get("Deployment", "causeway", namespace),
      (deployment) => deployment && "the daemon's pods to end",
    )
  )
    throw new DaemonError(
      "API_UNAVAILABLE",
      `The daemon's pods have not ended within ${session.options.waitTimeoutMs / 1_000} s: repeat the command when they have`,
    );
}

async function deleteImports(session: Session, api: ObjectApi): Promise<void> {
  for (const [kind, labelSelector] of IMPORTED) {
    const objects = await api.listIfServed(kind, { labelSelector }, ({ metadata: { name, namespace } }) => ({
      kind,
      name,
      namespace,
    }));
    await deleteAll(session, api, objects);
  }
}

/** Saves the Service's settings for the next `install`, which would otherwise create a load balancer with the defaults. */
async function saveGossipService(api: ObjectApi, namespace: string): Promise<void> {
  const service = await api.get("Service", "causeway-gossip", namespace);
  if (service === undefined) return;
  const metadata = { annotations: { [SAVED_SERVICE_ANNOTATION]: toSavedService(service) } };
  await api.patch("ConfigMap", { name: "causeway", namespace }, { metadata }).catch(ignoreNotFound);
}

async function deleteAll(session: Session, api: ObjectApi, objects: readonly ObjectRef[]): Promise<void> {
  for (let at = 0; at < objects.length; at += PARALLEL_DELETES) {
    session.signal.throwIfAborted();
    if (at > 0 && at % DELETES_PER_NOTICE === 0) session.output.error(`Deleted ${at} of ${objects.length}`);
    await Promise.all(objects.slice(at, at + PARALLEL_DELETES).map((each) => api.delete(each.kind, each)));
  }
}
