import { hasPolicy } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { ServiceExportState } from "../../model/record.ts";
import type { Recovery, StoredFailure } from "../../model/recovery.ts";
import { isDrained } from "../../model/restriction.ts";
import type { FailoverInput } from "../../resolve/resolve.ts";
import { SizeHistory } from "../../resolve/return/size-history.ts";
import type { ClusterTracker } from "../../resolve/selection/cluster-tracker.ts";
import { FLAP_WINDOW_MS, flapKeyOf, recoveryEndMs } from "../../resolve/selection/flap-damping.ts";
import { PodFailures } from "../../resolve/selection/pod-failures.ts";
import { ReplacedPorts } from "../../resolve/table/replaced-ports.ts";
import { Rollouts } from "../../resolve/table/rollouts.ts";
import { Table } from "../../resolve/table/table.ts";
import type { Clock } from "../../runtime/clock.ts";
import { SteadyClock } from "../../runtime/steady-clock.ts";
import { HeldClusters } from "./held-clusters.ts";

/** A hold that ends within this time would be over before it is stored and read again. */
const SHORT_HOLD_MS = 10_000;

/**
 * All that the resolver remembers: its last results, and the failures, sizes and rollouts that it has seen. Unlike the other inputs
 * of a plan, no cluster can report these again.
 */
export class ResolverMemory {
  /** The last result of each service. */
  table = Table.empty;
  readonly sizes = new SizeHistory();
  readonly #podFailures = new PodFailures();
  readonly #held = new HeldClusters();
  readonly #rollouts = new Rollouts();
  readonly #replacedPorts = new ReplacedPorts();
  readonly #clusters: ClusterTracker;
  readonly #clock: Clock;
  readonly #steadyClock: SteadyClock;

  constructor(clusters: ClusterTracker, clock: Clock) {
    this.#clusters = clusters;
    this.#clock = clock;
    this.#steadyClock = new SteadyClock(clock);
  }

