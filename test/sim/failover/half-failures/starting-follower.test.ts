import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { PeerState } from "../../../../src/model/member.ts";
import { CHECK_PORT, Network } from "../../../health/network.ts";
import { memberView } from "../../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { seededRandom } from "../../world/random.ts";
import { FailoverCluster } from "../cluster.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { logOf, memberRecord } from "../gossip.ts";

test("a follower keeps the responding pods of a peer whose daemon returns to the leader during the follower's start", async (t) => {
  const clock = new VirtualClock();
  const random = seededRandom("starting follower");
  const cluster = new FailoverCluster(clock, [{ ...HTTP, targetPort: 8080 }]);
  t.after(() => cluster.close());
  cluster.setMember(EAST, {});
  cluster.serve(CART, false);
  cluster.setPods(CART, [makeEndpoint("10.1.0.1")]);
  cluster.setRules(CART, { ...DEFAULT_RULES, tiers: [{ kind: "clusters", clusters: [WEST] }] });
  const west = memberRecord(WEST, { checkAddresses: [`10.2.0.250:${CHECK_PORT}`] });
  const log = logOf(west, [makeState(WEST, {}, [makeEndpoint("10.2.0.1", { node: "node-1" })])]);
  const setWest = ({ gossip }: SimulatedDaemon, verdict: PeerState): void => {
    gossip.receive(log);
    gossip.setMembers([memberView(EAST), memberView(WEST, { verdict, sinceMs: clock.wall() })], false);
  };
  const options = {
    member: memberRecord(EAST),
    client: cluster.client,
    clock,
    random,
    network: new Network(clock, random).options,
  };
  await using leader = await SimulatedDaemon.start(options);
  for (const verdict of ["connected", "unreachable"] as const) {
    setWest(leader, verdict);
    await clock.advance(10_000);
  }

  await using follower = await SimulatedDaemon.start({ ...options, isLeader: false });
  setWest(leader, "connected");
  const seen = new Set<string>();
  for (let step = 0; step < 60; step += 1) {
    if (step === 40) setWest(follower, "connected");
    await clock.advance(100);
    seen.add(follower.table.get(CART)!.clusters.find(({ own }) => !own)!.eligibility?.kind ?? "serving");
  }
  assert.deepEqual([...seen], ["responsive", "serving"]);
});
