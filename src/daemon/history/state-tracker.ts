import { beginsState, type Change, type State, type Subject, subjectKey } from "../../history/entry.ts";
import { endOf } from "./states.ts";

/** Turns observed states into changes. A source, such as the members or one service, always reports all its states at once. */
export class StateTracker {
  readonly #bySource = new Map<string, ReadonlyMap<string, State>>();

  /** @param isUnknown whether a state that is not reported may still last */
  update(
    source: string,
    states: readonly State[],
    atMs: number,
    isUnknown?: (subject: Subject) => boolean,
  ): readonly Change[] {
    const before = this.#bySource.get(source);
    if (before === undefined && states.length === 0) return [];
    const after = new Map(states.map((state) => [subjectKey(state), state]));
    const changed = [...after].flatMap(([key, state]) => (isSame(before?.get(key), state) ? [] : state));
    for (const [key, state] of before ?? []) {
      if (after.has(key) || !beginsState(state)) continue;
      if (isUnknown?.(state)) after.set(key, state);
      else changed.push(endOf(state));
    }
    if (after.size === 0) this.#bySource.delete(source);
    else this.#bySource.set(source, after);
    return changed.map((state) => ({ ...state, atMs }));
  }

  *states(): Generator<State> {
    for (const states of this.#bySource.values()) yield* states.values();
  }
}

/** The message of a failure can change all the time. That of a drain or a pause changes only if a person changes it. */
function isSame(before: State | undefined, after: State): boolean {
  return before?.level === after.level && (after.level !== "info" || before.message === after.message);
}
