import assert from "node:assert/strict";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { findDelivery } from "../../src/grpc/tcp-acknowledgements.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { startPeer } from "../support/grpc-peer.ts";

const ENDS = { localAddress: "10.0.0.1", localPort: 7300, remoteAddress: "10.0.0.2", remotePort: 40_000 };

function table(queues: string, timeouts: string, prefix = ""): string {
  return `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: ${prefix}0100000A:1C84 ${prefix}0300000A:9C40 01 00000010:00000000 01:00000014 00000005     0        0 17 2
   1: ${prefix}0100000A:1C84 ${prefix}0200000A:9C40 01 ${queues} 01:00000014 ${timeouts}     0        0 18 2
`;
}

test("findDelivery reads the unacknowledged bytes and the timeouts of one connection", () => {
  assert.equal(findDelivery(table("00000000:000000A0", "00000000"), ENDS), "acknowledged");
  assert.equal(findDelivery(table("000000A0:00000000", "00000000"), ENDS), "pending");
  assert.equal(findDelivery(table("000000A0:00000000", "0000000A"), ENDS), "retransmitting");
});

test("findDelivery finds an IPv4 connection of a dual-stack listener", () => {
  const ends = { ...ENDS, localAddress: "::ffff:10.0.0.1", remoteAddress: "::ffff:10.0.0.2" };
  const mapped = table("000000A0:00000000", "00000001", "0000000000000000FFFF0000");
  assert.equal(findDelivery(mapped, ends), "retransmitting");
});

test("findDelivery returns unknown without a table, a row or an address", () => {
  const rows = table("000000A0:00000000", "00000001");
  assert.equal(findDelivery("", ENDS), "unknown");
  assert.equal(findDelivery(rows, { ...ENDS, remotePort: 1 }), "unknown");
  assert.equal(findDelivery(rows, { ...ENDS, remoteAddress: undefined }), "unknown");
});

const skip = process.platform !== "linux" && "needs Linux";
test("GrpcLink.readDelivery finds the connection at both ends of a link", { skip }, async () => {
  const authority = await createAuthority("clusterset CA");
  await using east = await startPeer({ cluster: "east", authority });
  await using west = await startPeer({ cluster: "west", authority });
  const dialed = east.dial({ address: west.address });
  assert.equal(await dialed.link.readDelivery?.(), "unknown");
  await dialed.listener.opening;
  for (const { link } of [dialed, west.accepted[0]!]) {
    // The kernel may omit a row while other connections close.
    while ((await link.readDelivery?.()) !== "acknowledged") await systemClock.sleep(10);
  }
});
