import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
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

const [OWN_POD, WEST_POD] = ["10.1.0.1", "10.2.0.1"];
const WEST_LOG = logOf(memberRecord(WEST, { checkAddresses: [`10.2.0.250:${CHECK_PORT}`] }), [
  makeState(WEST, {}, [makeEndpoint(WEST_POD, { node: "node-1" })]),
]);

/** The cluster east, whose policy prefers the pod in west. */
function openScene(t: TestContext) {
  const clock = new VirtualClock();
  const random = seededRandom("restarts");
  const cluster = new FailoverCluster(clock, [{ ...HTTP, targetPort: 8080 }]);
  t.after(() => cluster.close());
  cluster.setMember(EAST, {});
  cluster.serve(CART, false);
  cluster.setPods(CART, [makeEndpoint(OWN_POD)]);
  cluster.setRules(CART, { ...DEFAULT_RULES, tiers: [{ kind: "clusters", clusters: [WEST] }] });
  const setState = ({ gossip }: SimulatedDaemon, verdict: PeerState): void =>
    gossip.setMembers([memberView(EAST), memberView(WEST, { verdict, sinceMs: clock.wall() })], false);
  const setWest = (daemon: SimulatedDaemon, verdict: PeerState): void => {
    daemon.gossip.receive(WEST_LOG);
    setState(daemon, verdict);
  };
  const network = new Network(clock, random);
  const options = {
    member: memberRecord(EAST),
    client: cluster.client,
    clock,
    random,
    network: network.options,
  };
  return { clock, cluster, network, options, setState, setWest };
}

test("a follower keeps the responding pods of a peer whose daemon returns to the leader during the follower's start", async (t) => {
  const { clock, options, setWest } = openScene(t);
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

for (const hasPodFailed of [false, true])
  test(`a peer that was silent since a restart gets ${hasPodFailed ? "a hold if its pod failed" : "no hold if its pod responded"}`, async (t) => {
    const { clock, cluster, network, options, setState, setWest } = openScene(t);
    {
      await using first = await SimulatedDaemon.start(options);
      setWest(first, "connected");
      await clock.advance(10_000);
    }
    await using daemon = await SimulatedDaemon.start(options);
    for (const verdict of ["unknown", "unreachable"] as const) {
      setState(daemon, verdict);
      await clock.advance(15_000);
    }
    assert.deepEqual(cluster.reached(CART, HTTP.name), [WEST_POD]);
    if (hasPodFailed) network.fail(({ host }) => host === WEST_POD);
    await clock.advance(10_000);
    network.faults.clear();

    // The log, which names the pod's node, can arrive before the peer counts as connected.
    setWest(daemon, "unreachable");
    for (let step = 0; step < 40; step += 1) {
      if (step === 5) setState(daemon, "connected");
      await clock.advance(100);
      assert.deepEqual(cluster.reached(CART, HTTP.name), [hasPodFailed ? OWN_POD : WEST_POD], `step ${step}`);
    }
  });
