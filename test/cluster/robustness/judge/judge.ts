import type { ServicePlan } from "../services.ts";
import { ReplacedEndpoints } from "./replaced-endpoints.ts";
import type { Answer, View } from "./views.ts";

/** Time within which a wrong result must be corrected after the healing, or reported during a fault. */
export const DEADLINE_MS = 120_000;
/** A warning ends with its cause. The correction can take this much longer, because of a hold of up to 30 s. */
const CATCH_UP_MS = 40_000;

export type Rule =
  "lost" | "returned" | "stale" | "unreported" | "exit" | "full lists" | "open files" | "writes at rest";

export interface Violation {
  readonly rule: Rule;
  readonly message: string;
}

/** Where clients find a service: in the objects of a cluster, or in the answers of one of its replicas. */
export interface Source {
  readonly cluster: string;
  readonly replica?: string;
}

/** A fault in progress. Disposal is its healing. */
export interface ActiveFault extends Disposable {
  /**
   * Declares that a working replica and API server remain, so that the deadline runs while no other fault is active.
   * @param replica the replica that the fault keeps from being right
   */
  mustBeSurvived(replica?: string): void;
  /** Declares that etcd is restored, which brings deleted pods back. */
  restoresEtcd(): void;
}

interface FaultState {
  isSurvivable: boolean;
  isRestore?: boolean;
  excusedReplica?: string | undefined;
  /** The clusters in which a replica cannot reach the pods of another cluster. */
  readonly cutClusters: readonly string[];
  healedMs?: number;
}

interface Difference {
  readonly source: Source;
  readonly service: string;
  readonly sinceMs: number;
  readonly text: string;
}

/** Applies the rules for what clients find over time. */
export class Judge {
  /** The first violation of each rule by each subject. */
  readonly violations: Map<string, Violation> = new Map();
  /** The longest time for which a cluster's objects were wrong about one service. */
  longestWrongMs = 0;
  readonly #now: () => number;
  readonly #onViolation: (violation: Violation) => void;
  readonly #faults: FaultState[] = [];
  readonly #differences = new Map<string, Difference>();
  /** The first right value of each view. */
  readonly #established = new Map<string, readonly string[]>();
  /** The last value of each view. */
  readonly #lastFound = new Map<string, Answer>();
  /** When the exporters' own slices last had no endpoint for a view. It excuses one loss, unless the view is right first. */
  readonly #emptyMs = new Map<string, number>();
  readonly #replaced = new Map<string, ReplacedEndpoints>();
  /** When a warning last explained why a source is wrong about a service. */
  readonly #warnedMs = new Map<string, number>();
  /** When a fault last ended or became survivable. Undefined until {@link start}. */
  #calmSinceMs: number | undefined;

  constructor(now: () => number, onViolation: (violation: Violation) => void) {
    this.#now = now;
    this.#onViolation = onViolation;
  }

