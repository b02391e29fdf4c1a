import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { status } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { enterOwnNetwork } from "../../support/own-network.ts";
import { describeClients } from "../../xds/client-cases.ts";
import { type Call, type ClientProgram, NODE_CLIENT } from "../../xds/grpc-client.ts";
import { NETWORKS, openScene } from "../../xds/scene.ts";

const GRPCIO = "grpcio==1.86.1";
const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const FOLDER = pathOf("../../../.causeway/xds-clients");
const PROGRAMS: readonly ClientProgram[] = [
  NODE_CLIENT,
  { name: "grpcio", command: [`${FOLDER}/python/bin/python`, pathOf("client.py")] },
  { name: "grpc-go", command: [`${FOLDER}/go-client`] },
];

const configure = await enterOwnNetwork(async () => {
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: pathOf("go"), stdio: ["ignore", "ignore", "inherit"] });
  run("python3", "-m", "venv", `${FOLDER}/python`);
  run(`${FOLDER}/python/bin/pip`, "install", "--quiet", "--only-binary", ":all:", GRPCIO);
  run("go", "build", "-buildvcs=false", "-o", `${FOLDER}/go-client`, ".");
  return {};
});

describeClients(configure, PROGRAMS);

test("after a silent death, the calls succeed again within a second of its detection", async (context) => {
  await using scene = await openScene(configure, PROGRAMS);
  scene.setPolicy({ tiers: [{ type: "Clusters", clusters: ["west"] }] });
  await scene.explains("west 100; east 100");
  scene.startClients();
  await scene.callsGoTo("west");

  // The connections to the backends stay open, so only the daemon can move the calls.
  configure(`iptables -A INPUT -d ${NETWORKS.west}.0/24 -j DROP`);
  context.after(() => configure("iptables -F")); // The sockets of the backends could not close otherwise.
  scene.west.daemon.kill("SIGSTOP");
  let detectedMs = 0;
  await eventually("east finds west unreachable", async () => {
    const peer = (await status(scene.east)).peers.find(({ cluster }) => cluster === "west");
    detectedMs = Date.parse(peer?.since ?? "");
    return peer?.verdict === "unreachable";
  });
  await scene.callsGoTo("east");
  for (const { name, calls } of scene.clients) {
    const tookMs = firstOfFinalSuccesses(calls).startMs - detectedMs;
    context.diagnostic(`${name}: calls succeed ${tookMs} ms after the detection`);
    assert.ok(tookMs < 1_000, `${name} needs ${tookMs} ms`);
  }
});

/** Returns the call from which on east has answered all calls. Calls to the dead backends are missing, or have failed. */
function firstOfFinalSuccesses(calls: readonly Call[]): Call {
  const answered = calls
    .filter(({ result }) => result.startsWith("east"))
    .sort((a, b) => a.number - b.number);
  const settled = answered.slice(0, -50); // The newest calls can finish out of order.
  return settled.findLast(({ number }, at) => settled[at - 1]?.number !== number - 1)!;
}
