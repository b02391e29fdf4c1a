import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { pino } from "pino";
import { Joiner } from "../../../src/controllers/joiner/joiner.ts";
import type { ApiRequest, KubeClient } from "../../../src/kubernetes/client/client.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { connectInPod } from "../../../src/setup/pod-client.ts";
import { causeway } from "../../support/run-command.ts";
import { emptyReply, FORBIDDEN, type Reply, requestLine, responseOf } from "../common/fake-api.ts";
import { NEW_CA, OLD_CA } from "../install/authorities.ts";
import { FAILURE, MARKER, Reads } from "./reads.ts";

const INTERVAL_MS = 10_000;
const NAMES = ["east", "west", "north"];

/** The server's path identifies the cluster. No request reaches the network. */
function kubeconfigOf(name: string): string {
  return JSON.stringify({
    "current-context": name,
    contexts: [{ name, context: { cluster: name } }],
    clusters: [{ name, cluster: { server: `http://127.0.0.1:1/${name}` } }],
  });
}

function ownMember(name: string, trustBundle: string): object {
  return { metadata: { name }, status: { trustBundle, addresses: [`${name}.example:7300`] } };
}

/** The joiner removes such a member at once if its Cluster is absent. */
function drainedMember(name: string): object {
  return {
    metadata: { name, labels: { "causeway.dev/joiner": "default" } },
    spec: { drain: { reason: "Cluster API is deleting the cluster" } },
  };
}

/** West was deleted and created again, south is gone, and north has no id yet. The clusters ignore writes. */
const REPLIES: Readonly<Record<string, Reply>> = {
  "/clusters ": { items: NAMES.map((name) => ({ metadata: { name, uid: name } })) },
  ...Object.fromEntries(
    NAMES.map((name) => [`/${name}-kubeconfig `, { data: { value: btoa(kubeconfigOf(name)) } }]),
  ),
  "^east .*members ": {
    items: [ownMember("east", OLD_CA.pem), drainedMember("west"), drainedMember("south")],
  },
  "^west .*members ": { items: [ownMember("west", NEW_CA.pem)] },
  "/services/causeway-dns ": { spec: { clusterIP: "192.0.2.53" } },
  "/configmaps/causeway ": { data: { "daemon.yaml": "dns: {zones: [clusterset.local, fleet.example]}" } },
  "/configmaps/coredns ": {
    metadata: { namespace: "kube-system", name: "coredns", resourceVersion: "1" },
    data: { Corefile: ".:53 {\n kubernetes cluster.local\n reload\n}\n" },
  },
};

/** Runs `joiner` for two rounds. @returns its log, and the writes of each round without the Events */
async function runJoiner({ mock }: TestContext, reads: Reads, replies = REPLIES) {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-joiner-`);
  const kubeconfig = `${folder.path}/kubeconfig`;
  writeFileSync(kubeconfig, kubeconfigOf("management"));
  const log: string[] = [];
  const rounds: Set<string>[] = [];
  await using client = await connectInPod("", kubeconfig);
  mock.method(
    Object.getPrototypeOf(client) as KubeClient,
    "request",
    async function (this: KubeClient, request: ApiRequest) {
      const line = requestLine(request, this.server.split("/").at(-1)!);
      if (request.method !== "GET") {
        if (!request.path.endsWith("/events")) rounds.at(-1)!.add(line);
      } else if (rounds.length === 1 && reads.record(line) === "fails") return FAILURE.response;
      return responseOf(
        Object.entries(replies).find(([pattern]) => line.match(pattern))?.[1] ?? emptyReply(request),
      );
    },
  );
  const reconcile = Reflect.get(Joiner.prototype, "reconcile");
  mock.method(Joiner.prototype, "reconcile", function (this: Joiner) {
    if (rounds.push(new Set()) === 2) process.emit("SIGHUP", "SIGHUP");
    return reconcile.call(this);
  });
  mock.method(pino, "destination", () => ({ write: (line: string) => log.push(line) }));
  mock.method(systemClock, "wall", () => 0);
  const sleep = Reflect.get(systemClock, "sleep");
  mock.method(systemClock, "sleep", (ms: number, signal?: AbortSignal) =>
    sleep(ms === INTERVAL_MS ? 0 : ms, signal),
  );
  const { code, stderr } = await causeway("joiner", "--namespace=default", `--kubeconfig=${kubeconfig}`);
  mock.reset();
  assert.equal(code, 0, stderr);
  return { log: log.join(""), first: rounds[0]!, second: rounds[1]! };
}

test("joiner logs each failed read, writes nothing else because of it, and recovers in the next round", async (t) => {
  const reads = new Reads();
  const control = await runJoiner(t, reads);
  for (const write of [
    /^west POST .*"east"/m,
    /^east DELETE .*south/m,
    /^north POST .*clusterproperties/m,
    /coredns .*fleet/,
  ])
    assert.match([...control.first].join("\n"), write);
  for (const read of reads.all) {
    const { log, first, second } = await runJoiner(t, new Reads(read));
    assert.ok(log.includes(MARKER), `${read} is not named:\n${log}`);
    assert.deepEqual([...first.difference(control.first)], [], read);
    assert.deepEqual(second, control.first, read);
  }
});

test("joiner continues without the permission for DaemonSets, and logs once what it skips", async (t) => {
  const { log, first } = await runJoiner(t, new Reads(), { ...REPLIES, "^west .*/daemonsets ": FORBIDDEN });
  assert.deepEqual(first, (await runJoiner(t, new Reads())).first);
  assert.equal(log.match(/"cluster":"west".*may not list daemonsets/g)?.length, 1, log);
});
