import { isDeepStrictEqual } from "node:util";
import type { Values } from "../arguments.ts";
import type { Kubectl } from "../kubectl.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import type { DaemonClient } from "../operate/daemon-client.ts";
import type { Health } from "../operate/health.ts";
import type { Session } from "../operate/session.ts";
import { nextLines } from "../operate/text.ts";
import { usageError } from "../options.ts";
import { print } from "../output.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import { clustersetUri, parseSettings } from "./installation.ts";
import { checkClusters, findMember, type JoiningCluster, planMembers } from "./join-plan.ts";
import { MEMBERS, type Member, readIdentity } from "./members.ts";
import type { ConfigMap } from "./object-types.ts";
import { overlapWarnings, type PodNetwork, readPodNetwork } from "./pod-range-overlap.ts";

const HELP = `Makes clusters accept each other: each gets a ClusterSetMember with the addresses and CA certificates of the others.
Repeat it with all contexts to add a cluster.

Usage: causeway join --contexts EAST,WEST[,…] [OPTION …]

  --namespaces LIST  namespaces into which the others may export, such as shop,team-*. Without it, the grants stay as they are:
                     by default every namespace except kube-*, openshift* and Causeway's own
  --replace          accept a cluster whose CA has no key in common with the one that was accepted before
  --dry-run          print the objects for each cluster, and change nothing`;
const OPTIONS = {
  namespaces: { type: "list", completion: "namespaces" },
  replace: { type: "boolean", default: false },
  "dry-run": { type: "boolean" },
} as const;
/** A member in one of these states is connected, directly or through other clusters. */
const CONNECTED: ReadonlySet<string> = new Set(["connected", "relayed"]);
const NAMESPACE_PATTERN = /^(?=.{1,63}$)([a-z0-9]([-a-z0-9]*[a-z0-9])?|([a-z0-9][-a-z0-9]*)?\*)$/;

interface Cluster extends JoiningCluster, PodNetwork {
  readonly kubectl: Kubectl;
  readonly namespace: string;
  readonly hasConfiguredGrants: boolean;
}

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "60s",
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  const { output } = session;
  if (session.options.contexts.length < 2)
    throw usageError("--contexts must name at least two contexts, such as east,west");
  const namespaces = values.namespaces && checkNamespaces(values.namespaces);
  const contexts = await session.contexts();
  const clusters = await Promise.all((await session.daemons()).map((daemon) => readCluster(session, daemon)));
  checkClusters(clusters);
  const options = { namespaces, isReplaceAllowed: values.replace, nowMs: Date.now() };
  const plans = new Map(clusters.map((here) => [here, planMembers(here, clusters, options)]));
  const warnings = overlapWarnings(clusters);
  if (values["dry-run"]) {
    output.error(...warnings.map((warning) => `! ${warning}`));
    await printPlans(session, plans);
    return "ok";
  }
  for (const { identity } of clusters)
    output.progress(
      [identity.cluster, ...fingerprints(identity.trustBundle), ...identity.addresses].join("  "),
    );
  for (const [here, members] of plans) {
    await writeMembers(here, members);
    const others = members.filter(({ metadata }) => metadata.name !== here.identity.cluster);
    output.progress(...others.map((member) => describeMember(here, member)));
  }
  const connected = await waitUntilConnected(session, clusters);
  output.progress(...warnings.map((warning) => `! ${warning}`));
  const identities = clusters.map(({ context, identity }) => ({ context, ...identity }));
  await output.result("join", { connected, clusters: identities, warnings }, () =>
    connected
      ? nextLines("try a service across the clusters", session.suggest(contexts, "verify"))
      : nextLines("find the cause", session.suggest(contexts, "check")),
  );
  return connected ? "ok" : "critical";
}

function checkNamespaces(namespaces: readonly string[]): readonly string[] {
  if (namespaces.length > 0 && namespaces.every((each) => NAMESPACE_PATTERN.test(each))) return namespaces;
  throw usageError(
    `--namespaces must be names or prefixes, such as shop,team-*: got ${JSON.stringify(namespaces.join(","))}`,
  );
}

