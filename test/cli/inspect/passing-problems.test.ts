/** `status` reports a problem of the daemon itself for as long as its cause lasts. */
import { test } from "node:test";
import { Origin } from "../../gossip/origin.ts";
import { advanceAlive } from "../../gossip/scenarios.ts";
import { EAST, TestCore, WEST } from "../../gossip/test-core.ts";
import { facts, member, NOW_MS } from "../../http/facts.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

test("status stops advising a join once the cluster whose data a replica has relayed is connected", async () => {
  const east = new TestCore();
  const replica = east.accept(EAST).greet({ instanceUid: "uid-1" });
  east.advance(100);
  replica.send({ kind: "heads", heads: [new Origin(WEST).export({ "shop/cart": 1 }).signed()] });
  const status = () => {
    const { lastRefusal, latestRefusals } = east.member(EAST);
    const own = member(EAST, {
      self: true,
      ...(lastRefusal && latestRefusals && { lastRefusal, latestRefusals }),
    });
    return facts({ members: [own, member(WEST)], nowMs: lastRefusal?.atMs ?? NOW_MS });
  };
  await using _ = await fakeCluster({ leader: { status } });
  await expectCommand("status", 1, /CertificateUnknown east/);
  advanceAlive(east, [east.accept(WEST).greet(), replica], 17_000);
  await expectCommand("status", 0);
});

test("status stays critical while an outage of the API server begins in a cluster without a leader", async () => {
  const { self, api } = facts();
  const replica = { name: "a", cause: "No response", sinceMs: NOW_MS - 20_000, siblings: [] };
  let outage = {};
  const status = () => facts({ self: { ...self, sequencer: false, replica }, api: { ...api, ...outage } });
  await using _ = await fakeCluster({ leader: { status } });
  await expectCommand("status", 2, /NoSequencer/);
  outage = { available: false, downSeconds: 2 };
  await expectCommand("status", 2, /NoSequencer/);
  outage = { available: false, downSeconds: 30 };
  await expectCommand("status", 2, /ApiUnavailable/);
});
