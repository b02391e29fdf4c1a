import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Link } from "../../src/gossip/context/transport.ts";
import type { HeadMark } from "../../src/model/member.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { compareMarks } from "../../src/store/log-state.ts";
import type { Store } from "../../src/store/store.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import type { Frame } from "../../src/wire/frames.ts";
import { type GossipMember, startGossipMember, type Tamper } from "../support/gossip-member.ts";
import { until } from "../support/until.ts";

/**
 * Cluster west receives the records of east only through north, which tampers with them. At any moment, west must have a
 * state that east has signed, and never an older one than before.
 */

type OwnFrame = Exclude<Frame, { kind: "unknown" }>;
/** Returns the frames to send instead of a frame. */
type Replace = (frame: OwnFrame, random: () => number) => readonly OwnFrame[];

const EAST = parseClusterId("east");
const authority = await createAuthority("clusterset CA");

/** Frames that are never changed, because a relay that breaks its session relays nothing. */
const UNCHANGED: ReadonlySet<string> = new Set(["hello", "helloAck", "heartbeat", "credit", "goAway"]);

class Relay {
  #isOn = true;
  readonly #links = new Set<Link>();
  readonly #replace: Replace;
  readonly #sent: OwnFrame[] = [];
  #seed = 1;

  constructor(replace: Replace) {
    this.#replace = replace;
  }

  /** Stops the changes of frames, and closes all links of the relay. */
  stop(): void {
    this.#isOn = false;
    for (const link of this.#links) link.close("Replaced");
  }

  readonly tamper: Tamper = (link): Link => ({
    send: (bytes) => {
      if (this.#isOn) this.#links.add(link);
      const frame = decodeFrame(bytes);
      if (!this.#isOn || frame.kind === "unknown" || UNCHANGED.has(frame.kind)) return link.send(bytes);
      this.#sent.push(frame);
      let isWritable = true;
      for (const other of this.#replace(frame, this.#random)) isWritable = link.send(encodeFrame(other));
      return isWritable;
    },
    close: (reason) => link.close(reason),
  });

  /** Returns a random frame that was sent before. */
  anySent(random: () => number): OwnFrame {
    return this.#sent[Math.floor(random() * this.#sent.length)]!;
  }

  readonly #random = (): number => {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed / 2_147_483_647;
  };
}

/** Records each state that its origin did not sign, or that is older than the previous one. */
function recordStates(store: Store, signed: ReadonlyMap<string, string>) {
  const marks: HeadMark[] = [];
  const wrong: string[] = [];
  store.onChanged(() => {
    store.takeChanged();
    const state = store.logOf(EAST);
    const before = marks.at(-1);
    if (state === undefined || state.head.head.mark === before) return;
    const { mark } = state.head.head;
    const version = `${mark.epoch} ${mark.seq}`;
    if (before !== undefined && compareMarks(mark, before) < 0) wrong.push(`${version} is older`);
    if (signed.get(version) !== state.tree.root()) wrong.push(`${version} is not signed`);
    marks.push(mark);
  });
  return { marks, wrong };
}

function flip(bytes: Uint8Array, random: () => number): Uint8Array {
  const flipped = Uint8Array.from(bytes);
  flipped[Math.floor(random() * flipped.length)]! ^= 1 << Math.floor(random() * 8);
  return flipped;
}

const RELAYS: readonly { readonly what: string; readonly create: () => Relay }[] = [
  {
    what: "repeats old frames",
    create: () => {
      const relay: Relay = new Relay((frame, random) => [
        ...Array.from({ length: 3 }, () => relay.anySent(random)),
        frame,
      ]);
      return relay;
    },
  },
  {
    what: "drops half of the frames",
    create: () => new Relay((frame, random) => (random() < 0.5 ? [] : [frame])),
  },
  {
    what: "removes and replaces records",
    create: () =>
      new Relay((frame, random) => {
        if (frame.kind !== "delta") return [frame];
        const records = frame.records.filter(() => random() < 0.7);
        const foreign = records.map(({ key }) => (random() < 0.2 ? { key } : undefined));
        return [{ ...frame, records: records.map((record, at) => foreign[at] ?? record) }];
      }),
  },
  {
    what: "swaps successive frames",
    create: () => {
      let held: OwnFrame | undefined;
      return new Relay((frame) => {
        const before = held;
        held = before === undefined ? frame : undefined;
        return before === undefined ? [] : [frame, before];
      });
    },
  },
  {
    what: "changes heads and signatures",
    create: () =>
      new Relay((frame, random) => {
        if (frame.kind === "heads" && random() < 0.5) {
          const heads = frame.heads.map(({ head, signature }) => ({ head: flip(head, random), signature }));
          return [{ ...frame, heads }, frame];
        }
        if (frame.kind !== "delta" || frame.head === undefined || random() < 0.5) return [frame];
        const { head, signature } = frame.head;
        return [{ ...frame, head: { head, signature: flip(signature, random) } }];
      }),
  },
  {
    what: "sends each frame fifty times",
    create: () => new Relay((frame) => Array.from({ length: 50 }, () => frame)),
  },
];

/** Changes services of east, one after the other, and waits for each signature. */
async function change(east: GossipMember, signed: Map<string, string>, count: number): Promise<void> {
  for (let at = 1; at <= count; at += 1) {
    const seq = east.store.logOf(EAST)?.head.head.mark.seq;
    east.export(`shop/s${at % 5}`, 1 + (at % 40));
    await until("east signs", () => east.store.logOf(EAST)?.head.head.mark.seq !== seq);
    const { mark, root } = east.store.logOf(EAST)!.head.head;
    signed.set(`${mark.epoch} ${mark.seq}`, root);
  }
}

describe("a relay", { concurrency: true }, () => {
  for (const { what, create } of RELAYS) {
    test(`that ${what} cannot change the records of another cluster`, async () => {
      const relay = create();
      await using parts = new AsyncDisposableStack();
      const gossipLimits = {
        banMs: 300,
        banMaxMs: 300,
        meshPatienceMs: 100,
        pauseMs: 500,
        compareMs: 1_000,
      };
      const east = parts.use(
        await startGossipMember({ cluster: "east", authority, isDialable: false, gossipLimits }),
      );
      const north = parts.use(
        await startGossipMember({
          cluster: "north",
          authority,
          seeds: [east.address],
          tamper: (link) => relay.tamper(link),
          gossipLimits,
        }),
      );
      const west = parts.use(
        await startGossipMember({
          cluster: "west",
          authority,
          seeds: [north.address],
          isDialable: false,
          gossipLimits,
        }),
      );
      const signed = new Map<string, string>();
      const { marks, wrong } = recordStates(west.store, signed);
      await change(east, signed, 40);
      relay.stop();
      await change(east, signed, 5);
      const newest = east.store.logOf(EAST)!.head.head.root;
      await until("west has the newest", () => west.store.logOf(EAST)?.head.head.root === newest);
      assert.ok(marks.length > 0);
      assert.deepEqual(wrong, []);
    });
  }
});
