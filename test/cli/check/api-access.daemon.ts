/** The real programs lose their way to the API server, and `check` reads their log and status through a stand-in for kubectl. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import { fields, items } from "../../../src/text/json.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { awaitCommand } from "../common/expect-command.ts";
import { fakeCluster, podWith } from "../common/fake-cluster.ts";
import { readSecret, startEmptyApi } from "../install/empty-api.ts";

const CHECK = ["check", "--only=daemon", "--request-timeout=100s"] as const;
const STEP = /repair: .*causeway manifests --only network-policies \| kubectl --context east apply -f -\n/;

/** Runs a command of Causeway as a process until the end of the test. @returns a function that returns its output so far */
function start(parts: AsyncDisposableStack, ...args: readonly string[]): () => string {
  const child = spawn("src/cli/causeway", args, { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  let output = "";
  child.stdout.on("data", (chunk: Buffer) => {
    output += chunk.toString();
  });
  parts.defer(async () => {
    child.kill("SIGTERM");
    await closed;
  });
  return () => output;
}

test("check names the pods that cannot reach the API server, and the step, until they do", async () => {
  await using parts = new AsyncDisposableStack();
  const cluster = parts.use(await fakeCluster({}));
  const { folder } = cluster;
  const { server, api } = await startEmptyApi("east", folder, parts);
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } };
  await api.save(`/api/v1/namespaces/${NAMESPACE}`, namespace);

  const kubeconfig = structuredClone(server.kubeconfig("east"));
  const entry = fields(items(fields(kubeconfig).clusters)[0]).cluster as { server: string };
  const apiPort = Number(new URL(entry.server).port);
  let isBlocked = true;
  const gate = parts.use(
    createServer((client) => {
      if (isBlocked) return void client.resetAndDestroy();
      const upstream = connect(apiPort, "127.0.0.1").on("error", () => client.destroy());
      client
        .on("error", () => upstream.destroy())
        .pipe(upstream)
        .pipe(client);
    }).listen(0, "127.0.0.1"),
  );
  await once(gate, "listening");
  entry.server = `https://127.0.0.1:${(gate.address() as AddressInfo).port}`;
  writeFileSync(`${folder}/pods.kubeconfig`, JSON.stringify(kubeconfig));
  const listen = "127.0.0.1:0";
  const settings = {
    clusterId: "east",
    namespace: NAMESPACE,
    kubernetes: { kubeconfig: `${folder}/pods.kubeconfig`, context: "east" },
    tls: { certificateFile: `${folder}/tls.crt`, keyFile: `${folder}/tls.key`, caFile: `${folder}/ca.crt` },
    lameduckSeconds: 0,
    gossip: { listen },
    dns: { listen: [listen] },
    http: { listen },
    status: { listen },
  };
  writeFileSync(`${folder}/daemon.yaml`, JSON.stringify(settings));
  writeFileSync(`${folder}/quiet.yaml`, JSON.stringify({ ...settings, log: { level: "warn" } }));

  const controllerLog = start(parts, "certificate", `--config=${folder}/quiet.yaml`);
  cluster.answer("name=causeway-certificate", { items: [podWith({ ready: true }, "certificate")] });
  const replica = { ...podWith({ ready: false }), metadata: { name: "new" } };
  cluster.answer(/\/pods labelSelector=\S*name=causeway(?!-)/, { items: [replica] });
  const checkAfter = async (message: string): Promise<string> => {
    await eventually(message, () => controllerLog().includes(message));
    cluster.setLog(controllerLog());
    return (await causeway(...CHECK)).stdout;
  };
  const blocked = await checkAfter("does not answer");
  assert.match(blocked, /! ApiAccess: 1 pod cannot reach the API server.*\n +one: .*\n +A NetworkPolicy may/);
  assert.match(blocked, STEP);
  assert.match(controllerLog(), /"cluster":"east".*does not answer/);
  isBlocked = false;
  assert.doesNotMatch(await checkAfter("answers again"), /ApiAccess/);

  await eventually(
    "the certificate exists",
    async () => "tls.crt" in (await readSecret(api, "causeway-tls")),
  );
  for (const [name, text] of Object.entries(await readSecret(api, "causeway-tls")))
    writeFileSync(`${folder}/${name}`, text);
  isBlocked = true;
  const daemonLog = start(parts, "daemon", `--config=${folder}/daemon.yaml`);
  const findAddress = () => /"status":"(127\.0\.0\.1:\d+)"/.exec(daemonLog())?.[1];
  await eventually("the daemon listens", () => findAddress() !== undefined);
  writeFileSync(`${folder}/new.forward`, `Forwarding from ${findAddress()} -> 8310\n`);
  await awaitCommand("check --only daemon", 2, /! ApiAccess: 1 pod cannot .*\n +new: /, STEP);
});
