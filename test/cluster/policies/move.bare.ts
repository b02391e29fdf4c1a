/** Follows deploy/manual/topics/move.md behind masquerading, with a NetworkPolicy as charts ship it. It needs `--nodes real`. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { parse } from "yaml";
import { matchesSample } from "../../support/samples.ts";
import { apply } from "../gitops/cluster-steps.ts";
import {
  assertConfirmedWritesStored,
  blockOf,
  CHECK,
  follow,
  passCheck,
  startClient,
  startExample,
  startMember,
  stopClient,
  stopMember,
  untilAllMembersWork,
  untilEtcdIsHealthy,
  withoutFailedWrites,
} from "../kubelet/etcd-move.ts";
import { east, ON_REAL_NODES, shell, west } from "../kubelet/shop.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { UNMASQUERADED, useNetwork } from "./clusterset.ts";

const MEMBERS = { matchLabels: { "app.kubernetes.io/name": "etcd" } };
const REMOVE = "## Remove the old cluster";

async function applyPolicy(cluster: TestCluster, moreRules: readonly object[] = []): Promise<void> {
  const ingress = [
    { from: [{ podSelector: MEMBERS }], ports: [{ port: 2380 }] },
    { from: [{ podSelector: {} }], ports: [{ port: 2379 }] },
    ...moreRules,
  ];
  const metadata = { name: "etcd", namespace: "db" };
  await apply(cluster, [
    {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata,
      spec: { podSelector: MEMBERS, ingress },
    },
  ]);
}

/** Adds the page's rule to the policy of a cluster. */
function admit(cluster: TestCluster, other: TestCluster): Promise<void> {
  const rules = blockOf(CHECK, "yaml").replace("10.20.0.0/16", other.facts.podCidrs[0]!);
  return applyPolicy(cluster, parse(rules) as object[]);
}

async function moveMember(ordinal: number): Promise<void> {
  await stopMember(ordinal);
  await startMember(ordinal);
  await untilEtcdIsHealthy(ordinal);
}

describe("etcd moves between clusters that masquerade and have NetworkPolicies", ON_REAL_NODES, () => {
  const network = new AsyncDisposableStack();
  after(() => network.disposeAsync());

  before(async () => {
    await startExample();
    await follow("## Move a Deployment");
    await follow("## Prepare a StatefulSet");
    for (const cluster of [east, west]) await applyPolicy(cluster);
  });

  test("the check shows the policy and the masquerading while all members run", (t) =>
    withoutFailedWrites(t, async () => {
      const output = await shell.run(blockOf(CHECK, "sh"));
      t.diagnostic(output);
      assert.ok(matchesSample(blockOf(CHECK, "text"), output), output);
    }));

  test("the Service of the members lists the stand-in in no cluster", async () => {
    const standIn = await west.kubectl.ok("-n db get pod stand-in -o jsonpath={.status.podIP}");
    for (const cluster of [east, west]) {
      const answer = await cluster.exec("db", "lookup", "dig +short etcd.db.svc.cluster.local");
      const addresses = answer.trim().split("\n");
      assert.deepEqual([addresses.length, addresses.includes(standIn)], [3, false], answer);
    }
  });

  test("the check passes after the page's remedies", async () => {
    network.use(await useNetwork(UNMASQUERADED));
    await admit(east, west);
    await admit(west, east);
    await passCheck();
    await startClient(west);
    await untilAllMembersWork();
  });

  test("no write fails while two members move", (t) =>
    withoutFailedWrites(t, async () => {
      await moveMember(2);
      await moveMember(1);
    }));

  test("the last check and uninstall name the member that is left in east", async () => {
    assert.match(await shell.run(blockOf(REMOVE, "sh")), /^! west: .*NAMES .*east \(etcd-0\)/s);
    assert.match(await shell.run("causeway uninstall --context east --dry-run"), /^! .* db\/etcd: etcd-0$/m);
  });

  test("no write is lost while the last member moves, and east is removed", async (t) => {
    await withoutFailedWrites(t, () => moveMember(0));
    await stopClient(east);
    await withoutFailedWrites(t, () => follow(REMOVE));
    await assertConfirmedWritesStored();
  });
});
