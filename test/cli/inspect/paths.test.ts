import assert from "node:assert/strict";
import { test } from "node:test";
import { Session } from "../../../src/cli/common/session.ts";
import { buildOverview } from "../../../src/http/page/overview.ts";
import type { Coverage } from "../../../src/model/health.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { notChecked, type PathView } from "../../../src/model/path.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { facts, member } from "../../http/facts.ts";
import { CART, EAST, makeEndpoint, makeState, resolve, WEST, wishes } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { Refusal } from "../common/fake-api.ts";
import { fakeCluster, readyPod } from "../common/fake-cluster.ts";

const BROKEN: PathView = { state: "broken", message: "No longer reached", servicesInUse: 1, tried: [] };

function factsWith(path: PathView, verdict: PeerState = "connected") {
  const cart = resolve([makeState(WEST, {}, [makeEndpoint("10.2.0.1")])]);
  return facts({ members: [member("west", { path, verdict })], imports: [{ imported: cart }] });
}

function clusterWith(path: PathView, verdict?: PeerState) {
  return fakeCluster({ leader: { status: () => factsWith(path, verdict) } });
}

test("status, peers and the page report a broken path to a cluster that receives traffic as critical", async () => {
  await using _ = await clusterWith(BROKEN);
  await expectCommand("status", 2, /✗ PathBroken west: No longer reached/, /^ +west .* broken$/m);
  await expectCommand("peers", 2, /✗ path broken/, /No longer reached/);
  const { headline, services } = await buildOverview(factsWith(BROKEN), { search: "", offset: 0, limit: 1 });
  assert.match(JSON.stringify(headline), /"critical".*Connections from east to pods in west fail/);
  assert.partialDeepStrictEqual(services, [{ service: CART, level: "critical" }]);
});

test("status reports a broken path without traffic as a warning, and only PeerSilent after a failover", async () => {
  {
    await using _ = await clusterWith({ ...BROKEN, servicesInUse: 0 });
    await expectCommand("status", 1, /! UnusedPathBroken west/);
  }
  await using _ = await clusterWith({ ...BROKEN, servicesInUse: 0 }, "unreachable");
  assert.doesNotMatch(await expectCommand("status", 1, /PeerSilent/), /PathBroken/);
});

test("status warns of a path that is not verified, and names verify", async () => {
  await using _ = await clusterWith({ ...BROKEN, state: "notVerified" });
  await expectCommand("status", 1, /! PathNotVerified west.*causeway verify/);
});

test("status gives the traffic at stake in a cluster in which nothing responds, its translation, and the way out", async () => {
  const translatedRanges = [{ from: "10.42.0.0/16", to: "10.2.0.0/16" }];
  await using _ = await clusterWith({ ...MISSED, state: "notVerified", percentInUse: 47, translatedRanges });
  await expectCommand(
    "status -o wide",
    1,
    /^! east: Requests from east to west may fail/,
    /west receives 47 % of the traffic of 1 service.*translated to 10.2.0.0.*causeway verify.*drain west --local/,
  );
});

test("status claims no effect of an unverified path that has no traffic, or on which pods respond", async () => {
  const tried = [...MISSED.tried, { address: "10.2.0.2:80", service: CART, atMs: 0 }];
  for (const change of [{ servicesInUse: 0 }, { tried }]) {
    await using _ = await clusterWith({ ...MISSED, state: "notVerified", ...change });
    await expectCommand("status", 1, /No effect on clients is known/);
  }
});

test("status and peers say that a path is not checked", async () => {
  await using _ = await clusterWith(notChecked("Its version is older"));
  await expectCommand("status", 0, /^ +west .* not checked$/m);
  await expectCommand("peers", 0, /not checked \(east to west\): Its version is older/);
});

test("status names a restarting peer, and warns once its pods have stopped", async () => {
  {
    await using _ = await clusterWith({ ...BROKEN, state: "notVerified" }, "restarting");
    assert.doesNotMatch(await expectCommand("status", 0, /: 1 peer restarting, /), /0 of/);
  }
  await using _ = await clusterWith({ ...BROKEN, evidence: "unresponsive", servicesInUse: 0 }, "restarting");
  await expectCommand("status", 1, /! UnusedPathBroken west.*only a last resort/);
});