async function printPlans(
  { output }: Session,
  plans: ReadonlyMap<Cluster, readonly Member[]>,
): Promise<void> {
  if (output.isJson)
    return output.result(
      "join",
      { dryRun: true, clusters: [...plans].map(([{ context }, members]) => ({ context, members })) },
      () => [],
    );
  for (const [{ context }, members] of plans) {
    print(`# The following objects are for context ${JSON.stringify(context)}.`);
    await output.objects(members);
  }
}

async function readCluster(
  session: Session,
  { context, kubectl, namespace }: DaemonClient,
): Promise<Cluster> {
  const configMap = await kubectl.get<ConfigMap>("configmap", "causeway", namespace);
  // With `--namespace` in the place of `--namespaces`, the command must not grant all namespaces.
  if (configMap === undefined && session.options.namespace !== undefined)
    throw usageError(
      `Context "${context}" has no daemon in namespace ${namespace}. To limit the exports, use --namespaces`,
    );
  const { members, ...identity } = await readIdentity(session, context);
  const settings = configMap && parseSettings(configMap);
  return {
    context,
    kubectl,
    namespace,
    identity,
    members,
    ...(await readPodNetwork(kubectl, namespace, settings)),
    clusterset: settings && clustersetUri(settings),
    hasConfiguredGrants: settings?.has("grants") === true,
  };
}

/** Existing members get a merge patch: server-side apply would not remove entries that another tool added to `spec.grants`. */
async function writeMembers(here: Cluster, members: readonly Member[]): Promise<void> {
  for (const member of members) {
    const { name } = member.metadata;
    const before = findMember(here, name);
    const present = new Map(Object.entries(before?.spec ?? {}));
    const changed = Object.entries(member.spec ?? {}).filter(
      ([field, value]) => !isDeepStrictEqual(value, present.get(field)),
    );
    if (before === undefined) await here.kubectl.apply([member]);
    else if (changed.length > 0)
      await here.kubectl.merge(MEMBERS, name, { spec: Object.fromEntries(changed) });
  }
}

function describeMember(
  { identity: { cluster }, namespace, hasConfiguredGrants }: Cluster,
  { metadata: { name }, spec }: Member,
): string {
  if (spec?.revoked)
    return `! ${cluster} has revoked ${name}: remove spec.revoked from the ClusterSetMember to accept it`;
  const accepts = `✓ ${cluster} accepts ${name}, for`;
  const namespaces = spec?.grants?.namespaces;
  if (namespaces !== undefined) return `${accepts} these namespaces: ${namespaces.join(", ") || "none"}`;
  if (hasConfiguredGrants) return `${accepts} the namespaces that its configuration grants`;
  return `${accepts} all namespaces except kube-*, openshift* and ${namespace}`;
}

async function waitUntilConnected(session: Session, clusters: readonly Cluster[]): Promise<boolean> {
  const startedMs = performance.now();
  const problems = await session.waitFor(
    async () => (await Promise.all(clusters.map((here) => findMissingConnections(here, clusters)))).flat(),
    ([first]) => first && `the connections: ${first}`,
  );
  session.output.progress(...problems.map((problem) => `✗ ${problem}`));
  if (problems.length === 0)
    session.output.progress(`✓ connected after ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  return problems.length === 0;
}

async function findMissingConnections(
  here: Cluster,
  clusters: readonly Cluster[],
): Promise<readonly string[]> {
  const members = await here.kubectl.list<Member>(MEMBERS);
  return clusters.flatMap(({ identity: { cluster } }) => {
    const status = findMember({ members }, cluster)?.status;
    if (cluster === here.identity.cluster || CONNECTED.has(status?.verdict ?? "")) return [];
    const reason = status?.lastRefusal?.message ?? status?.cause ?? "no connection yet";
    return `${here.identity.cluster} is not connected to ${cluster}: ${reason}`;
  });
}
