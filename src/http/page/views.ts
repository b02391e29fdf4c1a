import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../model/errors.ts";
import { combineLoads } from "../../resolve/forecast/combine-loads.ts";
import type { Forecast } from "../../resolve/forecast/forecast.ts";
import { concludeFor } from "./conclusion.ts";
import type { Headline } from "./headline.ts";
import type { Overview } from "./overview.ts";

/** The daemon of one kubeconfig context. */
export interface Upstream {
  readonly context: string;
  /** Options that direct a command to this daemon, quoted for a shell. */
  readonly flags: string;
  /** The same for several contexts. */
  flagsFor?(contexts: readonly string[]): string;
  /** Rejects if the daemon does not answer. */
  get(path: string, accept: string): Promise<{ readonly status: number; readonly body: string }>;
}

/** The clusterset as the daemon of one context sees it. */
export interface View extends Pick<Upstream, "context" | "flags">, Pick<Headline, "level" | "title"> {
  /** Absent while the daemon does not answer. */
  readonly cluster?: string;
  /** Only while the daemon does not answer: the cluster that it named last. */
  readonly lastCluster?: string | undefined;
  readonly missingNamespaces?: Overview["missingNamespaces"];
  readonly peers: readonly Pick<Overview["peers"][number], "cluster" | "verdict" | "rttMs" | "path">[];
  /** Like `flags`, for this cluster and all its peers whose daemons answer. */
  readonly memberFlags?: string | undefined;
  /** Why this cluster does not reach some peers, as all views together show it. */
  readonly conclusion?: string | undefined;
}

/** Four refreshes of the page. The browser has the same limit. */
const MAX_AGE_MS = 8_000;

/**
 * Collects the views of all contexts in one response. With a request per context, hanging daemons would block the browser's few
 * connections.
 */
export class Views {
  readonly #views: Map<Upstream, View>;
  readonly #requests = new Map<Upstream, Promise<void>>();
  /** When each daemon answered last. Only the wall clock counts the time in which a laptop sleeps. */
  readonly #answeredMs = new Map<Upstream, number>();
  readonly #maxWaitMs: number;

  constructor(upstreams: readonly Upstream[], maxWaitMs = 1_000) {
    this.#maxWaitMs = maxWaitMs;
    this.#views = new Map(upstreams.map((upstream) => [upstream, withoutAnswer(upstream, "Connecting")]));
  }

  /** Returns the view of each daemon. A slow daemon keeps its view for a few refreshes, and gets no new request while one is pending. */
  async list(): Promise<readonly View[]> {
    const requests = [...this.#views.keys()].map((upstream) =>
      this.#requests.getOrInsertComputed(upstream, () => this.#refresh(upstream)),
    );
    await Promise.race([Promise.all(requests), sleep(this.#maxWaitMs)]);
    const views = Array.from(this.#views, ([upstream, view]) => this.#unlessOld(upstream, view));
    const [upstream] = this.#views.keys();
    return views.map((view) => ({
      ...view,
      conclusion: concludeFor(view, views),
      memberFlags: view.cluster && upstream?.flagsFor?.(listMemberContexts(view, views)),
    }));
  }

  /** Requests the forecast of one daemon. Its loads also count the clients of the other members that answer. */
  async forecast(upstream: Upstream, query: string): ReturnType<Upstream["get"]> {
    const peers = this.#views.get(upstream)!.peers.map(({ cluster }): string => cluster);
    const members = [...this.#views].filter(([, { cluster = "" }]) => peers.includes(cluster));
    const others = [...new Map(members.map(([each, { cluster }]) => [cluster, each])).values()];
    if (others.length === 0) return upstream.get(`/whatif${query}`, "application/json");
    const request = (each: Upstream) => each.get(`/whatif${query}&usage=true`, "application/json");
    const [own, settled] = await Promise.all([request(upstream), Promise.allSettled(others.map(request))]);
    if (own.status !== 200) return own;
    const answers = settled.flatMap((each) =>
      each.status === "fulfilled" && each.value.status === 200 ? each.value : [],
    );
    const forecasts = [own, ...answers].map(({ body }) => JSON.parse(body) as Forecast);
    const combined = { ...combineLoads(forecasts)(forecasts[0]!), clientClusters: forecasts.length };
    return { status: 200, body: JSON.stringify(combined) };
  }

  async #refresh(upstream: Upstream): Promise<void> {
    try {
      this.#views.set(upstream, await requestView(upstream));
      this.#answeredMs.set(upstream, Date.now());
    } catch (error) {
      this.#views.set(upstream, withoutAnswer(this.#views.get(upstream)!, messageOf(error)));
    }
    this.#requests.delete(upstream);
  }

  #unlessOld(upstream: Upstream, view: View): View {
    const ageMs = Date.now() - (this.#answeredMs.get(upstream) ?? 0);
    if (view.cluster === undefined || ageMs <= MAX_AGE_MS) return view;
    return withoutAnswer(view, `The last answer is ${Math.round(ageMs / 1_000)} s old`);
  }
}

function listMemberContexts(own: View, views: readonly View[]): readonly string[] {
  const peers = new Set<string | undefined>(
    own.peers.flatMap(({ cluster, verdict }) => (verdict === "left" || verdict === "revoked" ? [] : cluster)),
  );
  return views.flatMap((view) => (view === own || peers.has(view.cluster) ? view.context : []));
}

/** @returns the overview in JSON */
export async function requestOverview(upstream: Upstream, query: string): Promise<string> {
  const { status, body } = await upstream.get(`/page/overview${query}`, "application/json");
  if (status === 200) return body;
  throw new Error(
    status === 404
      ? "This version of the daemon has no status page: upgrade it"
      : `HTTP ${status}: ${body.slice(0, 200)}`,
  );
}

async function requestView(upstream: Upstream): Promise<View> {
  const { headline, self, peers, missingNamespaces } = JSON.parse(
    await requestOverview(upstream, "?limit=0"),
  ) as Overview;
  return {
    context: upstream.context,
    flags: upstream.flags,
    level: headline.level,
    title: headline.title,
    cluster: self.cluster,
    missingNamespaces,
    peers: peers.map(({ cluster, verdict, rttMs, path }) => ({ cluster, verdict, rttMs, path })),
  };
}

function withoutAnswer(
  {
    context,
    flags,
    cluster,
    lastCluster = cluster,
  }: Pick<View, "context" | "flags" | "cluster" | "lastCluster">,
  title: string,
): View {
  return { context, flags, lastCluster, level: "unknown", title, peers: [] };
}
