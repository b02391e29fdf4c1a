/** Follows deploy/manual/topics/move.md, while a client in each cluster writes to the etcd that it moves. */
import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { until } from "../failures/staged/pods.ts";
import { WAIT } from "../install/user.ts";
import { unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { restartCoreDns } from "../truth/faults.ts";
import {
  assertConfirmedWritesStored,
  clients,
  follow,
  ORDINALS,
  passCheck,
  read,
  startClient,
  startExample,
  startMember,
  stopClient,
  stopMember,
  untilAllMembersWork,
  untilEtcdIsHealthy,
  withoutFailedWrites,
  writesOf,
} from "./etcd-move.ts";
import { east, ON_REAL_NODES, shell, untilHealthy, west } from "./shop.ts";

let members: string;

function nameOf(ordinal: number): string {
  return `etcd-${ordinal}.etcd.db.svc.cluster.local.`;
}

function dig(cluster: TestCluster, query: string): Promise<string> {
  return cluster.exec("db", clients.get(cluster)!, `dig ${query}`);
}

function addressInWest(ordinal: number): Promise<string> {
  return west.kubectl.ok(`-n db get pod etcd-${ordinal} -o jsonpath={.status.podIP}`);
}

/**
 * Lets CoreDNS cache `cluster.local` for 30 s, which kubeadm turns off. Also scales it to one replica, because the page's
 * loop ends as soon as one replica has the new address.
 */
async function enableDnsCache(cluster: TestCluster): Promise<void> {
  const { kubectl } = cluster;
  const original = await kubectl.ok("-n kube-system get configmap coredns -o jsonpath={.data.Corefile}");
  const Corefile = original.replaceAll(/^ *disable (success|denial) cluster\.local\n/gm, "");
  await kubectl.ok("-n kube-system patch configmap coredns -p", [JSON.stringify({ data: { Corefile } })]);
  await kubectl.ok("-n kube-system scale deployment coredns --replicas=1");
  await restartCoreDns(cluster);
}

/** Waits until both clusters deny the name of a pod that runs nowhere, and east has just cached that answer. */
async function untilDenied(ordinal: number): Promise<void> {
  for (const cluster of [west, east]) {
    const check = async () => {
      const response = await dig(cluster, nameOf(ordinal));
      assert.match(response, /status: NXDOMAIN/);
      // Only a cache counts the TTL down from 30.
      if (cluster === east) assert.match(response, /\s2\d\s+IN\s+SOA\s/);
    };
    await until(`${cluster.id} to deny ${nameOf(ordinal)}`, check, WAIT.timeoutMs);
  }
}

async function untilOrdersAnswers(client: TestCluster, server: TestCluster): Promise<void> {
  const check = async () => {
    const response = await client.exec("db", clients.get(client)!, "nc -w 2 orders.shop 80 < /dev/null");
    assert.ok(isOf(server, /pod ip (\S+)/.exec(response)?.[1] ?? assert.fail(response)), response);
  };
  await until(`a response of orders in ${server.id}`, check, WAIT.timeoutMs);
}

describe("an application moves from east to west", ON_REAL_NODES, () => {
  before(async () => {
    await startExample();
    members = await read(east, "members");
    assert.match(members, /https:\/\/etcd-2\.etcd\.db\.svc\.cluster\.local:2380/);
  });

  test("as a control, no write fails during a rolling restart", (t) =>
    withoutFailedWrites(t, () =>
      shell.run(
        "kubectl -n db rollout restart statefulset etcd; kubectl -n db rollout status statefulset etcd",
        east,
      ),
    ));

  test("the name of the Deployment leads to west afterwards", async () => {
    await untilOrdersAnswers(east, east);
    await follow("## Move a Deployment");
    await untilOrdersAnswers(east, west);
  });

  test("no write fails in either cluster while the members of etcd move, although east caches NXDOMAIN", async (t) => {
    await enableDnsCache(east);
    await follow("## Prepare a StatefulSet");
    await startClient(west);
    await untilAllMembersWork();
    await withoutFailedWrites(t, async () => {
      await passCheck();
      for (const ordinal of ORDINALS) {
        await stopMember(ordinal);
        await untilDenied(ordinal);
        await startMember(ordinal);
        // The page's loop has waited for the name in each cluster, so the first lookup has the new address.
        for (const cluster of [east, west])
          assert.equal(
            (await dig(cluster, `+short ${nameOf(ordinal)}`)).trim(),
            await addressInWest(ordinal),
          );
        await untilEtcdIsHealthy(ordinal);
        await untilAllMembersWork();
      }
    });
    for (const cluster of [east, west]) assert.ok(isOf(west, writesOf(cluster).at(-1)!.address!));
    assert.equal(await read(west, "members"), members);
  });

  test("without forwarded reverse ranges, a moved member keeps the reverse name that etcd checks", async () => {
    const names = await dig(east, `+short -x ${await addressInWest(0)}`);
    assert.ok(names.split("\n").includes(nameOf(0)), names);
  });

  test("west works while east is cut off, and has every confirmed write", async (t) => {
    await stopClient(east);
    await using _cut = await unplug(east.facts.nodes);
    await withoutFailedWrites(t, async () => {
      await west.kubectl.ok(
        "wait clustersetmember east --for=jsonpath={.status.verdict}=unreachable --timeout=4m",
      );
      await untilOrdersAnswers(west, west);
    });
    await assertConfirmedWritesStored();
  });

  test("no write fails while east is removed", async (t) => {
    await untilHealthy();
    await stopClient(east);
    await withoutFailedWrites(t, () => follow("## Remove the old cluster"));
  });
});
