import assert from "node:assert/strict";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Link } from "../../src/gossip/context/transport.ts";
import { DelayProxy, type Direction } from "../support/delay-proxy.ts";
import { startPeer } from "../support/grpc-peer.ts";

/** Bytes in flight that are necessary for 5 MB/s at a round-trip time of 100 ms. */
const WANTED_BYTES_IN_FLIGHT = 500_000;
const authority = await createAuthority("clusterset CA");

/** Number of bytes that are sent without an acknowledgement: the receive windows of the peer. */
async function bytesInFlight(proxy: DelayProxy, direction: Direction, link: Link): Promise<number> {
  proxy.hold(direction);
  const before = proxy.bytesRead(direction);
  const inFlight = () => proxy.bytesRead(direction) - before;
  // Many turns of the event loop without a byte show that the windows are full.
  for (let quietTurns = 0, last = 0; quietTurns < 100;) {
    while (link.send(Buffer.alloc(16_384)));
    await new Promise((resolve) => setTimeout(resolve, 1));
    quietTurns = inFlight() === last ? quietTurns + 1 : 0;
    last = inFlight();
  }
  return inFlight();
}

for (const { windowBytes, atLeast, atMost } of [
  { windowBytes: undefined, atLeast: 4_194_304, atMost: 4_600_000 },
  { windowBytes: 1_000_000, atLeast: WANTED_BYTES_IN_FLIGHT, atMost: 1_100_000 },
]) {
  for (const direction of ["up", "down"] as const) {
    test(`windowBytes ${windowBytes ?? "of the default"} limits the bytes in flight (${direction})`, async () => {
      const limits = windowBytes === undefined ? {} : { windowBytes };
      await using a = await startPeer({ cluster: "east", authority, limits });
      await using b = await startPeer({ cluster: "west", authority, limits });
      await using proxy = await DelayProxy.start({ target: b.server.address });
      const accepting = b.nextAccepted();
      const { link, listener } = a.dial({ address: proxy.address, channel: "bulk" });
      await listener.opening;
      const far = await accepting;
      // Send a frame in each direction, so that both ends have received the HTTP/2 settings.
      link.send(Buffer.alloc(1));
      await far.listener.framesAtLeast(1);
      far.link.send(Buffer.alloc(1));
      await listener.framesAtLeast(1);
      const count = await bytesInFlight(proxy, direction, direction === "up" ? link : far.link);
      assert(count >= atLeast && count <= atMost, `${count} bytes in flight`);
    });
  }
}
