import { type Effect, kindOf, type Severity } from "../../model/problems.ts";
import type { showPeers, showSelf } from "../status/status.ts";
import type { ProblemGroup } from "./problem-groups.ts";

export type Level = Severity | "ok" | "unknown";

/** The first lines of the page: what is wrong, and which clients are affected. */
export interface Headline {
  readonly level: Level;
  readonly title: string;
  readonly sentences: readonly string[];
}

interface HeadlineFacts {
  readonly self: ReturnType<typeof showSelf>;
  readonly peers: ReturnType<typeof showPeers>;
  readonly problems: readonly ProblemGroup[];
  readonly services: { readonly total: number; readonly moved: number; readonly partlyUnavailable: number };
}

const MAX_NAMED = 3;

export function writeHeadline(facts: HeadlineFacts): Headline {
  const { self, peers, problems, services } = facts;
  const worst = problems.find(({ severity }) => severity !== "info");
  const effects = [...new Set(problems.flatMap((group) => effectOf(group, self.cluster) ?? []))];
  if (services.partlyUnavailable > 0)
    effects.push(
      `Some ports or IP families of ${countOf(services.partlyUnavailable, "service")} have no endpoints.`,
    );
  const notes = listNotes(facts);
  if (worst === undefined && effects.length === 0) {
    const members = peers.filter(({ verdict }) => verdict !== "left" && verdict !== "revoked");
    const title = `Healthy: ${countOf(members.length + 1, "cluster")}, ${countOf(services.total, "service")}, none without endpoints`;
    const missing = problems
      .filter(({ code }) => code === "NamespaceMissing")
      .map((group) => `Not imported, because ${self.cluster} lacks the namespace: ${objectsOf(group)}.`);
    return { level: "ok", title, sentences: [...missing, ...notes] };
  }
  if (effects.length === 0)
    effects.push(`Every service that ${self.cluster} imports still has ready endpoints.`);
  const title = worst === undefined ? "Services are partly unavailable" : titleOf(worst, facts);
  return { level: worst?.severity ?? "warning", title, sentences: [...effects, ...notes] };
}

/** The title prefers peers that do not answer to the problems that they are likely to cause. */
function titleOf(worst: ProblemGroup, { self, problems }: HeadlineFacts): string {
  const silent = problems.find(({ code }) => code === "PeerSilent");
  if (worst.code === "NothingReady")
    return worst.count === 1
      ? `${objectsOf(worst)} has no endpoints`
      : `${countOf(worst.count, "service")} have no endpoints`;
  if (silent !== undefined && (worst.severity !== "critical" || worst.code === "NoReachableEndpoint"))
    return self.isolated && silent.count > 1
      ? `${self.cluster} is cut off from the clusterset`
      : `${objectsOf(silent)} ${silent.count === 1 ? "does" : "do"} not answer`;
  return `${worst.title}: ${objectsOf(worst)}`;
}

const EFFECTS: Readonly<Record<Effect, (cluster: string, objects: string) => string>> = {
  unreachable: (cluster, objects) => `Clients in ${cluster} cannot reach ${objects}.`,
  podsUnreachable: (cluster, objects) => `Connections from ${cluster} to pods in ${objects} fail.`,
  mayFail: (cluster, objects) => `Requests from ${cluster} to ${objects} may fail.`,
  namesMayFail: (cluster) => `DNS queries for imported services may fail in ${cluster}.`,
  outdatedHere: (cluster) => `Clients in ${cluster} keep their last endpoints, which may be outdated.`,
  outdatedElsewhere: (cluster) => `Other clusters may use outdated endpoints of ${cluster}.`,
  withdrawn: (cluster) => `Other clusters lose the services of ${cluster}.`,
  late: (cluster) => `Changes in ${cluster} may take effect late.`,
};

function effectOf(group: ProblemGroup, cluster: string): string | undefined {
  const { effect } = kindOf(group.code);
  return effect && EFFECTS[effect](cluster, objectsOf(group));
}

/** Describes unusual states that the title does not name. */
function listNotes({ self, peers, problems, services }: HeadlineFacts): readonly string[] {
  const describe = (members: readonly { readonly cluster: string }[], state: string) =>
    members.length === 0
      ? []
      : [`${listOf(members.map(({ cluster }) => cluster))} ${members.length === 1 ? "is" : "are"} ${state}.`];
  const restricted = (kind: string) =>
    [self, ...peers].filter(({ restriction }) => restriction?.kind === kind);
  const inState = (state: string) => peers.filter(({ verdict }) => verdict === state);
  return [
    ...(services.moved > 0
      ? [`Traffic of ${countOf(services.moved, "service")} has moved to other clusters.`]
      : []),
    ...(problems[0]?.severity === "critical" || self.isolated
      ? describe(inState("unreachable"), "unreachable")
      : []),
    ...describe(restricted("draining"), "draining"),
    ...describe(restricted("maintenance"), "in maintenance"),
    ...describe(inState("relayed"), "connected only through other clusters"),
    ...describe(inState("restarting"), "restarting"),
    ...describe(inState("unknown"), "not connected yet"),
  ];
}

function objectsOf({ examples, count }: ProblemGroup): string {
  return listOf(
    examples.map(({ object }) => object),
    count,
  );
}

function listOf(names: readonly string[], count = names.length): string {
  const items =
    count > MAX_NAMED
      ? [...names.slice(0, MAX_NAMED), `${(count - MAX_NAMED).toLocaleString("en")} more`]
      : names;
  return new Intl.ListFormat("en-GB").format(items);
}

function countOf(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
