import type { ProbeRules, RecoveryDelay } from "../../model/failover.ts";
import { FlapDamping, recoveryEndMs } from "../../resolve/selection/flap-damping.ts";
import type { Location } from "./recently-failed-nodes.ts";

/** Maximum number of extra probes per round, for endpoints that failed before or whose node failed recently. */
export const MAX_EXTRA = 16;

export interface ProbedEndpoint extends Location {
  /** The address of the endpoint; with the port, if several endpoints share the address. */
  readonly key: string;
  readonly address: string;
  readonly port: number;
}

/** Counters of an endpoint that failed a probe while another endpoint succeeded. */
interface Failing {
  /** Successive failures and successes. */
  failures: number;
  successes: number;
  isUnresponsive: boolean;
}

export interface ScheduleRules {
  readonly probe: Pick<ProbeRules, "sampleCount" | "failures" | "successes">;
  readonly recoveryDelay: RecoveryDelay;
}

/**
 * Selects which endpoints of one Service in one cluster to probe next, and determines which of them are unresponsive. Each
 * round probes the next few endpoints, and a reference endpoint that succeeded before. If all probes of a round fail, the
 * failure counts for the whole cluster, and not for the single endpoints.
 */
export class ProbeSchedule {
  #endpoints: readonly ProbedEndpoint[] = [];
  #nodes: ReadonlySet<string | undefined> = new Set();
  #position: number;
  #referenceKey: string | undefined;
  #hadSuccess = false;
  readonly #failing = new Map<string, Failing>();
  readonly #flaps = new FlapDamping();
  #unresponsive: ReadonlySet<string> = new Set();

  /** @param position random index to begin with, so that clusters which probe the same endpoints begin with different ones */
  constructor(position: number) {
    this.#position = position;
  }

  /** Keys of the endpoints that fail while others succeed. */
  get unresponsive(): ReadonlySet<string> {
    return this.#unresponsive;
  }

  /** Whether an endpoint has failed its last probe, but too few in a row to count as unresponsive. */
  get hasUnconfirmedFailure(): boolean {
    return this.#failing.values().some(({ failures, isUnresponsive }) => failures > 0 && !isUnresponsive);
  }

  hasEndpointOn(node: string): boolean {
    return this.#nodes.has(node);
  }

  failuresOf(key: string): number {
    return this.#failing.get(key)?.failures ?? 0;
  }

  update(endpoints: readonly ProbedEndpoint[], nowMs: number): void {
    this.#endpoints = spreadOverZones(endpoints);
    this.#nodes = new Set(endpoints.map(({ node }) => node));
    this.#flaps.sweep(nowMs);
    if (this.#failing.size === 0) return;
    const keys = new Set(endpoints.map(({ key }) => key));
    for (const key of this.#failing.keys()) if (!keys.has(key)) this.#failing.delete(key);
    this.#updateUnresponsive();
  }

  /**
   * Selects the endpoints to probe in the next round. Endpoints that failed before, or for which `isSuspect` returns true, are
   * probed sooner.
   */
  next(sampleCount: number, isSuspect: (endpoint: ProbedEndpoint) => boolean): readonly ProbedEndpoint[] {
    const first = this.#position % Math.max(1, this.#endpoints.length);
    const rotated = [...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)];
    this.#position = first + sampleCount;
    const sample = rotated.slice(0, sampleCount);
    const rest = rotated.slice(sampleCount);
    const reference = rest.filter(({ key }) => key === this.#referenceKey);
    // If all probes of the last round failed, probe no extra endpoints: a dead cluster must not cost more than a healthy one.
    const extra = this.#hadSuccess
      ? rest.filter(
          (each) => each.key !== this.#referenceKey && (this.#failing.has(each.key) || isSuspect(each)),
        )
      : [];
    return [...sample, ...reference, ...extra.slice(0, MAX_EXTRA)];
  }

  /**
   * @param results whether each probe succeeded, by key; undefined: the probe could not be sent
   * @returns whether {@link unresponsive} changed
   */
  recordRound(
    results: ReadonlyMap<string, boolean | undefined>,
    rules: ScheduleRules,
    nowMs: number,
  ): boolean {
    const succeeded = [...results].flatMap(([key, result]) => (result === true ? [key] : []));
    this.#hadSuccess = succeeded.length > 0;
    if (!this.#hadSuccess) return false;
    for (const key of succeeded) this.#recordSuccess(key, rules, nowMs);
    for (const [key, result] of results) if (result === false) this.#recordFailure(key, rules, nowMs);
    this.#referenceKey = succeeded.find((key) => !this.#failing.has(key)) ?? succeeded[0];
    return this.#updateUnresponsive();
  }

  #recordSuccess(key: string, { probe, recoveryDelay }: ScheduleRules, nowMs: number): void {
    const failing = this.#failing.get(key);
    if (failing === undefined) return;
    failing.failures = 0;
    failing.successes += 1;
    if (failing.isUnresponsive) {
      if (failing.successes < probe.successes) return;
      this.#flaps.recordRecovery(key, nowMs);
      const flaps = this.#flaps.flapsOf(key, nowMs);
      if (flaps !== undefined && recoveryEndMs(flaps, recoveryDelay) > nowMs) return;
    }
    this.#failing.delete(key);
  }

  #recordFailure(key: string, { probe }: ScheduleRules, nowMs: number): void {
    const failing = this.#failing.getOrInsert(key, { failures: 0, successes: 0, isUnresponsive: false });
    failing.failures += 1;
    failing.successes = 0;
    if (failing.failures < probe.failures) return;
    failing.isUnresponsive = true;
    this.#flaps.recordFailure(key, nowMs);
  }

  #updateUnresponsive(): boolean {
    const keys = [...this.#failing].flatMap(([key, { isUnresponsive }]) => (isUnresponsive ? [key] : []));
    if (keys.length === this.#unresponsive.size && keys.every((key) => this.#unresponsive.has(key)))
      return false;
    this.#unresponsive = new Set(keys);
    return true;
  }
}

/** Orders endpoints so that successive ones are in different zones and on different nodes, as far as possible. */
function spreadOverZones(endpoints: readonly ProbedEndpoint[]): readonly ProbedEndpoint[] {
  const zones = [...Map.groupBy(endpoints, ({ zone }) => zone).values()];
  return interleave(zones.map((zone) => interleave([...Map.groupBy(zone, ({ node }) => node).values()])));
}

/** Returns the first item of each group, then the second item of each group, and so on. */
function interleave<T>(groups: readonly (readonly T[])[]): readonly T[] {
  const ranked = groups.flatMap((group) => group.map((item, rank) => ({ item, rank })));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
