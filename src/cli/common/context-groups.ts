/** Finds the contexts that lead to the same cluster. OpenShift creates one for each project and user, and Rancher one for each route. */

import { Readable } from "node:stream";
import { messageOf } from "../../model/errors.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import { MEMBERS } from "../../setup/members.ts";
import { fields, items, textOrNone } from "../../text/json.ts";
import { hasLoginFailed, isForbidden, type Kubectl, mayCreate, readApi } from "../kubectl.ts";
import { BINDING_PATH } from "./daemon-namespace.ts";
import { groupOverlapping } from "./group-overlapping.ts";
import { DAEMON_SELECTOR } from "./replicas.ts";

/** The contexts of one cluster. */
export interface ContextGroup {
  /** The context that the command uses. */
  readonly context: string;
  readonly others: readonly string[];
  /** Why the API server has not answered, if it has not. */
  readonly failure?: Error | undefined;
}

export interface GroupOptions {
  /** The daemon's namespace, if the user has named it. */
  readonly namespace: string | undefined;
  /** The namespace of the services that the command is about, if the user has named it. */
  readonly serviceNamespace?: string | undefined;
  /** The contexts that only a pattern or `--all-contexts` has selected. */
  readonly matched?: readonly string[] | undefined;
}

interface Candidate {
  readonly kubectl: Kubectl;
  /** The UIDs of the objects that it could read. */
  readonly uids: ReadonlySet<string>;
  /** The error of its first request. */
  readonly error?: Error | undefined;
}

type Permission = readonly [kind: string, namespace: string | undefined];

/** Limits processes and memory: each cluster needs a kubectl process, and its status can have tens of megabytes. */
const MAX_CONCURRENT_CLUSTERS = 8;
const SYSTEM_NAMESPACE_PATH = "/api/v1/namespaces/kube-system";

/** Works on a few contexts at a time. @returns the results in the order of the contexts */
export async function mapClusters<C, T>(
  contexts: readonly C[],
  work: (context: C) => Promise<T>,
): Promise<readonly T[]> {
  return (await Readable.from(contexts).map(work, { concurrency: MAX_CONCURRENT_CLUSTERS }).toArray()) as T[];
}

/**
 * Two contexts are in one group if they read an object with the same UID. The cluster id would hide two clusters that have the
 * same one by mistake. The server's URL is no proof either: a cluster can have several, and a gateway can serve many clusters at one.
 */
export async function groupContexts(
  kubectls: readonly Kubectl[],
  options: GroupOptions,
): Promise<readonly ContextGroup[]> {
  if (kubectls.length < 2) return kubectls.map(({ context }) => ({ context, others: [] }));
  const groups = groupOverlapping(await identify(kubectls, options), ({ uids }) => uids);
  return mapClusters(await attachRefused(groups, options), async (group) => {
    const { kubectl, error } = await chooseCandidate(group, options);
    return {
      context: kubectl.context,
      others: group.flatMap((each) => (each.kubectl === kubectl ? [] : each.kubectl.context)),
      failure: messageOf(error).includes("Error from server") ? undefined : error,
    };
  });
}

/** Reads namespace kube-system. If a context may not, all contexts also read what operators and the owners of a service may read. */
async function identify(
  kubectls: readonly Kubectl[],
  { namespace = NAMESPACE, serviceNamespace }: GroupOptions,
): Promise<readonly Candidate[]> {
  const candidates = await mapClusters(kubectls, (kubectl) => readUids(kubectl, SYSTEM_NAMESPACE_PATH));
  const restricted = candidates.find(({ error }) => isForbidden(error));
  if (restricted === undefined) return candidates;
  const paths = [
    BINDING_PATH,
    `/api/v1/namespaces/${namespace}/pods?labelSelector=${DAEMON_SELECTOR}`,
    "/apis/causeway.dev/v1alpha1/clustersetmembers?limit=1",
    `/api/v1/namespaces/${serviceNamespace ?? (await restricted.kubectl.defaultNamespace())}`,
  ];
  return mapClusters(candidates, async (candidate) => {
    if (candidate.error !== undefined && !isForbidden(candidate.error)) return candidate;
    const more = await Promise.all(paths.map((path) => readUids(candidate.kubectl, path)));
    return { ...candidate, uids: new Set([candidate, ...more].flatMap(({ uids }) => [...uids])) };
  });
}

/** @param path of an object or a list */
async function readUids(kubectl: Kubectl, path: string): Promise<Candidate> {
  try {
    const found = fields(await readApi(kubectl, path));
    const uids = [found, ...items(found.items)].flatMap(
      (each) => textOrNone(fields(fields(each).metadata).uid) ?? [],
    );
    return { kubectl, uids: new Set(uids) };
  } catch (error) {
    return { kubectl, uids: new Set(), error: error as Error };
  }
}

/**
 * Adds each context that can read nothing, as after its login has expired, to the only cluster that answers at its server's URL.
 * That is a guess, so a context that the user has named stays separate, and reports its error.
 */
async function attachRefused(
  groups: readonly (readonly Candidate[])[],
  { matched = [] }: GroupOptions,
): Promise<readonly (readonly Candidate[])[]> {
  const refused = groups
    .flat()
    .filter(({ kubectl, uids }) => uids.size === 0 && matched.includes(kubectl.context))
    .filter(({ error }) => isForbidden(error) || hasLoginFailed(error));
  const homes = new Map<Candidate, readonly Candidate[]>();
  const servers = new Map(
    await mapClusters(groups.flat(), async (each) => [each, await each.kubectl.server()] as const),
  );
  for (const candidate of refused) {
    const [home, ...others] = groups.filter((group) =>
      group.some((each) => each.uids.size > 0 && servers.get(each) === servers.get(candidate)),
    );
    if (home !== undefined && others.length === 0) homes.set(candidate, home);
  }
  return groups
    .filter((group) => !group.some((each) => homes.has(each)))
    .map((group) => [...group, ...refused.filter((each) => homes.get(each) === group)]);
}

/** Chooses the context with the most of the permissions that commands need. A context that the user has named has precedence. */
async function chooseCandidate(
  group: readonly Candidate[],
  { namespace = NAMESPACE, serviceNamespace, matched = [] }: GroupOptions,
): Promise<Candidate> {
  const working = group.filter(({ uids }) => uids.size > 0);
  const named = working.filter(({ kubectl }) => !matched.includes(kubectl.context));
  const choices = named.length > 0 ? named : working;
  if (choices.length < 2) return choices[0] ?? group[0]!;
  const needed: readonly Permission[] = [
    ["pods/portforward", namespace],
    [MEMBERS, undefined],
    ["serviceexports.multicluster.x-k8s.io", serviceNamespace],
  ];
  let best = { candidate: choices[0]!, count: -1 };
  for (const candidate of choices) {
    const count = await countPermissions(candidate.kubectl, needed).catch(() => 0);
    if (count === needed.length) return candidate;
    if (count > best.count) best = { candidate, count };
  }
  return best.candidate;
}

async function countPermissions(kubectl: Kubectl, permissions: readonly Permission[]): Promise<number> {
  let count = 0;
  for (const [kind, namespace] of permissions) if (await mayCreate(kubectl, kind, namespace)) count += 1;
  return count;
}
