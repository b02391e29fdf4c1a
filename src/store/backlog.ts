import type { ClusterId } from "../model/names.ts";
import { subjectOf } from "../wire/keys.ts";
import type { HashTree, RecordChange } from "./hash-tree.ts";
import type { Delivery } from "./postponed-exports.ts";

/** A change of the records (the log) of one cluster, `origin`. It waits to be indexed, which makes it visible to readers. */
export interface Step extends Delivery {
  readonly origin: ClusterId;
  readonly before: HashTree;
  readonly after: HashTree;
  readonly isFirst: boolean;
}

interface Entry {
  step: Step;
  /** Set once indexing has begun. Yields all changes of a service together, so that readers never see half of a change. */
  groups?: Iterator<readonly RecordChange[]>;
}

interface StepPart {
  readonly step: Step;
  readonly changes: readonly RecordChange[];
  readonly isEnd: boolean;
}

/** Maximum number of logs whose indexing is in progress at the same time. Each needs memory for its changes. */
const MAX_PARALLEL = 50;
/** `groupByService` yields an empty group after this many changes, so that the caller can pause. */
const GROUPED_AT_ONCE = 500;

/**
 * Steps that wait to be indexed, at most two for each origin. The logs take turns, one service at a time, and all logs are read
 * in the order of their key hashes. So the exports of one service from all clusters are indexed together, and the service is
 * resolved only once.
 */
export class Backlog {
  #entries: Entry[] = [];
  #active: readonly Entry[] = [];
  #turn = 0;

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  has(origin: ClusterId): boolean {
    return this.#entries.some(({ step }) => step.origin === origin);
  }

  hasFirst(origin: ClusterId): boolean {
    return this.#entries.some(({ step }) => step.isFirst && step.origin === origin);
  }

  /** Adds a step. If the previous step of the same origin has not begun, the two steps are joined. */
  add(step: Step): void {
    const last = this.#entries.findLast((entry) => entry.step.origin === step.origin);
    if (last === undefined || last.groups !== undefined) this.#entries.push({ step });
    else {
      const { before, isFirst, evidence } = last.step;
      last.step = { ...step, before, isFirst: isFirst || step.isFirst, ...(evidence && { evidence }) };
    }
  }

  take(): StepPart | undefined {
    if (this.#active.length === 0) this.#activate();
    this.#turn += 1;
    const entry = this.#active[this.#turn % this.#active.length];
    if (entry === undefined) return undefined;
    const { step } = entry;
    entry.groups ??= groupByService(step);
    const { done, value } = entry.groups.next();
    if (!done) return { step, changes: value, isEnd: false };
    this.#remove((each) => each === entry);
    return { step, changes: [], isEnd: true };
  }

  forget(origin: ClusterId): void {
    this.#remove(({ step }) => step.origin === origin);
  }

  #activate(): void {
    const first = new Map(this.#entries.toReversed().map((entry) => [entry.step.origin, entry]));
    this.#active = this.#entries
      .filter((entry) => first.get(entry.step.origin) === entry)
      .slice(0, MAX_PARALLEL);
  }

  #remove(isRemoved: (entry: Entry) => boolean): void {
    this.#entries = this.#entries.filter((entry) => !isRemoved(entry));
    this.#active = this.#active.filter((entry) => !isRemoved(entry));
  }
}

function* groupByService({ before, after }: Step): Generator<readonly RecordChange[], void> {
  const groups = new Map<string, RecordChange[]>();
  for (const [at, change] of after.changesSince(before).entries()) {
    const subject = subjectOf((change.after ?? change.before)!.key);
    const group = groups.get(subject);
    if (group === undefined) groups.set(subject, [change]);
    else group.push(change);
    if (at % GROUPED_AT_ONCE === GROUPED_AT_ONCE - 1) yield [];
  }
  for (const [subject, group] of groups) {
    groups.delete(subject); // Frees the memory of this group before the next group follows.
    yield group;
  }
}
