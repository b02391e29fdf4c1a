import { LRUCache } from "lru-cache";
import type { ClusterId, ServiceName } from "../model/names.ts";
import type { Version } from "../model/record.ts";
import type { Clock } from "../runtime/clock.ts";
import type { Store } from "../store/store.ts";
import { Change } from "./change.ts";
import { Propagation } from "./propagation.ts";
import type { ServiceTrace } from "./service-trace.ts";
import type { SpanSender } from "./span-sender.ts";

/** Limits both the changes in progress and the changes that `/trace` shows. */
export const MAX_CHANGES = 500;
/** A change is complete if no step is outstanding and none happened for this time. The delay lets a queued DNS update finish. */
const QUIET_MS = 1_000;
/** A change that was not resolved within this time counts as having no effect on the imported service. */
const RESOLVE_TIMEOUT_MS = 5_000;
/** A change with outstanding steps after this time is reported as failed. */
export const TIMEOUT_MS = 120_000;

interface ChangeRecorderOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly replica: { readonly isLeader: boolean };
  /** Absent if tracing is off. */
  readonly spans?: Pick<SpanSender, "send"> | undefined;
}

/** Records when recent changes of services passed each step, for `/trace`, spans and the propagation metric. */
export class ChangeRecorder implements Disposable {
  readonly propagation = new Propagation();
  readonly #options: ChangeRecorderOptions;
  readonly #stopped = new AbortController();
  readonly #inProgress = new Set<Change>();
  /** For each service: the last change from each exporting cluster (`origin`), the newest first. */
  readonly #recent = new LRUCache<ServiceName, readonly Change[]>({
    maxSize: MAX_CHANGES,
    sizeCalculation: (changes) => changes.length,
    dispose: (changes, _service, reason) => {
      if (reason === "evict") for (const change of changes) this.#finish(change);
    },
  });
  #isSweeping = false;

  constructor(options: ChangeRecorderOptions) {
    this.#options = options;
    options.store.onIndexed((origin, service, version) => this.#recordChanged(origin, service, version));
  }

  traceOf(service: ServiceName): ServiceTrace {
    const { store, replica, clock } = this.#options;
    const changes = this.#changesOf(service).map((change) => change.toTrace(clock, this.#waitingFor(change)));
    return { service, cluster: store.self, leader: replica.isLeader, changes };
  }

  /** Records the step `sign`. Call it after the leader has signed a version of this cluster's log that changes these services. */
  signed(services: readonly ServiceName[], connected: Iterable<ClusterId>): void {
    const { store, clock } = this.#options;
    const version = store.floorOf(store.self);
    if (version === undefined || services.length === 0) return;
    const changes = services.flatMap((service) => this.#changesOf(service).filter(({ signed }) => !signed));
    const signedAtMs = clock.now();
    const changedAtMs = Math.min(signedAtMs, ...changes.map(({ startMs }) => startMs));
    const flush = this.propagation.signed({ version, changedAtMs, signedAtMs }, connected);
    for (const change of changes) {
      change.signed = { version, nonce: version.nonce };
      change.flush = flush;
    }
  }

  resolved(services: Iterable<ServiceName>): void {
    const { clock, replica } = this.#options;
    const nowMs = clock.now();
    for (const service of services)
      for (const change of this.#changesOf(service)) {
        if (!this.#inProgress.has(change)) continue;
        change.addStep("resolve", nowMs);
        if (replica.isLeader) change.unwrittenSinceMs = nowMs;
      }
  }

  /** Records a step that follows the step `resolve`. */
  step(service: ServiceName, name: string, error?: string): void {
    for (const change of this.#changesOf(service)) {
      const isOpen = this.#inProgress.has(change) || change.unwrittenSinceMs !== undefined;
      if (isOpen && change.isResolved) change.addStep(name, this.#options.clock.now(), error);
    }
  }

  /** Call it when the Kubernetes API has the state of the service as it was resolved at `asOfMs`. */
  reconciled(service: ServiceName, asOfMs: number): void {
    for (const change of this.#changesOf(service))
      if ((change.unwrittenSinceMs ?? 0) <= asOfMs) change.unwrittenSinceMs = undefined;
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
    for (const change of this.#inProgress) this.#finish(change);
  }

  #changesOf(service: ServiceName): readonly Change[] {
    return this.#recent.peek(service) ?? [];
  }

  #recordChanged(origin: ClusterId, service: ServiceName, version: Version | undefined): void {
    const { store, clock } = this.#options;
    const known = this.#changesOf(service);
    const previous = known.find((change) => change.origin === origin);
    if (previous !== undefined) {
      // The store reports each record separately, and one change can consist of several records.
      if (this.#inProgress.has(previous) && !previous.isResolved && previous.signed?.version === version)
        return;
      this.#finish(previous);
    } else if (this.#inProgress.size >= MAX_CHANGES) return;
    const change = new Change(service, origin, clock.now());
    change.signed = version && { version, nonce: store.floorOf(origin)?.nonce ?? "" };
    this.#inProgress.add(change);
    this.#recent.set(service, [change, ...known.filter((other) => other !== previous)]);
    if (!this.#isSweeping) void this.#sweep();
  }

  #waitingFor({ signed, flush, unwrittenSinceMs }: Change): readonly string[] {
    const { store, replica } = this.#options;
    const waiting: string[] = [];
    if (replica.isLeader && signed === undefined && store.hasUnflushed) waiting.push("sign");
    for (const [peer, atMs] of flush?.ackedAtMs ?? [])
      if (atMs === undefined) waiting.push(`acknowledge ${peer}`);
    if (unwrittenSinceMs !== undefined) waiting.push("write");
    return waiting;
  }

  async #sweep(): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#stopped;
    this.#isSweeping = true;
    while (this.#inProgress.size > 0 && !signal.aborted) {
      await clock.sleep(QUIET_MS, signal);
      const nowMs = clock.now();
      for (const change of this.#inProgress) {
        const waitingFor = this.#waitingFor(change);
        const isQuiet = nowMs - change.lastStepMs >= (change.isResolved ? QUIET_MS : RESOLVE_TIMEOUT_MS);
        if ((isQuiet && waitingFor.length === 0) || nowMs - change.startMs >= TIMEOUT_MS)
          this.#finish(change, waitingFor);
      }
    }
    this.#isSweeping = false;
  }

  #finish(change: Change, timedOutSteps: readonly string[] = []): void {
    const { spans, clock } = this.#options;
    if (this.#inProgress.delete(change)) spans?.send(change.service, change.toTrace(clock, timedOutSteps));
  }
}
