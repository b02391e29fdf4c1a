import assert from "node:assert/strict";
import { test } from "node:test";
import type { PathAttempt } from "../../../src/model/path.ts";
import { NETWORK_POLICIES_FILE, readManifests } from "../../../src/setup/deploy-files.ts";
import { facts, member } from "../../http/facts.ts";
import { CART } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { FORBIDDEN, type Reply } from "../common/fake-api.ts";
import { type FakeCluster, fakeCluster, readyPod } from "../common/fake-cluster.ts";
import { ingressPolicy, projectIsolation } from "./project-isolation.ts";

const CHECK = "check --only peers --contexts east,west";
const FINDING = /! DaemonAccess: the health check of west does not reach port 7301 of the daemon \(in east\)/;
const DAEMON_LABELS = { "app.kubernetes.io/name": "causeway" };
const ISOLATION = projectIsolation(["10.1.0.0"]);
const TIMED_OUT: PathAttempt = { address: "10.1.0.5:7301", error: "connection timed out", atMs: 0 };

/** The path from west to east is not verified. @param policies those of the daemon's namespace in east */
async function openClusters(
  policies: Reply,
  tried: readonly PathAttempt[] = [TIMED_OUT],
): Promise<FakeCluster> {
  const ofWest = facts({
    self: { ...facts().self, cluster: "west", instanceUid: "uid-west" },
    members: [
      member("east", { path: { state: "notVerified", message: "Not verified", tried } }),
      member("west", { self: true }),
    ],
  });
  const cluster = await fakeCluster({ east: { status: () => facts() }, west: { status: () => ofWest } });
  for (const name of ["east", "west"])
    cluster.answer(new RegExp(`^${name} .*/pods labelSelector`), {
      items: [{ ...readyPod(name), metadata: { name, labels: DAEMON_LABELS } }],
    });
  cluster.answer("/networkpolicies", { items: ISOLATION });
  cluster.answer(/^east .*\/networkpolicies/, policies);
  return cluster;
}

test("check names the policies of the cluster whose daemon a peer cannot reach, and how to add Causeway's own", async () => {
  const endpoint = { address: "10.1.0.9:8080", service: CART, atMs: 0 };
  await using _ = await openClusters({ items: ISOLATION }, [TIMED_OUT, endpoint]);
  const output = await expectCommand(
    CHECK,
    1,
    FINDING,
    /A NetworkPolicy may block it.*\(hn-nodes, np-causeway-gossip, np-default\)/,
    /repair: .* --only network-policies \| kubectl --context east apply -f -\n/,
  );
  assert.doesNotMatch(output, /health check of east/);
});

test("check advises a change of the chart's policy if that limits the sources of the health check", async () => {
  const rule = { ports: [{ port: 7301 }], from: [{ ipBlock: { cidr: "10.2.0.0/16" } }] };
  await using _ = await openClusters({
    items: [ingressPolicy("causeway", { matchLabels: DAEMON_LABELS }, rule)],
  });
  await expectCommand(
    CHECK,
    1,
    FINDING,
    /checksFrom.*\n +next: .*--context east .* describe networkpolicy causeway\n/,
  );
});

for (const [reason, policies, tried] of [
  ["the namespace has none", [], [TIMED_OUT]],
  ["they select only other pods", [ingressPolicy("other", { matchLabels: { app: "other" } })], [TIMED_OUT]],
  [
    "Causeway's own policy opens the port",
    [...ISOLATION, ...readManifests(NETWORK_POLICIES_FILE)],
    [TIMED_OUT],
  ],
  ["one of the daemons responds", ISOLATION, [TIMED_OUT, { address: "10.1.0.6:7301", atMs: 0 }]],
  [
    "the peer has sent no packet",
    ISOLATION,
    [{ ...TIMED_OUT, error: "not tried, because it is not granted" }],
  ],
] as const)
  test(`check does not blame the NetworkPolicies of a cluster if ${reason}`, async () => {
    await using _ = await openClusters({ items: policies }, tried);
    assert.doesNotMatch(await expectCommand(CHECK, 1, /PathNotVerified/), /DaemonAccess/);
  });

test("check says that it could not read the NetworkPolicies of a cluster that a peer cannot reach", async () => {
  await using _ = await openClusters(FORBIDDEN);
  await expectCommand(
    CHECK,
    1,
    /PathNotVerified/,
    /NetworkPolicy that blocks the health check .* may be overlooked/,
  );
});
