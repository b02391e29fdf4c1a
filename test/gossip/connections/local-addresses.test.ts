import assert from "node:assert/strict";
import { test } from "node:test";
import { isLocalAddress } from "../../../src/gossip/connections/local-addresses.ts";
import { NORTH, TestCore, type TestCoreOptions } from "../test-core.ts";

const LOCAL = [
  "127.0.0.1:7300",
  "127.9.9.9:7300",
  "[::1]:7300",
  "[::ffff:127.0.0.1]:7300",
  "[fe80::1]:7300",
  "169.254.1.1:80",
  "100.100.100.200:80",
  "0.0.0.0:7300",
  "224.0.0.1:7300",
  "localhost:7300",
  "LOCALHOST.:7300",
  "x.localhost:7300",
  "ip6-localhost:7300",
  "localhost.localdomain:7300",
  "metadata.google.internal:7300",
  "127.1:7300",
  "2130706433:7300",
  "0x7f000001:7300",
];
const ELSEWHERE = [
  "10.0.0.1:7300",
  "[fd00::1]:7300",
  "gossip.north.example:7300",
  "north:7300",
  "a1.b2:7300",
];

for (const address of LOCAL)
  test(`isLocalAddress is true for ${address}`, () => assert.ok(isLocalAddress(address)));
for (const address of ELSEWHERE)
  test(`isLocalAddress is false for ${address}`, () => assert.ok(!isLocalAddress(address)));

/** Returns the addresses that east dials after north has announced these addresses and was lost. */
function dialedAfter(announced: readonly string[], options: TestCoreOptions = {}): Set<string> {
  const east = new TestCore(options);
  const north = east.accept(NORTH);
  const { member } = north.hello();
  north.greet({ member: { ...member, addresses: announced } });
  north.fail();
  east.advance(10_000);
  return new Set(east.dials.map(({ target }) => target.address));
}

test("Links does not dial local addresses that a peer announces", () => {
  assert.deepEqual([...dialedAfter(["127.0.0.1:1", "localhost:2", "10.0.0.1:3"])], ["10.0.0.1:3"]);
});

test("Links dials local addresses if this cluster is configured with some, as in the demo", () => {
  const dialed = dialedAfter(["127.0.0.1:1"], { seeds: ["127.0.0.1:9"] });
  assert.ok(dialed.has("127.0.0.1:1"));
});

test("Links lets the transport check the address behind an announced name, but not behind a configured one", () => {
  const east = new TestCore({ seeds: ["seed.example:7300"] });
  const north = east.accept(NORTH);
  north.greet({ member: { ...north.hello().member, addresses: ["north.example:7300"] } });
  north.fail();
  east.advance(10_000);
  assert.deepEqual(
    Object.fromEntries(east.dials.map(({ target }) => [target.address, target.isRemoteOnly])),
    {
      "seed.example:7300": undefined,
      "north.example:7300": true,
    },
  );
});
