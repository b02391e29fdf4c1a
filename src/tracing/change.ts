import { hash } from "node:crypto";
import type { ClusterId, ServiceName } from "../model/names.ts";
import type { Version } from "../model/record.ts";
import type { Clock } from "../runtime/clock.ts";
import type { Flush } from "./propagation.ts";
import type { ChangeTrace, Step } from "./service-trace.ts";

const MAX_STEPS = 16;
const MAX_ERROR_LENGTH = 300;

/** The progress of one change of a service in this daemon. Times are monotonic. */
export class Change {
  readonly service: ServiceName;
  readonly origin: ClusterId;
  readonly startMs: number;
  /** The log version that contains the change in the exporting cluster (`origin`), and the nonce of that version's epoch. */
  signed: { readonly version: Version; readonly nonce: string } | undefined;
  /** When the change was signed, and when each peer acknowledged it. Set only for changes that this cluster made. */
  flush: Flush | undefined;
  /** Time of the step `resolve`, while its result is not yet written to the Kubernetes API. */
  unwrittenSinceMs: number | undefined;
  readonly #steps: Step[] = [];

  constructor(service: ServiceName, origin: ClusterId, startMs: number) {
    this.service = service;
    this.origin = origin;
    this.startMs = startMs;
  }

  get isResolved(): boolean {
    return this.#steps.length > 0;
  }

  get lastStepMs(): number {
    return this.#steps.at(-1)?.endMs ?? this.startMs;
  }

  /** Adds a step that begins where the previous one ended. If a step is repeated, as in a retry, both become one step. */
  addStep(name: string, endMs: number, error?: string): void {
    if (this.#steps.at(-1)?.name === name || this.#steps.length >= MAX_STEPS) this.#steps.pop();
    const failure = error !== undefined && { error: error.slice(0, MAX_ERROR_LENGTH) };
    // A write step begins where the previous write ended, or else where the first step ended. Other steps are ignored, because
    // they can overlap a write: a watch can report the new ClusterSet IP before the write returns.
    const previous = name.startsWith("write")
      ? (this.#steps.findLast((step) => step.name.startsWith("write")) ?? this.#steps[0])
      : this.#steps.at(-1);
    this.#steps.push({ name, startMs: previous?.endMs ?? this.startMs, endMs, ...failure });
  }

  toTrace(clock: Clock, waitingFor: readonly string[]): ChangeTrace {
    const relative = (atMs: number): number => Math.round((atMs - this.startMs) * 10) / 10;
    return {
      origin: this.origin,
      ...this.#identify(),
      startedAt: new Date(clock.wall() - (clock.now() - this.startMs)).toISOString(),
      steps: [...this.#exportSteps(), ...this.#steps]
        .map((step) => ({ ...step, startMs: relative(step.startMs), endMs: relative(step.endMs) }))
        .sort((a, b) => a.endMs - b.endMs),
      waitingFor,
    };
  }

  /** Derives the trace id from the signed version. All clusters calculate the same id, so it does not have to be sent. */
  #identify(): Pick<ChangeTrace, "signed"> {
    if (this.signed === undefined) return {};
    const { version, nonce } = this.signed;
    const [epoch, seq] = [String(version.epoch), String(version.seq)];
    const traceId = hash("sha256", [this.origin, epoch, nonce, seq, this.service].join("\0")).slice(0, 32);
    return { signed: { epoch, seq, traceId } };
  }

  #exportSteps(): readonly Step[] {
    if (this.flush === undefined) return [];
    const { signedAtMs, ackedAtMs } = this.flush;
    const acks = [...ackedAtMs].flatMap(([peer, endMs]) =>
      endMs === undefined ? [] : { name: "acknowledge", peer, startMs: signedAtMs, endMs },
    );
    return [{ name: "sign", startMs: this.startMs, endMs: signedAtMs }, ...acks];
  }
}
