import type { Frame } from "../../wire/frames.ts";

export type Direction = "sent" | "received";

/** Totals since the start, for metrics. */
export interface GossipCounters {
  readonly frames: readonly {
    readonly direction: Direction;
    readonly kind: Frame["kind"];
    readonly value: number;
  }[];
  readonly bytes: Readonly<Record<Direction, number>>;
  readonly events: ReadonlyMap<GossipOccurrence, number>;
}

type GossipOccurrence =
  | "dial"
  | "sessionOpened"
  | "sessionEnded"
  | "flush"
  | "headAccepted"
  /** Received records did not match the root hash that their cluster signed. */
  | "rootMismatch"
  /** A log was received by comparing hash trees. */
  | "repair";

export class Counters {
  readonly #frames = {
    sent: new Map<Frame["kind"], number>(),
    received: new Map<Frame["kind"], number>(),
  };
  readonly #bytes = { sent: 0, received: 0 };
  readonly #events = new Map<GossipOccurrence, number>();

  frame(direction: Direction, kind: Frame["kind"], sizeBytes: number): void {
    add(this.#frames[direction], kind);
    this.#bytes[direction] += sizeBytes;
  }

  event(occurrence: GossipOccurrence): void {
    add(this.#events, occurrence);
  }

  get values(): GossipCounters {
    const framesOf = (direction: Direction): GossipCounters["frames"] =>
      [...this.#frames[direction]].map(([kind, value]) => ({ direction, kind, value }));
    return {
      frames: [...framesOf("sent"), ...framesOf("received")],
      bytes: { ...this.#bytes },
      events: new Map(this.#events),
    };
  }
}

function add<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
