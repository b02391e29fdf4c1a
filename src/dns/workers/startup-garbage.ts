/**
 * Frees the memory that a thread needed for its start. Queries allocate little, so V8 may never do it. The heap is still so small
 * that this takes only milliseconds. Does nothing if Node runs without `--expose-gc`.
 */
export function collectStartupGarbage(): void {
  globalThis.gc?.({ type: "major", flavor: "last-resort" });
}