const WORKING: PathView = { state: "working", message: "", servicesInUse: 1, tried: [] };

const MISSED: PathView = { ...BROKEN, tried: [{ address: "10.2.0.1:80", error: "timed out", atMs: 0 }] };

/** A leader on node-0 and a follower on node-1. A replica without a path does not answer. */
function replicasWith(...paths: readonly (PathView | undefined)[]) {
  return replicasWithFacts(...paths.map((path) => path && factsWith(path)));
}

async function replicasWithFacts(...replicas: readonly (StatusFacts | undefined)[]) {
  const names = ["leader", "follower"];
  const sourcesOf = (name: string, at: number) => {
    const all = replicas[at];
    const siblings = [{ replica: "process id", softwareVersion: "" }];
    return (
      all && {
        status: () => ({
          ...all,
          self: { ...all.self, sequencer: at === 0, replica: { ...all.self.replica, name, siblings } },
        }),
      }
    );
  };
  const cluster = await fakeCluster(Object.fromEntries(names.map((name, at) => [name, sourcesOf(name, at)])));
  const items = names
    .map(readyPod)
    .map((pod, at) => ({ ...pod, spec: { ...pod.spec, nodeName: `node-${at}` } }));
  cluster.answer("/pods labelSelector", { items });
  return cluster;
}

test("status is critical if only the node of a follower has lost its path, and names that node", async () => {
  await using _ = await replicasWith(WORKING, MISSED);
  await expectCommand("status", 2, /✗ PathBroken west: .*Checked from node node-1$/m);
  await expectCommand("status -n shop", 2, /PathBroken/);
});

const NO_LOCAL_FAILURE = {
  findings: [],
  unexplained: [],
  silentNodes: [],
  silentPods: [],
  partlyOpenPorts: [],
};

test("status warns of local nodes that are silent only for a follower, and names that replica", async () => {
  const ownPods = { ...NO_LOCAL_FAILURE, silentNodes: ["node-2"] };
  await using _ = await replicasWithFacts(factsWith(WORKING), {
    ...factsWith(WORKING),
    members: [member("east", { self: true, ownPods }), member("west", { path: WORKING })],
  });
  await expectCommand(
    "status -o wide",
    1,
    /! NodePodsSilent east: .*node node-2 .*replica follower on node node-1/,
  );
});

/** The facts of a replica for which the witness on this node is silent. */
function factsWithSilentWitness(node: string): StatusFacts {
  const nodes = { responding: [], down: [node], inconclusive: [], blocked: [], withSilentWitness: [node] };
  return { ...factsWith(WORKING), nodes };
}

