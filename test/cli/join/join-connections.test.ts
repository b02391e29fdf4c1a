import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConnectionView, judgeConnections } from "../../../src/cli/join/join-connections.ts";
import { memberOf } from "../../../src/setup/members.ts";
import { expectCommand } from "../common/expect-command.ts";
import { mockHostLookups } from "../common/host-lookups.ts";
import { twoClusters } from "../failed-reads/two-clusters.ts";
import { OLD_CA } from "../install/authorities.ts";

function view(cluster: string, peer: string, verdict: string, isAnswered: boolean): ConnectionView {
  const address = `${peer}.example:7300`;
  const lastError = { address, message: "ECONNREFUSED", at: undefined };
  return {
    identity: { cluster, addresses: [`${cluster}.example:7300`], trustBundle: "" },
    members: [{ ...memberOf({ cluster: peer, addresses: [], trustBundle: "" }), status: { verdict } }],
    seeds: [
      isAnswered
        ? { address, cluster: peer, lastError: undefined }
        : { address, cluster: undefined, lastError },
    ],
  };
}

function judge(verdict: string, eastReachesWest: boolean, westReachesEast: boolean): readonly number[] {
  const { failures, warnings } = judgeConnections([
    view("east", "west", verdict, eastReachesWest),
    view("west", "east", verdict, westReachesEast),
  ]);
  return [failures.length, warnings.length];
}

test("judgeConnections fails if only a connection from before a change of both addresses is open", () => {
  assert.deepEqual(judge("connected", false, false), [2, 0]);
});

test("judgeConnections accepts one direction or a relay, and warns of the addresses that do not answer", () => {
  assert.deepEqual(judge("connected", true, true), [0, 0]);
  assert.deepEqual(judge("connected", true, false), [0, 1]);
  assert.deepEqual(judge("relayed", false, false), [0, 2]);
});

test("judgeConnections has the dial error of a member that has never connected", () => {
  const [east, west] = [view("east", "west", "unknown", false), view("west", "east", "unknown", false)];
  const withoutAddress = { ...east, identity: { ...east.identity, addresses: [] } };
  assert.deepEqual(judgeConnections([withoutAddress, west]).failures, [
    "east is not connected to west: it has never connected. Last attempt, at west.example:7300: ECONNREFUSED",
    "west is not connected to east: east has no address, so it must open the connection",
  ]);
});

test("join reports no connection from the last state that stopped daemons have left", async (t) => {
  const cluster = await twoClusters(t);
  cluster.answer("name=causeway ", { items: [] });
  cluster.answer("/deployments/causeway", { spec: { replicas: 0 } });
  const output = await expectCommand("join --contexts=east,west", 1, /^✗ no daemon runs in east$/m);
  assert.doesNotMatch(output, /the daemons keep trying/);
  assert.doesNotMatch(output, /✓ connected/);
});

test("join does not call an invalid trust bundle another CA", async (t) => {
  const cluster = await twoClusters(t);
  const own = {
    metadata: { name: "east" },
    status: { trustBundle: OLD_CA.pem, addresses: ["east.example:7300"] },
  };
  const items = [own, { metadata: { name: "west" }, spec: { trustBundle: "damaged" } }];
  cluster.answer(/^east .*\/clustersetmembers /, { items });
  await expectCommand(
    "join --contexts=east,west",
    2,
    /spec.trustBundle of ClusterSetMember west .*--replace/,
  );
});

test("join names --public only for a load balancer without a public address that a cluster cannot reach", async (t) => {
  let answering: object = {};
  const cluster = await twoClusters(t, ({ self }) => ({
    seeds: [
      self.cluster === "east"
        ? { address: "west.example:7300" }
        : { address: "east.example:7300", ...answering },
    ],
  }));
  const hosts = mockHostLookups(t);
  cluster.answer(/^west .*\/services\/causeway-gossip/, {
    metadata: { name: "causeway-gossip" },
    spec: { type: "LoadBalancer", ports: [{ port: 7300 }] },
    status: { loadBalancer: { ingress: [{ hostname: "west.example" }] } },
  });
  const join = (...patterns: readonly RegExp[]) => expectCommand("join --contexts=east,west", 1, ...patterns);
  hosts.set("west.example", ["10.0.0.1"]);
  await join(/load balancer of west has no public address.*\n +.*causeway install --public --context west$/m);
  hosts.set("west.example", ["8.8.8.8"]);
  assert.doesNotMatch(await join(/east cannot reach west/), /--public/);
  hosts.delete("west.example");
  assert.doesNotMatch(await join(/east cannot reach west/), /--public/);
  hosts.set("west.example", ["10.0.0.1"]);
  answering = { cluster: "east" };
  assert.doesNotMatch(
    await expectCommand("join --contexts=east,west", 0, /east cannot reach west/),
    /--public/,
  );
});
