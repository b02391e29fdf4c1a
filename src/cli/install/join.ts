import { isDeepStrictEqual, parseArgs } from "node:util";
import { Kubectl, NAMESPACE } from "../kubectl.ts";
import { parseList, parseSeconds, usageError } from "../options.ts";
import { print, printNext, printObjects } from "../output.ts";
import { poll } from "../poll.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import { clustersetUri, parseSettings } from "./installation.ts";
import { checkClusters, findMember, type JoiningCluster, planMembers } from "./join-plan.ts";
import { MEMBERS, type Member, readIdentity } from "./members.ts";
import type { ConfigMap } from "./object-types.ts";

export const HELP = `Makes clusters accept each other: each gets a ClusterSetMember with the addresses and CA certificates of the others.
Repeat it with all contexts to add a cluster.

Usage: causeway join --contexts EAST,WEST[,…] [OPTION …]

  --namespaces LIST  namespaces into which the others may export, such as shop,team-*. Without it, the grants stay as they are:
                     by default every namespace except kube-*, openshift* and Causeway's own
  --replace          accept a cluster whose CA has no key in common with the one that was accepted before
  --timeout TIME     how long to wait for the connections (default 60s)
  --dry-run          print the objects for each cluster, and change nothing
`;
/** A member in one of these states is connected, directly or through other clusters. */
const CONNECTED: ReadonlySet<string> = new Set(["connected", "relayed"]);
const NAMESPACE_PATTERN = /^(?=.{1,63}$)([a-z0-9]([-a-z0-9]*[a-z0-9])?|([a-z0-9][-a-z0-9]*)?\*)$/;

interface Cluster extends JoiningCluster {
  readonly kubectl: Kubectl;
  readonly hasConfiguredGrants: boolean;
}

export async function run(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      contexts: { type: "string" },
      namespaces: { type: "string" },
      replace: { type: "boolean" },
      timeout: { type: "string", default: "60s" },
      "dry-run": { type: "boolean" },
    },
  });
  const contexts = parseList(values.contexts);
  if (contexts.length < 2) throw usageError("--contexts must name at least two contexts, such as east,west");
  const timeoutSeconds = parseSeconds("--timeout", values.timeout);
  const namespaces = values.namespaces === undefined ? undefined : parseNamespaces(values.namespaces);
  const clusters = await Promise.all(contexts.map((context) => readCluster(context, timeoutSeconds)));
  checkClusters(clusters);
  const options = { namespaces, isReplaceAllowed: values.replace === true, nowMs: Date.now() };
  const plans = new Map(clusters.map((here) => [here, planMembers(here, clusters, options)]));
  if (values["dry-run"]) {
    for (const [{ context }, members] of plans) {
      print(`# The following objects are for context ${JSON.stringify(context)}.`);
      printObjects(members);
    }
    return 0;
  }
  for (const { identity } of clusters)
    print([identity.cluster, ...fingerprints(identity.trustBundle), ...identity.addresses].join("  "));
  for (const [here, members] of plans) await writeMembers(here, members);
  const isConnected = await waitUntilConnected(clusters, timeoutSeconds);
  if (isConnected)
    printNext("try a service across the clusters", ["verify", "--contexts", contexts.join(",")]);
  else printNext("find the cause", ["check", "--contexts", contexts.join(",")]);
  return isConnected ? 0 : 1;
}

function parseNamespaces(text: string): readonly string[] {
  const namespaces = parseList(text);
  if (namespaces.length > 0 && namespaces.every((each) => NAMESPACE_PATTERN.test(each))) return namespaces;
  throw usageError(
    `--namespaces must be names or prefixes, such as shop,team-*: got ${JSON.stringify(text)}`,
  );
}

async function readCluster(context: string, timeoutSeconds: number): Promise<Cluster> {
  const kubectl = await Kubectl.open(context);
  const [{ members, ...identity }, configMap] = await Promise.all([
    readIdentity(kubectl, timeoutSeconds),
    kubectl.get<ConfigMap>("configmap", "causeway", NAMESPACE),
  ]);
  const settings = configMap && parseSettings(configMap);
  return {
    context,
    kubectl,
    identity,
    members,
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
    if (name !== here.identity.cluster) print(describeMember(here, member));
  }
}

function describeMember(
  { identity: { cluster }, hasConfiguredGrants }: Cluster,
  { metadata: { name }, spec }: Member,
): string {
  if (spec?.revoked)
    return `! ${cluster} has revoked ${name}: remove spec.revoked from the ClusterSetMember to accept it`;
  const accepts = `✓ ${cluster} accepts ${name}, for`;
  const namespaces = spec?.grants?.namespaces;
  if (namespaces !== undefined) return `${accepts} these namespaces: ${namespaces.join(", ") || "none"}`;
  if (hasConfiguredGrants) return `${accepts} the namespaces that its configuration grants`;
  return `${accepts} all namespaces except kube-*, openshift* and ${NAMESPACE}`;
}

async function waitUntilConnected(clusters: readonly Cluster[], timeoutSeconds: number): Promise<boolean> {
  const startedMs = performance.now();
  const problems = await poll(
    async () => (await Promise.all(clusters.map((here) => findMissingConnections(here, clusters)))).flat(),
    (lines) => lines.length === 0,
    timeoutSeconds,
  );
  for (const problem of problems) print(`✗ ${problem}`);
  if (problems.length === 0)
    print(`✓ connected after ${Math.round((performance.now() - startedMs) / 1_000)} s`);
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
