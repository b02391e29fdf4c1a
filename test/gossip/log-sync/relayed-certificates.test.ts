import assert from "node:assert/strict";
import { test } from "node:test";
import { type Held, NO_WANT } from "../../../src/wire/frames.ts";
import { connectWestAndNorth } from "../scenarios.ts";
import type { TestPeer } from "../test-core.ts";

/** East relays the log of west to north. */
function startRelay() {
  const { west, north, log } = connectWestAndNorth();
  let endpoints = 1;
  return {
    north,
    log,
    change: (): void => {
      const before = log.mark;
      endpoints += 1;
      log.export({ "shop/cart": endpoints });
      west.send({ kind: "trust", certificates: [log.head().certificate] }, log.after(before));
    },
    request: (held: Held | undefined): readonly string[] => {
      north.send({ ...NO_WANT, log: log.log, ...(held && { held }) });
      return kindsSentTo(north);
    },
  };
}

function kindsSentTo(peer: TestPeer): readonly string[] {
  return peer.received().flatMap(({ kind }) => (kind === "trust" || kind === "delta" ? [kind] : []));
}

test("a relay sends the certificate to a peer without the log", () => {
  assert.deepEqual(startRelay().request(undefined), ["trust", "delta"]);
});

test("a relay leaves out the certificate of the peer's own copy, until the peer asks for it", () => {
  const { north, log, change, request } = startRelay();
  const { held } = log;
  change();
  assert.deepEqual(request(held), ["delta"]);
  const to = { epoch: log.epoch, seq: log.seq };
  north.send({ kind: "nack", log: log.log, to, reason: "certificateUnknown", message: "", held });
  assert.deepEqual(kindsSentTo(north), ["trust", "delta"]);
});

test("a relay sends a certificate that is newer than the peer's copy", () => {
  const { log, change, request } = startRelay();
  const { held } = log;
  log.serial = 2;
  change();
  change();
  assert.deepEqual(request(held), ["trust", "delta"]);
});

test("a relay sends a change that arrived while the peer was receiving the log", () => {
  const { north, log, change, request } = startRelay();
  const { held } = log;
  request(undefined);
  change();
  north.send({ kind: "ack", held: [held] });
  assert.deepEqual(kindsSentTo(north), ["delta"]);
});
