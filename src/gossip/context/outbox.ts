import { encodeFrame } from "../../wire/encode-frame.ts";
import type { Frame } from "../../wire/frames.ts";
import type { Counters } from "./counters.ts";
import type { Effect, LinkId } from "./effects.ts";
import type { DialTarget } from "./transport.ts";

export type OutgoingFrame = Exclude<Frame, { kind: "unknown" }>;

/** Collects the effects (actions such as send, dial and close) that one event causes. A frame for many peers is encoded once. */
export class Outbox {
  readonly #counters: Counters;
  readonly #encoded = new WeakMap<OutgoingFrame, Uint8Array>();
  #effects: Effect[] = [];
  #lastLink = 0;

  constructor(counters: Counters) {
    this.#counters = counters;
  }

  /** Removes and returns the effects since the last call. */
  take(): readonly Effect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  newLink(): LinkId {
    this.#lastLink += 1;
    return this.#lastLink;
  }

  add(effect: Effect): void {
    this.#effects.push(effect);
  }

  dial(target: DialTarget): LinkId {
    const link = this.newLink();
    this.#counters.event("dial");
    this.add({ kind: "dial", link, target });
    return link;
  }

  close(link: LinkId, reason: string): void {
    this.add({ kind: "close", link, reason });
  }

  /** @returns the size of the frame in bytes */
  send(link: LinkId, frame: OutgoingFrame, confirm: boolean): number {
    const bytes = this.#encoded.get(frame) ?? encodeFrame(frame);
    this.#encoded.set(frame, bytes);
    this.#counters.frame("sent", frame.kind, bytes.length);
    this.add({ kind: "send", link, bytes, confirm });
    return bytes.length;
  }
}
