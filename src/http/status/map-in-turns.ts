import { nextTurn, TURN_BUDGET_MS } from "../../runtime/event-loop.ts";

/** Like `items.map`, but lets the event loop do other work, so that a large response does not delay heartbeats or a failover. */
export async function mapInTurns<T, R>(items: readonly T[], map: (item: T) => R): Promise<R[]> {
  return (await Array.fromAsync(mapToSlices(items, map))).flat();
}

/** Like {@link mapInTurns}, but yields the results of each time slice, so that the caller need not keep them all. */
export async function* mapToSlices<T, R>(
  items: readonly T[],
  map: (item: T, at: number) => R,
): AsyncGenerator<R[]> {
  for (let at = 0; at < items.length;) {
    await nextTurn();
    const results: R[] = [];
    const untilMs = performance.now() + TURN_BUDGET_MS;
    do {
      results.push(map(items[at]!, at));
      at += 1;
    } while (at < items.length && performance.now() < untilMs);
    yield results;
  }
}
