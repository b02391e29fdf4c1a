/** Records what a script does to a service, as one cluster can learn of it, and which clusters its clients reach. */

/** What the script has made of a cluster. */
export interface ClusterFacts {
  readonly isConnected: boolean;
  readonly isExported: boolean;
  readonly isGranted: boolean;
  readonly isDrained?: boolean;
  readonly hasZeroWeight?: boolean;
  /** The addresses of its working pods. */
  readonly working: readonly string[];
  /** The addresses of the pods that are not ready, or fail the health check. */
  readonly broken: readonly string[];
  /** Those of them that are ready, but refuse the daemon's connections. */
  readonly refusing?: readonly string[];
  /** Changes with each edit of its term. */
  readonly term: string;
  /** Changes if the cluster is replaced, or gets other addresses, so that any of the above may seem to change. */
  readonly identity: string;
}

export interface Facts {
  readonly clusters: ReadonlyMap<string, ClusterFacts>;
  readonly isPaused?: boolean;
  /** Changes with each edit of the policy. */
  readonly policy?: string;
}

/** For each state that a script can change: the action that ends it, and the one that begins it. */
const SWITCHES = {
  isConnected: ["disconnect", "connect"],
  isExported: ["unexport", "export"],
  isGranted: ["refuse", "grant"],
  isDrained: ["undrain", "drain"],
  hasZeroWeight: ["restoreWeight", "zeroWeight"],
} as const;

export type ActionKind =
  | (typeof SWITCHES)[keyof typeof SWITCHES][number]
  | "breakPods"
  | "changePods"
  | "changePolicy"
  | "promote"
  | "replace"
  | "pause"
  | "resume"
  | "restart";

export interface Action {
  readonly kind: ActionKind;
  readonly cluster?: string;
  readonly atMs: number;
  /** When the script took the opposite action. */
  undoneMs?: number;
}

/** The clusters that the clients of a Service have reached since some time between `afterMs` and `atMs`. */
export interface Reach {
  readonly clusters: readonly string[];
  readonly afterMs: number;
  readonly atMs: number;
}

/** The actions that change which clusters the clients should use. */
const DECISIONS: readonly ActionKind[] = [
  ...SWITCHES.isExported,
  ...SWITCHES.isGranted,
  ...SWITCHES.isDrained,
  ...SWITCHES.hasZeroWeight,
  "changePolicy",
  "promote",
];

/** A daemon has seen the pods of an export after this time. */
const SEEN_MS = 3_000;

const ABSENT: ClusterFacts = {
  isConnected: true,
  isExported: false,
  isGranted: true,
  working: [],
  broken: [],
  term: "",
  identity: "",
};

export class Script {
  readonly actions: Action[] = [];
  /** By client: the name of an attached Service, or `import`. */
  readonly reaches = new Map<string, Reach[]>();
  /** When the cluster was seen without a ServiceImport, and had none since the start of its daemon. */
  readonly unimportedMs = new Set<number>();
  #facts: Facts = { clusters: new Map() };
  #observedMs = 0;

  /** The time of the last action. */
  get changedMs(): number {
    return this.actions.at(-1)?.atMs ?? 0;
  }

  /** Whether the daemon has seen the last failure of a cluster's pods, or has started just after the daemon that saw it. */
  hasSeenLoss(cluster: string): boolean {
    const loss = this.actions.findLast((each) => each.kind === "breakPods" && each.cluster === cluster);
    const hides = (action: Action): boolean =>
      action.kind === "restart"
        ? action !== this.actions.at(-1)
        : action.cluster === cluster && ["export", "grant", "replace"].includes(action.kind);
    return (
      loss !== undefined && !this.actions.some((each) => each.atMs >= loss.atMs - SEEN_MS && hides(each))
    );
  }

  /** Whether a decision has followed the last failure of a cluster's pods, so that the cluster may have been a standby then. */
  hasDecidedSinceLoss(cluster: string): boolean {
    const at = this.actions.findLastIndex((each) => each.kind === "breakPods" && each.cluster === cluster);
    return this.actions.slice(at + 1).some(({ kind }) => DECISIONS.includes(kind));
  }

  /** Derives the actions from what has changed since the last call. */
  update(facts: Facts, atMs: number): void {
    const before = this.#facts;
    this.#facts = facts;
    if (!before.isPaused !== !facts.isPaused) this.#switch(["resume", "pause"], facts.isPaused, atMs);
    if (before.policy !== facts.policy) this.actions.push({ kind: "changePolicy", atMs });
    for (const [cluster, is] of facts.clusters) {
      const was = before.clusters.get(cluster) ?? { ...ABSENT, identity: is.identity };
      for (const field of Object.keys(SWITCHES) as (keyof typeof SWITCHES)[])
        if (!was[field] !== !is[field]) this.#switch(SWITCHES[field], is[field], atMs, cluster);
      if (was.term !== is.term) this.actions.push({ kind: "promote", cluster, atMs });
      if (was.identity !== is.identity) this.actions.push({ kind: "replace", cluster, atMs });
      const kind = comparePods(was, is);
      if (kind !== undefined) this.actions.push({ kind, cluster, atMs });
    }
  }

  observe(reached: Readonly<Record<string, readonly string[]>>, atMs: number): void {
    for (const [client, all] of Object.entries(reached)) {
      const [reaches, clusters] = [this.reaches.getOrInsert(client, []), [...new Set(all)].sort()];
      if (reaches.at(-1)?.clusters.join() !== clusters.join())
        reaches.push({ clusters, afterMs: this.#observedMs, atMs });
    }
    this.#observedMs = atMs;
  }

  #switch(kinds: readonly ActionKind[], isOn: boolean | undefined, atMs: number, cluster?: string): void {
    const last = this.actions.findLast((each) => kinds.includes(each.kind) && each.cluster === cluster);
    if (last !== undefined) last.undoneMs = atMs;
    this.actions.push({ kind: kinds[isOn ? 1 : 0]!, ...(cluster && { cluster }), atMs });
  }
}

function comparePods(was: ClusterFacts, is: ClusterFacts): ActionKind | undefined {
  const hasLost = was.working.some((address) => !is.working.includes(address));
  // Pods that are deleted without contact stay in use, and fail.
  if (hasLost && (is.working.length === 0 || !is.isConnected)) return "breakPods";
  if (is.broken.some((address) => was.working.includes(address))) return "breakPods";
  if (is.refusing?.some((address) => !was.refusing?.includes(address))) return "breakPods";
  const isSame = was.working.join() === is.working.join() && was.broken.join() === is.broken.join();
  return isSame ? undefined : "changePods";
}