test("status warns if only a follower finds the leader's node broken, and says how to move the leader", async () => {
  await using _ = await replicasWithFacts(factsWith(WORKING), factsWithSilentWitness("node-0"));
  const printed = await expectCommand(
    "status",
    1,
    /! NodePodsSilent east: .*node node-0 .*keep their traffic.*delete pod leader`.*replica follower/,
  );
  assert.doesNotMatch(printed, /NodeDown|receive traffic only if/);
});

test("status names a node once if the leader and a follower find it broken", async () => {
  await using _ = await replicasWithFacts(factsWithSilentWitness("node-2"), factsWithSilentWitness("node-2"));
  assert.doesNotMatch(await expectCommand("status", 1, /! NodeDown/), /NodePodsSilent|If the leader/);
});

test("status warns of failed local pods, and explain does so only for their service", async () => {
  const findings = [{ cause: "noRoute", node: "node-2" }] as const;
  const all = factsWith(WORKING);
  const members = [member("east", { self: true, ownPods: { ...NO_LOCAL_FAILURE, findings } })];
  const cart = resolve([makeState(EAST, {}, [makeEndpoint("10.1.0.1")])]);
  let coverage: Coverage = { isChecked: true, message: "" };
  await using _ = await fakeCluster({
    leader: {
      status: () => ({ ...all, members: [...members, ...all.members], imports: [{ imported: cart }] }),
      explain: () => explain(cart, { coverageOf: () => coverage }),
    },
  });
  await expectCommand("status", 1, /! EndpointsUnreachable east: .*no pod on node node-2 responds/);
  await expectCommand("explain shop/cart", 0, /endpoints: checked/);
  coverage = { ...coverage, hasFailedPods: true };
  await expectCommand("explain shop/cart", 1, /EndpointsUnreachable/);
});

test("status --wait has no tick if a later list of the pods fails, which would hide the follower", async (t) => {
  await using cluster = await replicasWith(WORKING, MISSED);
  t.mock.method(Session.prototype, "poll", async (read: () => Promise<unknown>) => {
    await read();
    cluster.answer("/pods ", new Refusal(500));
    return read();
  });
  await expectCommand(
    "status --wait",
    3,
    /^\? east: Cannot list pods in namespace causeway-system: HTTP 500/,
  );
});

test("services has no tick if only the node of a follower has lost its path", async () => {
  await using _ = await replicasWith(WORKING, MISSED);
  await expectCommand("services", 2, /^shop\/cart .*✗ failing$/m);
});

test("status does not name a follower that only repeats the leader's result", async () => {
  await using _ = await replicasWith(MISSED, BROKEN);
  await expectCommand("status", 2, /Checked from node node-0$/m);
});

test("status advises to move the leader if the path works from a follower", async () => {
  for (const servicesInUse of [0, 1]) {
    const repeated = { ...BROKEN, servicesInUse, tried: [{ address: "10.2.0.1:80", atMs: 0 }] };
    await using _ = await replicasWith({ ...MISSED, servicesInUse }, repeated);
    const advice =
      /works from a follower \(node node-1\).*`kubectl --context east -n causeway-system delete pod leader`/;
    await expectCommand("status", 1 + servicesInUse, advice);
  }
  await using _ = await replicasWith(MISSED, MISSED);
  assert.doesNotMatch(await expectCommand("status", 2), /delete pod/);
});

test("status warns if a ready replica cannot be asked for its paths", async () => {
  await using _ = await replicasWith(WORKING, undefined);
  await expectCommand("status", 1, /The paths from node node-1 are unknown/);
});

test("status names a failed pod once, and ignores it for another namespace", async () => {
  const findings = ["10.2.0.1", "10.2.0.2"].flatMap((host) =>
    [1, 2, 3, 4, 5, 6].map(
      (port) => ({ cause: "silent", service: CART, address: `${host}:${port}` }) as const,
    ),
  );
  await using _ = await clusterWith({ ...WORKING, findings });
  const text = /failed: 10.2.0.1 of shop\/cart does not respond, 10.2.0.2 of shop\/cart does not respond\./;
  await expectCommand("status -n shop", 1, text);
  await expectCommand("status -n blog", 0);
});

test("status warns that clients of silent endpoints may be failing, and names what helps", async () => {
  for (const [kind, text] of [
    ["silent", /Clients that use them may be failing.*NetworkPolicy.*causeway verify -n shop.*`probe`/],
    ["blocked", /never responded to this daemon at any port.*causeway verify -n shop.*masquerading/],
    ["unverified", /never responded.*Clients that use them may be failing.*causeway verify -n shop/],
    ["unverified", /node ports, kube-proxy in west .*nodePortAddresses.*externalAddresses\.nodes/],
  ] as const) {
    await using _ = await clusterWith({ ...WORKING, unexplained: [{ service: CART, port: "http", kind }] });
    await expectCommand("status", 1, /Requests from east to shop\/cart may fail/, text);
  }
});

test("status gives the share of a load balancer that has never responded", async () => {
  await using _ = await clusterWith({
    ...WORKING,
    unexplained: [{ service: CART, port: "http", kind: "unverified", percent: 65 }],
  });
  await expectCommand("status", 1, /drain west --local.*receives 65 %/);
});

test("status gives the load on the pods that remain", async () => {
  const pods = [1, 2, 3, 4].map((at) => makeEndpoint(`10.2.0.${at}`));
  const findingsOf = ({ address }: Pick<Endpoint, "address">) =>
    address < "10.2.0.3" ? [{ cause: "noRoute" } as const] : [];
  const imported = resolve([makeState(WEST, {}, pods)], {
    failover: wishes({ healthIn: () => ({ findingsOf }) }),
  });
  await using _ = await fakeCluster({ leader: { status: () => facts({ imports: [{ imported }] }) } });
  await expectCommand("status", 0, /shop\/cart: 4 pods -> 2, 2 times the load on each pod/);
});
