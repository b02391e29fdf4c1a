import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { parseStatusUrls } from "../../../src/cli/common/replicas.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { HANGS_AFTER_MS, until } from "../../support/until.ts";
import { fakeCluster, readyPod } from "./fake-cluster.ts";

async function openClient(): Promise<DaemonClient> {
  const { signal } = new AbortController();
  return new DaemonClient(await Kubectl.open("east"), {
    namespace: "mcs",
    statusPort: 8310,
    timeoutMs: HANGS_AFTER_MS,
    signal,
  });
}

const untilEnded = (pid: number) => until("kubectl has ended", () => !existsSync(`/proc/${pid}`));

test("DaemonClient shares one tunnel to the leader, replaces it when it ends, and closes it", async () => {
  await using cluster = await fakeCluster({ follower: {}, leader: {} });
  {
    await using client = await openClient();
    await Promise.all([client.status(), client.status()]);
    assert.equal(cluster.tunnels().length, 1);
    process.kill(cluster.tunnels()[0]!);
    await untilEnded(cluster.tunnels()[0]!);
    await client.status();
  }
  assert.deepEqual(cluster.calls().match(/pod\/.*/g), ["pod/leader :8310", "pod/leader :8310"]);
  await untilEnded(cluster.tunnels()[1]!);
});

test("DaemonClient opens no tunnel for a request that is pending when it is closed", async () => {
  await using cluster = await fakeCluster({ follower: {}, leader: {} });
  await using client = await openClient();
  await Promise.all([assert.rejects(client.status(), /aborted/), client[Symbol.asyncDispose]()]);
  assert.doesNotMatch(cluster.calls(), /port-forward/);
});

test("DaemonClient uses another replica if the leader does not answer", async () => {
  await using _ = await fakeCluster({ leader: undefined, follower: {} });
  await using client = await openClient();
  assert.equal((await client.status()).self.cluster, "east");
});

test("DaemonClient asks a new pod after a rollout, although the old leader still answers", async () => {
  await using cluster = await fakeCluster({ leader: {}, follower: {} });
  await using client = await openClient();
  await client.status();
  const metadata = { name: "leader", deletionTimestamp: "2026-01-01T00:00:00Z" };
  cluster.answer("/pods labelSelector", {
    items: [{ ...readyPod("leader"), metadata }, readyPod("follower")],
  });
  client.forgetReplica();
  await client.status();
  assert.deepEqual(cluster.calls().match(/pod\/.*/g), ["pod/leader :8310", "pod/follower :8310"]);
});

test("DaemonClient.replicas reuses the list of the last request, but no older one", async () => {
  await using cluster = await fakeCluster({ leader: {}, follower: {} });
  await using client = await openClient();
  const names = async () => (await client.replicas()).map(({ name }) => name);
  await client.status();
  assert.deepEqual(await names(), ["leader", "follower"]);
  assert.equal(cluster.calls().match(/labelSelector/g)?.length, 1);
  cluster.answer("/pods labelSelector", { items: [readyPod("leader"), readyPod("new")] });
  await client.status();
  assert.deepEqual(await names(), ["leader", "new"]);
});

test("DaemonClient names the error of each replica if none answers", async () => {
  await using _ = await fakeCluster({ leader: undefined, follower: undefined });
  await using client = await openClient();
  await assert.rejects(client.status(), /leader: .*pod not found; follower: .*pod not found/);
});

test("parseStatusUrls accepts only loopback addresses without a path", () => {
  assert.equal(parseStatusUrls("a=http://127.0.0.1:8301,b=http://[::1]:8311").length, 2);
  for (const url of [
    "http://west.example:80",
    "http://127.0.0.1:80@west.example",
    "http://127.0.0.1:80/stop?",
    "",
  ])
    assert.throws(() => parseStatusUrls(`a=${url}`), /must be a list of/);
});
