import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { ClusterId } from "../../../../src/model/names.ts";
import type { Loss } from "../../../../src/resolve/report/losses.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { CART, EAST } from "../../../resolve/builders.ts";
import { between, pick } from "../../world/random.ts";
import {
  type Cluster,
  MAX_HOLD_SECONDS,
  type Pod,
  RETURN_SECONDS,
  type Setup,
  type State,
  withNewPods,
} from "./history.ts";

/** A restart is compared this much later. */
const RESTART_SECONDS = 65;
/** The leader stores its history every five seconds. */
const GAPS = [7, 7, 7, 20, 70, 140];

/** What a user could have predicted before a step. */
export type Prediction =
  | { readonly kind: "whatif"; readonly loss: Loss }
  | { readonly kind: "promote"; readonly to: ClusterId | undefined }
  | { readonly kind: "pause" };

interface Change {
  readonly name: string;
  readonly state: State;
  readonly prediction?: Prediction;
  /** The only cluster whose working pods fail or are deleted. */
  readonly loses?: ClusterId;
  /** Whether these pods fall silent while their daemon is silent too. */
  readonly isSilence?: boolean;
  /** The daemon is replaced here, in the run that has restarts. */
  readonly replaces?: "restart" | "leader";
}

export interface Step extends Change {
  /** Seconds since the start of the history. */
  readonly at: number;
  readonly until: number;
}

/** After this time without a change, all holds and returns have ended. Attached Services also return without a policy. */
export function calmSecondsOf({ rules }: Setup): number {
  return (rules ? MAX_HOLD_SECONDS + RETURN_SECONDS : DEFAULT_RULES.returnMs / 1_000) + 10;
}

export function randomSteps(random: Random, setup: Setup, start: State, count: number): readonly Step[] {
  const steps: Step[] = [];
  const changes = new Changes(random, start);
  while (steps.length < count) {
    const change = changes.next();
    if (change === undefined) continue;
    const at = changes.now;
    const isAwaited = change.prediction !== undefined && random() < 0.7;
    changes.now += change.replaces ? RESTART_SECONDS : isAwaited ? calmSecondsOf(setup) : pick(random, GAPS);
    changes.state = change.state;
    steps.push({ ...change, at, until: changes.now });
  }
  return steps;
}

function works({ state, isNodeDown, finding }: Pod): boolean {
  return state === "ready" && !isNodeDown && finding === undefined;
}

function isConnected({ silentSince }: Cluster): boolean {
  return silentSince === undefined;
}

/** Each method returns a possible change, or undefined if the state allows none of its kind. */
class Changes {
  now = 0;
  state: State;
  readonly #random: Random;
  readonly #start: State;
  #hostCount = 20;

  constructor(random: Random, start: State) {
    this.#random = random;
    this.#start = start;
    this.state = start;
  }

  next(): Change | undefined {
    const random = this.#random;
    const cluster = pick(random, this.state.clusters);
    const ofPods = [
      () => this.#losePods(cluster),
      () => this.#losePods(cluster),
      () => this.#startPods(cluster),
      () => this.#repairPods(cluster),
      () => this.#repairPods(cluster),
      () => this.#evictPods(cluster),
      () => this.#loseNodes(cluster),
    ];
    const ofCluster = isConnected(cluster)
      ? [...(cluster.isExporter ? ofPods : []), () => this.#silence(cluster), () => this.#breakPath(cluster)]
      : [
          () => this.#reconnect(cluster),
          () => this.#reconnect(cluster),
          () => this.#fallSilent(cluster),
          () => this.#fallSilent(cluster),
        ];
    const ofAll = [
      () => this.#drain(cluster),
      () => this.#lose(cluster),
      () => this.#isolate(),
      () => this.#pause(),
      () => this.#promote(cluster),
      () => ({
        name: "the daemon is replaced",
        state: this.state,
        replaces: pick(random, ["restart", "leader"] as const),
      }),
    ];
    return pick<() => Change | undefined>(random, random() < 0.62 ? ofCluster : ofAll)();
  }

  #with(...changed: readonly Cluster[]): State {
    const clusters = this.state.clusters.map((each) => changed.find(({ id }) => id === each.id) ?? each);
    return { ...this.state, clusters };
  }