  /**
   * The inputs of a service that depend on the past. This changes nothing.
   * @param unobserved exports to treat as if {@link observe} had been called with them
   */
  inputOf(
    service: ServiceName,
    self: ClusterId,
    isPaused: boolean,
    unobserved?: readonly ServiceExportState[],
  ): Pick<FailoverInput, "flapsOf" | "isHeld" | "sizes" | "outsideSizes" | "haveOwnPodsFailed"> {
    const [last, nowMs, time] = [this.table.get(service), this.#clock.wall(), this.#steadyClock.read()];
    const podFailures = unobserved
      ? this.#podFailures.preview(service, last, unobserved, nowMs)
      : this.#podFailures;
    return {
      flapsOf: (cluster, sinceMs, isOutside) => {
        const isSilent = this.#clusters.factsOf(cluster).verdict === "unreachable";
        const ofPods = podFailures.flapsOf(service, cluster, nowMs, sinceMs, { isPaused, isSilent });
        const outages = isPaused ? undefined : this.#clusters.flapsOf(cluster, nowMs, sinceMs, isOutside);
        const silences = this.#clusters.silencesOf(cluster, nowMs, sinceMs);
        // During a pause no check keeps traffic in a silent cluster, so each silence is an outage.
        const isInPause =
          isPaused && (silences?.lastFailureMs ?? 0) >= (this.#clusters.pausedSinceMs ?? nowMs);
        const all = ofPods.concat(
          outages ?? [],
          silences && (isInPause || isAwayFrom(last, cluster, isPaused)) ? silences : [],
        );
        return all.map((each) =>
          !each.isOfPods && this.#clusters.totalOutages.includes(cluster, each.lastFailureMs, nowMs)
            ? { ...each, isOfTotalOutage: true }
            : each,
        );
      },
      isHeld: (cluster, isOutside) => this.#held.has(service, cluster, isOutside),
      sizes: this.sizes.inputOf(service, "import", last, time),
      outsideSizes: this.sizes.inputOf(service, "outside", last, time),
      haveOwnPodsFailed: podFailures.isFailing(service, self, isPaused),
    };
  }

  /** Records the pods that have failed or recovered since the last result. Must be called before the service is resolved. */
  observe(
    service: ServiceName,
    states: readonly ServiceExportState[],
    haveProbesFailed: (cluster: ClusterId) => boolean,
  ): void {
    this.#podFailures.update(service, this.table.get(service), states, this.#clock.wall(), haveProbesFailed);
  }

  /** See {@link PodFailures.settle}. */
  settle(resolved: ImportedService, states: readonly ServiceExportState[]): void {
    this.#podFailures.settle(resolved, states);
  }

  /**
   * Must be called with each result, before it enters the table.
   * @returns the result as it belongs into the table, and when it changes by itself (monotonic, ms)
   */
  record(
    service: ServiceName,
    resolved: ImportedService | undefined,
  ): {
    readonly imported: ImportedService | undefined;
    readonly nextChangeMs: number | undefined;
    /** Recording has changed an input of the result. */
    readonly isOutdated?: boolean;
  } {
    const nowMs = this.#clock.now();
    this.sizes.recordImport(service, resolved);
    const isOutdated = this.#held.record(service, resolved, this.#clock.wall());
    const rolloutEndMs = this.#rollouts.update(service, this.table.get(service), resolved, nowMs);
    const replacedPorts = this.#replacedPorts.update(service, this.table.get(service), resolved);
    if (resolved === undefined) return { imported: undefined, nextChangeMs: undefined };
    const times = rolloutEndMs === undefined ? [] : [rolloutEndMs];
    for (const { eligibility, size } of [...resolved.clusters, ...(resolved.outsideClusters ?? [])]) {
      if (size?.nextChangeMs !== undefined) times.push(size.nextChangeMs);
      if (eligibility?.kind === "recovering") times.push(nowMs + eligibility.untilMs - this.#clock.wall());
    }
    const imported = replacedPorts.length === 0 ? resolved : { ...resolved, replacedPorts };
    return {
      imported: rolloutEndMs === undefined ? imported : { ...imported, isRollingOut: true },
      nextChangeMs: times.length === 0 ? undefined : Math.min(...times),
      isOutdated,
    };
  }

  /** Lists what another process needs to continue. */
  list(): Recovery {
    const nowMs = this.#clock.wall();
    const ofClusters = this.#clusters.flaps.list();
    const ofPods = this.#podFailures.list().filter((each) => {
      const delay = this.table.get(each.service!)?.failover?.rules.recoveryDelay;
      return delay && (each.isFailing || nowMs < recoveryEndMs(each, delay) + FLAP_WINDOW_MS);
    });
    const held = this.#held.list().filter(({ service }) => this.table.get(service!) !== undefined);
    const silences = ofClusters.filter(({ cause, isFailing }) => cause === "silence" && !isFailing);
    return {
      failures: [...ofClusters, ...held, ...listHeldFor(silences, this.table, nowMs), ...ofPods],
      sizes: this.sizes.list(this.table, this.#steadyClock.read()),
    };
  }

  /** The ended failures that this process has found over its own network: those of clusters, and those of probes. */
  listNetworkFailures(): readonly StoredFailure[] {
    const ofProbes = this.#podFailures.list().filter(({ cause }) => cause === "probes");
    return [...this.#clusters.flaps.list(), ...ofProbes].filter(({ isFailing }) => !isFailing);
  }

  /** Forgets an item of {@link listNetworkFailures}. */
  forget(failure: StoredFailure): void {
    if (failure.service) this.#podFailures.forgetProbes(failure.service, failure.cluster);
    else this.#clusters.flaps.forget(flapKeyOf(failure));
  }

  /** Adds what another process has stored for a cluster. What this one has observed itself stays. @returns the new failures */
  adopt(cluster: ClusterId, { failures, sizes }: Recovery): readonly StoredFailure[] {
    this.sizes.adopt(cluster, sizes);
    const adopted = failures.filter((each) =>
      each.service
        ? this.#held.adopt(each.service, each) || this.#podFailures.adopt(each.service, each)
        : this.#clusters.flaps.adopt(each),
    );
    this.#clusters.totalOutages.restore(cluster);
    return adopted;
  }
}

/**
 * Whether a service has left a cluster because that was unreachable, or still waits for its hold.
 *
 * A cluster has only one eligibility, so a drain can hide a hold. Say that `west` has been unreachable, and waits for its hold in
 * `east`. An operator pauses the checks in `east`, and drains `west`, which is now `draining` and no longer `recovering`. The pause
 * ignores recorded outages, so only the silence can continue the hold when the drain ends. During a pause, a drained cluster
 * therefore counts as left. The same applies in maintenance, and while another cluster is the primary.
 */
function isAwayFrom(imported: ImportedService | undefined, cluster: ClusterId, isPaused: boolean): boolean {
  const eligibility = imported?.clusters.find((each) => each.cluster === cluster)?.eligibility;
  const kind = eligibility?.kind;
  if (isDrained(eligibility) || kind === "notPrimary") return isPaused;
  return kind === "unreachable" || kind === "expired" || kind === "recovering";
}

/**
 * Lists a silence once for each service that it holds. Say that the daemon of `west` was silent: `cart` left `west`, and `orders`
 * stayed because its pods responded. Only `cart` has a hold. A restarted daemon in `east` could not tell that from the silence alone.
 */
function listHeldFor(
  silences: readonly StoredFailure[],
  table: Table,
  nowMs: number,
): readonly StoredFailure[] {
  const held: StoredFailure[] = [];
  for (const { service, clusters, failover } of silences.length > 0 ? table.values() : []) {
    if (!hasPolicy(failover)) continue;
    for (const { cluster, eligibility } of clusters) {
      if (eligibility?.kind !== "recovering") continue;
      const silence = silences.find((each) => each.cluster === cluster);
      if (silence && recoveryEndMs(silence, failover.rules.recoveryDelay) > nowMs + SHORT_HOLD_MS)
        held.push({ ...silence, service });
    }
  }
  return held;
}
