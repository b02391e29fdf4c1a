import { UNKNOWN_ADDRESSES } from "../../health/scopes.ts";
import type { StatusDocument } from "../../http/status/status-text.ts";
import type { TranslatedRange } from "../../model/network/translation.ts";
import { pathCausesText } from "../../problems/path-problems.ts";
import { findMember } from "../../setup/join-plan.ts";
import type { Member } from "../../setup/members.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { findReplicas } from "../common/replicas.ts";
import { oneLine, type Session } from "../common/session.ts";
import { daemonTimeMs } from "../inspect/status/status-report.ts";
import { type Direction, directionLines } from "./direction-lines.ts";

interface Cluster {
  readonly id: string;
  readonly daemon: DaemonClient;
  /** Its ClusterSetMembers after the join. */
  readonly members: readonly Member[];
}

/** One direction between the pods of two clusters. The field names are a public interface. */
export interface JoinedPath {
  readonly from: string;
  readonly to: string;
  readonly state: "working" | "notVerified" | "notChecked";
  readonly message: string;
}

type JudgedPath = JoinedPath & { readonly whyNotChecked?: string };

/** What one replica reports. Each replica checks the paths from its own node. */
export interface ReplicaView {
  readonly node: string | undefined;
  readonly peers: StatusDocument["peers"];
  /** Results from before this time of the replica's clock may be those of a former translation. */
  readonly sinceMs: number;
}

const MAX_WAIT_MS = 15_000;
/** The clock in a status has whole seconds. */
const CLOCK_STEP_MS = 1_000;
const PATH_MARKS = { working: "✓", notVerified: "!", notChecked: "-" } as const;

/** Waits briefly until the daemons' path check works in all directions, and prints the results. */
export async function reportPaths(
  session: Session,
  clusters: readonly Cluster[],
): Promise<readonly JoinedPath[]> {
  const paths = (await Promise.all(clusters.map((here) => awaitPaths(session, here, clusters)))).flat();
  session.output.progress(...directionLines(paths.map(describePath), session.output.isWide));
  return paths.map(({ from, to, state, message }) => ({ from, to, state, message }));
}

/** A path that is not verified keeps its line, which has the address that was tried. */
function describePath({ state, message, whyNotChecked }: JudgedPath): Direction {
  const line = `${PATH_MARKS[state]} ${message}`;
  if (state === "working") return { line, shared: ["✓ pods reach the pods of the other cluster", ""] };
  return {
    line,
    ...(whyNotChecked && { shared: ["- nothing checks the path between pods", `: ${whyNotChecked}`] }),
  };
}

async function awaitPaths(
  session: Session,
  here: Cluster,
  all: readonly Cluster[],
): Promise<readonly JudgedPath[]> {
  const { id: from, daemon } = here;
  const others = all.filter((each) => each !== here).map(({ id }) => id);
  const unknownPath = (to: string, error: string | undefined): JudgedPath => ({
    from,
    to,
    state: "notChecked",
    message: `the path from pods of ${from} to pods of ${to} is unknown: ${error}`,
  });
  const replicas = await findReplicas(daemon.kubectl, daemon.namespace).catch(oneLine);
  if (typeof replicas === "string") return others.map((to) => unknownPath(to, replicas));
  const running = replicas.filter(({ notReady, isTerminating }) => !notReady && !isTerminating);
  const firstMs = new Map<string | undefined, number>();
  const read = async (): Promise<readonly JudgedPath[]> => {
    const reads = (running.length > 0 ? running : [undefined]).map(async (replica): Promise<ReplicaView> => {
      const { self, peers } = await daemon.members(replica);
      return {
        node: replica?.node,
        peers,
        sinceMs: firstMs.getOrInsert(replica?.name, daemonTimeMs(self)) + CLOCK_STEP_MS,
      };
    });
    const results = await Promise.all(reads.map((each) => each.catch(oneLine)));
    const views = results.filter((each) => typeof each !== "string");
    const error = results.find((each) => typeof each === "string");
    return others.map((to) =>
      views.length > 0
        ? judgePath(from, to, views, findMember(here, to)?.spec?.translatedRanges)
        : unknownPath(to, error),
    );
  };
  return session.waitFor(
    read,
    (paths) =>
      paths.some(({ state }) => state === "notVerified") ? `the paths from pods of ${from}` : undefined,
    Math.min(session.options.waitTimeoutMs, MAX_WAIT_MS),
  );
}

export function judgePath(
  from: string,
  to: string,
  views: readonly ReplicaView[],
  translated?: readonly TranslatedRange[],
): JudgedPath {
  const results = views.map((view) => ({ node: view.node, ...judgeReplica(to, view) }));
  const { notVerified, notChecked } = Object.groupBy(results, ({ state }) => state);
  const worst = notVerified ?? notChecked ?? results;
  const { state, text } = worst[0]!;
  const nodes = [...new Set(worst.flatMap(({ node }) => node ?? []))].sort();
  const origin =
    nodes.length === 0 ? "" : ` from ${nodes.length === 1 ? "node" : "nodes"} ${nodes.join(", ")}`;
  const messages = {
    working: `pods of ${from} reach pods of ${to} (tried ${text}${origin})`,
    notVerified: `pods of ${from} did not reach pods of ${to}${origin}: ${text}. ${pathCausesText(to, translated)}`,
    notChecked: `nothing checks that pods of ${from} reach pods of ${to}: ${text}`,
  };
  return {
    from,
    to,
    state,
    message: messages[state],
    ...(state === "notChecked" && { whyNotChecked: text }),
  };
}

function judgeReplica(
  to: string,
  { peers, sinceMs }: ReplicaView,
): { readonly state: JoinedPath["state"]; readonly text: string } {
  const peer = peers.find(({ cluster }) => cluster === to);
  const { state, message = UNKNOWN_ADDRESSES } = peer?.path ?? {};
  if (state === "notChecked" && message !== UNKNOWN_ADDRESSES) return { state, text: message };
  const tried = peer?.path.tried ?? [];
  // A path keeps the state `working` for some seconds after its addresses have changed.
  const reached = tried.find(
    ({ service, error, at = "" }) => !service && !error && Date.parse(at) >= sinceMs,
  );
  // One daemon that responds is enough for that state, also if another one's node cannot be reached.
  const isDaemonMissed = tried.some(({ service, error }) => !service && error);
  if (state === "working" && reached !== undefined && !isDaemonMissed)
    return { state, text: reached.address };
  const failed = tried.find(({ error }) => error);
  if (failed === undefined) return { state: "notVerified", text: "the check has no new result yet" };
  const hint =
    reached && failed.service
      ? `. The daemon at ${reached.address} responded, so a NetworkPolicy may refuse only this check`
      : "";
  return { state: "notVerified", text: `tried ${failed.address} (${failed.error})${hint}` };
}