  /** What is wrong at the moment. */
  get differences(): readonly string[] {
    return Array.from(this.#differences.values(), ({ text }) => text);
  }

  /** Ends the set-up, during which no rule applies. */
  start(): void {
    this.#calmSinceMs = this.#now();
  }

  beginFault(cutClusters: readonly string[] = []): ActiveFault {
    const fault: FaultState = { isSurvivable: false, cutClusters };
    this.#faults.push(fault);
    return {
      mustBeSurvived: (replica) => {
        fault.isSurvivable = true;
        fault.excusedReplica = replica;
        this.#calmSinceMs = this.#now();
      },
      restoresEtcd: () => {
        fault.isRestore = true;
      },
      [Symbol.dispose]: () => {
        fault.healedMs = this.#now();
        this.#calmSinceMs = this.#now();
      },
    };
  }

  observe(source: Source, service: Pick<ServicePlan, "name" | "keeps">, view: View): void {
    const key = `${nameOf(source)}: ${view.what} of ${service.name}`;
    const isRight = show(view.found) === show(view.expected);
    const sinceMs = this.#differences.get(key)?.sinceMs ?? this.#now();
    const text = `${key}: found ${show(view.found)}, expected ${show(view.expected)}`;
    if (isRight) this.#differences.delete(key);
    else this.#differences.set(key, { source, service: service.name, sinceMs, text });
    if (this.#calmSinceMs === undefined) return;

    if (source.replica === undefined)
      this.longestWrongMs = Math.max(this.longestWrongMs, this.#now() - sinceMs);
    const isLate = this.#now() - Math.max(sinceMs, this.#calmSinceMs) > DEADLINE_MS;
    if (!isRight && isLate && !this.#isExcused(source)) this.report("stale", nameOf(source), text);

    if (service.keeps === "nothing") return;
    if (view.isEndpoints) this.#judgeReturn(key, source, service.name, view);
    if (isRight && view.expected.length > 0) this.#emptyMs.delete(key);
    if (this.#established.has(key)) this.#judgeLoss(key, source, service, view);
    else if (isRight && view.expected.length > 0) this.#established.set(key, view.expected);
  }

  /** Returns the differences that have lasted so long that {@link observeWarnings} must be called. */
  lasting(): readonly Difference[] {
    return [...this.#differences.values()].filter(
      ({ sinceMs }) => this.#now() - sinceMs > DEADLINE_MS - CATCH_UP_MS,
    );
  }

  /** @param warnings those that can explain this difference */
  observeWarnings(difference: Difference, warnings: readonly string[]): void {
    if (this.#calmSinceMs === undefined) return;
    const name = nameOf(difference.source);
    const key = `${name} ${difference.service}`;
    if (warnings.length > 0) this.#warnedMs.set(key, this.#now());
    else if (
      this.#now() - (this.#warnedMs.get(key) ?? difference.sinceMs) > CATCH_UP_MS &&
      this.#now() - difference.sinceMs > DEADLINE_MS
    )
      this.report("unreported", name, difference.text);
  }

  report(rule: Rule, subject: string, message: string): void {
    const key = `${rule} ${subject}`;
    if (this.violations.has(key)) return;
    this.violations.set(key, { rule, message });
    this.#onViolation({ rule, message });
  }

  /** A failover is judged when it appears, and is stale if it lasts too long. An empty view is judged each time. */
  #judgeLoss(key: string, source: Source, service: Pick<ServicePlan, "name" | "keeps">, view: View): void {
    if (view.expected.length === 0) this.#emptyMs.set(key, this.#now());
    // Without a response, a client asks the other replica.
    if (view.found === "no response") return;
    const last = this.#lastFound.get(key);
    this.#lastFound.set(key, view.found);
    if (view.found.length > 0 && typeof last === "object") {
      if (last.length === 0) this.#emptyMs.delete(key);
      else if (!isLost(last, view.found, false)) return;
    }
    const isRolling = view.isEndpoints && service.keeps === "some endpoints";
    // After an outage, kube-controller-manager sees the deleted pods before the new ones, and can empty the exporter's slice.
    const maxEmptyMs = this.#recentFaults().length > 0 ? DEADLINE_MS : CATCH_UP_MS;
    const wasEmptied = isRolling && this.#now() - (this.#emptyMs.get(key) ?? -Infinity) <= maxEmptyMs;
    if (wasEmptied && view.found !== "an error") return;
    const before = this.#established.get(key)!;
    if (!isLost(before, view.found, isRolling || (view.isEndpoints && this.#wasCut(source.cluster)))) return;
    const message = `${key}: found ${show(view.found)}, had ${show(before)}, expected ${show(view.expected)}`;
    this.report("lost", `${nameOf(source)} ${service.name}`, message);
  }

  #judgeReturn(key: string, source: Source, service: string, view: View): void {
    // A replica that does not respond may be restarting. It then begins with its cluster's objects, which are judged separately.
    if (view.found === "no response" || this.#recentFaults().some(({ isRestore }) => isRestore)) {
      this.#replaced.delete(key);
      return;
    }
    if (view.found === "an error") return;
    const replaced = this.#replaced.getOrInsertComputed(key, () => new ReplacedEndpoints());
    const returned = replaced.observe(view, view.found);
    if (returned.length === 0) return;
    const message = `${key}: found ${show(returned)} again, expected ${show(view.expected)}`;
    this.report("returned", `${nameOf(source)} ${service}`, message);
  }

  #isExcused({ replica }: Source): boolean {
    const [fault, ...others] = this.#faults.filter(({ healedMs }) => healedMs === undefined);
    if (fault === undefined) return false;
    return (
      others.length > 0 || !fault.isSurvivable || (replica !== undefined && replica === fault.excusedReplica)
    );
  }

  /** Whether the plan has recently cut paths from this cluster, so that a failover is right. */
  #wasCut(cluster: string): boolean {
    return this.#recentFaults().some(({ cutClusters }) => cutClusters.includes(cluster));
  }

  /** The faults that are active, or whose effects may still last. */
  #recentFaults(): readonly FaultState[] {
    const nowMs = this.#now();
    return this.#faults.filter(({ healedMs = nowMs }) => nowMs - healedMs <= DEADLINE_MS);
  }
}

function isLost(before: readonly string[], found: Answer, mayChange: boolean): boolean {
  if (typeof found === "string") return true;
  return mayChange ? found.length === 0 : before.some((value) => !found.includes(value));
}

function nameOf({ cluster, replica }: Source): string {
  return replica ?? cluster;
}

function show(answer: Answer): string {
  return typeof answer === "string" ? answer : `[${answer.join(" ")}]`;
}