  /** Changes one, some or all of the wanted pods. */
  #changePods(
    cluster: Cluster,
    isWanted: (pod: Pod) => boolean,
    change: (pod: Pod) => Pod | undefined,
  ): State | undefined {
    const wanted = cluster.pods.filter(isWanted);
    if (wanted.length === 0) return undefined;
    const chosen = wanted.slice(
      0,
      pick(this.#random, [1, between(this.#random, 1, wanted.length), wanted.length]),
    );
    return this.#with({
      ...cluster,
      pods: cluster.pods.flatMap((pod) => (chosen.includes(pod) ? (change(pod) ?? []) : pod)),
    });
  }

  #losePods(cluster: Cluster): Change | undefined {
    const cause = pick(this.#random, ["refuses", "noRoute", "silent"] as const);
    const ways: Readonly<Record<string, (pod: Pod) => Pod | undefined>> = {
      fail: (pod) => ({ ...pod, state: "unready" }),
      "are deleted": () => undefined,
      terminate: (pod) => ({ ...pod, state: "terminating" }),
      "lose their nodes": (pod) => ({ ...pod, isNodeDown: true }),
      ...(cluster.id !== EAST &&
        !cluster.isFar && { "fail the check": (pod) => ({ ...pod, finding: { cause } }) }),
    };
    const way = pick(this.#random, Object.keys(ways));
    const state = this.#changePods(cluster, works, ways[way]!);
    return state && { name: `pods of ${cluster.id} ${way}`, state, loses: cluster.id };
  }

  #startPods(cluster: Cluster): Change | undefined {
    const [count, podState] = [
      between(this.#random, 1, 5),
      pick(this.#random, ["ready", "unready"] as const),
    ];
    if (cluster.pods.length > 12) return undefined;
    this.#hostCount += count;
    return {
      name: `${cluster.id} gets pods`,
      state: this.#with(withNewPods(cluster, count, podState, this.#hostCount - count)),
    };
  }

  #repairPods(cluster: Cluster): Change | undefined {
    const isBroken = (pod: Pod) => pod.state !== "terminating" && !works(pod);
    const state = this.#changePods(cluster, isBroken, ({ address, zone }) => ({
      address,
      zone,
      state: "ready",
    }));
    return state ? { name: `pods of ${cluster.id} work`, state } : this.#startPods(cluster);
  }

  #evictPods(cluster: Cluster): Change | undefined {
    const state = this.#changePods(
      cluster,
      ({ state }) => state !== "ready",
      () => undefined,
    );
    return state && { name: `unready pods of ${cluster.id} are deleted`, state };
  }

  /** The nodes of one of its zones are deleted with their pods, or come back. */
  #loseNodes(cluster: Cluster): Change | undefined {
    const [kept, lost] = this.#random() < 0.5 ? cluster.zones : cluster.zones.toReversed();
    if (lost === undefined) return undefined;
    const state = this.#with({
      ...cluster,
      zones: [kept!],
      pods: cluster.pods.filter(({ zone }) => zone === kept),
    });
    const hasOnlyWorking = cluster.pods.every((pod) => pod.zone === kept || works(pod));
    return {
      name: `${cluster.id} loses its nodes in ${lost}`,
      state,
      ...(hasOnlyWorking && { loses: cluster.id }),
    };
  }

  #silenced(cluster: Cluster, arePodsAlive: boolean): Cluster {
    const path = cluster.path === "unresponsive" ? cluster.path : arePodsAlive ? "responsive" : undefined;
    return { ...cluster, silentSince: cluster.silentSince ?? this.now, path };
  }

  #silence(cluster: Cluster): Change | undefined {
    if (cluster.id === EAST) return undefined;
    return {
      name: `the daemon of ${cluster.id} is silent`,
      state: this.#with(this.#silenced(cluster, true)),
    };
  }

  #isolate(): Change {
    const arePodsAlive = this.#random() < 0.7;
    const others = this.state.clusters.slice(1).filter(isConnected);
    return {
      name: "all gossip is lost",
      state: this.#with(...others.map((each) => this.#silenced(each, arePodsAlive))),
    };
  }

  #reconnect(cluster: Cluster): Change {
    const pods = cluster.pods.map((pod) => ({ ...pod, finding: undefined }));
    return {
      name: `${cluster.id} is connected`,
      state: this.#with({ ...cluster, silentSince: undefined, path: undefined, pods }),
    };
  }

  /** The pods were replaced, and other pods may have got their addresses. */
  #fallSilent(cluster: Cluster): Change | undefined {
    if (cluster.path !== "responsive" || cluster.isFar) return undefined;
    const finding = {
      cause: "noRoute",
      isSinceOutage: true,
      ...(this.#random() < 0.3 && { isRecovering: true as const }),
    } as const;
    const state = this.#changePods(cluster, works, (pod) => ({ ...pod, finding }));
    return state && { name: `pods of ${cluster.id} fall silent`, state, loses: cluster.id, isSilence: true };
  }

  #breakPath(cluster: Cluster): Change | undefined {
    if (cluster.id === EAST || (cluster.path === undefined && this.#random() < 0.5)) return undefined;
    const path = cluster.path === undefined ? "unresponsive" : undefined;
    return {
      name: `the path to ${cluster.id} ${path ? "breaks" : "works"}`,
      state: this.#with({ ...cluster, path }),
    };
  }

  #drain(chosen: Cluster): Change | undefined {
    const cluster = this.state.clusters.find(({ drain }) => drain) ?? chosen;
    const scope = cluster.drain ?? pick(this.#random, ["cluster", "export"] as const);
    if (scope === "export" && !(cluster.isExporter && isConnected(cluster))) return undefined;
    const change = cluster.drain ? "undrain" : "drain";
    const loss: Loss = {
      kind: "cluster",
      name: cluster.id,
      change,
      ...(scope === "export" && { service: CART }),
    };
    const state = this.#with({ ...cluster, drain: cluster.drain ? undefined : scope });
    return { name: `${change} of the ${scope} ${cluster.id}`, state, prediction: { kind: "whatif", loss } };
  }

  /** A cluster, region or zone fails. The daemon of east survives, so that its result can be read. */
  #lose(chosen: Cluster): Change | undefined {
    const zone = pick(this.#random, chosen.zones);
    const loss = pick<Loss>(this.#random, [
      { kind: "cluster", name: chosen.id },
      { kind: "cluster", name: chosen.id },
      { kind: "region", name: chosen.region },
      { kind: "zone", name: zone },
    ]);
    const hit = this.state.clusters.filter(({ id, region, zones }) =>
      ({ cluster: [id as string], region: [region], zone: zones })[loss.kind].includes(loss.name),
    );
    const isLost = (pod: Pod) => loss.kind !== "zone" || pod.zone === zone;
    const isWhole = ({ id, zones }: Cluster) => id !== EAST && (loss.kind !== "zone" || zones.length === 1);
    // A silent daemon cannot report its pods.
    if (hit.some((each) => !isWhole(each) && !isConnected(each))) return undefined;
    const changed = hit.map((each) =>
      isWhole(each)
        ? this.#silenced(each, false)
        : { ...each, pods: each.pods.map((pod): Pod => (isLost(pod) ? { ...pod, state: "unready" } : pod)) },
    );
    // A cluster counts a zone for a day after its last node, so the forecast expects its daemon to survive.
    const hadMoreZones = ({ id }: Cluster) => this.#start.clusters.find((each) => each.id === id)!.zones[1];
    const isPredictable = loss.kind !== "zone" || !hit.filter(isWhole).some(hadMoreZones);
    return {
      name: `the ${loss.kind} ${loss.name} fails`,
      state: this.#with(...changed),
      ...(isPredictable && { prediction: { kind: "whatif", loss } }),
    };
  }

  #pause(): Change {
    const isPaused = !this.state.isPaused;
    return {
      name: isPaused ? "pause" : "resume",
      state: { ...this.state, isPaused },
      prediction: { kind: "pause" },
    };
  }

  #promote(cluster: Cluster): Change | undefined {
    const { primary } = this.state;
    const isCleared = primary?.isCleared === false && this.#random() < 0.8;
    if (!cluster.isExporter || !isConnected(cluster) || (!isCleared && this.#random() < 0.6))
      return undefined;
    const state = {
      ...this.state,
      primary: { cluster: cluster.id, term: (primary?.term ?? 0) + 1, isCleared },
    };
    const to = isCleared ? undefined : cluster.id;
    return { name: `the primary is ${to ?? "cleared"}`, state, prediction: { kind: "promote", to } };
  }
}
