import { byText } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import { showTime } from "../../runtime/format-time.ts";
import { defined, fields, items, type JsonObject, text, timeMs } from "../../text/json.ts";
import { isLabelValue } from "../../text/label-syntax.ts";

/** How long a zone still counts after its last node is gone. */
const EMPTY_ZONE_MS = 86_400_000;
/** Maximum number of zones with nodes, and of zones without, that are stored. Two are enough to show that there are several. */
const MAX_ZONES = 32;

interface EmptyZone {
  /** Wall clock. It is only stored and shown: the timer decides, because the wall clock can jump. */
  readonly sinceMs: number;
  readonly expiry: Disposable;
}

/**
 * The zones that have nodes, or had some during the last day. Without the latter, a cluster that loses one of its two zones would
 * be in the other one, and attract the traffic of the tier `SameZone` just when it has the fewest pods.
 */
export class NodeZones implements Disposable {
  readonly #clock: Clock;
  readonly #onExpired: () => void;
  #withNodes: readonly string[] = [];
  readonly #empty = new Map<string, EmptyZone>();

  constructor(clock: Clock, onExpired: () => void) {
    this.#clock = clock;
    this.#onExpired = onExpired;
  }

  /** Sorted. */
  get withNodes(): readonly string[] {
    return this.#withNodes;
  }

  /** The zones without nodes that still count, sorted. */
  get empty(): readonly string[] {
    return [...this.#empty.keys()].sort(byText);
  }

  /** When the last of the {@link empty} zones stops counting (wall clock). */
  get emptyUntilMs(): number {
    return Math.max(...this.#empty.values().map(({ sinceMs }) => sinceMs)) + EMPTY_ZONE_MS;
  }

  /** @param zones those that have nodes now, sorted */
  observe(zones: readonly string[]): void {
    const current = new Set(zones);
    for (const zone of this.#empty.keys()) if (current.has(zone)) this.#forget(zone);
    for (const zone of this.#withNodes) if (!current.has(zone)) this.#setEmpty(zone, this.#clock.wall());
    this.#withNodes = zones;
  }

  /** Adds the zones in the status of this cluster's ClusterSetMember. Call {@link observe} first. */
  adopt(status: JsonObject): void {
    const nowMs = this.#clock.wall();
    for (const { name, emptySinceMs } of readZones(status)) {
      if (this.#withNodes.includes(name)) continue;
      const knownMs = this.#empty.get(name)?.sinceMs;
      // Without any time, the last node was deleted while no daemon ran.
      const sinceMs = Math.min(emptySinceMs ?? knownMs ?? nowMs, nowMs);
      if (sinceMs > (knownMs ?? nowMs - EMPTY_ZONE_MS)) this.#setEmpty(name, sinceMs);
    }
  }

  /** The value of `status.nodeZones`. */
  toStore(): readonly JsonObject[] {
    return [...this.#withNodes.slice(0, MAX_ZONES), ...this.empty].map((name) =>
      defined({ name, emptySince: showTime(this.#empty.get(name)?.sinceMs) }),
    );
  }

  [Symbol.dispose](): void {
    for (const zone of this.#empty.keys()) this.#forget(zone);
  }

  #setEmpty(zone: string, sinceMs: number): void {
    this.#forget(zone);
    const expiry = this.#clock.setTimer(sinceMs + EMPTY_ZONE_MS - this.#clock.wall(), () => {
      this.#forget(zone);
      this.#onExpired();
    });
    this.#empty.set(zone, { sinceMs, expiry });
    if (this.#empty.size <= MAX_ZONES) return;
    const [oldest] = [...this.#empty].reduce((a, b) => (b[1].sinceMs < a[1].sinceMs ? b : a));
    this.#forget(oldest);
  }

  #forget(zone: string): void {
    this.#empty.get(zone)?.expiry[Symbol.dispose]();
    this.#empty.delete(zone);
  }
}

/**
 * If the cluster has already announced one zone, the others no longer count. Older versions update `zone`, but leave `nodeZones`
 * as they find it, and an upgrade must not bring back a zone that was given up under them.
 */
function readZones({
  zone,
  nodeZones,
}: JsonObject): readonly { readonly name: string; readonly emptySinceMs: number | undefined }[] {
  return items(nodeZones)
    .slice(0, 2 * MAX_ZONES)
    .map(fields)
    .map(({ name, emptySince }) => ({ name: text(name), emptySinceMs: timeMs(emptySince) }))
    .filter(({ name }) => name !== "" && isLabelValue(name) && (text(zone) === "" || name === zone));
}
