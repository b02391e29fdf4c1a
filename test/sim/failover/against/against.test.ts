import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { DaemonError } from "../../../../src/model/errors.ts";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { LAST_RELEASE } from "../../../released/released.ts";
import { importReleased, whyNoRelease } from "../../../released/source.ts";
import { CART } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { CLIENT_FACTS } from "../client-facts.ts";
import { OwnScene, podAt } from "../own-pods/own-scene.ts";
import { compareTraces } from "./differences.ts";
import { Recording, type Trace } from "./recording.ts";
import { extractVersion, loadVersion, ROOT, type Version } from "./version.ts";

const skip = whyNoRelease();
const EXAMPLE = `${import.meta.dirname}/example-scene.ts`;

function simulate(...options: readonly string[]) {
  return spawnSync(process.execPath, [`${import.meta.dirname}/../main.ts`, ...options], { encoding: "utf8" });
}

/** A new NetworkPolicy answers the daemon's handshakes to one pod with RST. The pod still works for its clients. */
async function recordPartialPolicy(version: Version): Promise<Trace> {
  using recording = new Recording(version);
  await using scene = new OwnScene(seededRandom("policy"), DEFAULT_RULES);
  scene.export(CART, ["10.1.1.1", "10.1.2.1", "10.1.3.1"].map(podAt), [podAt("10.2.1.1")]);
  CLIENT_FACTS.set(scene.cluster.api, { describe: () => "a policy" });
  await scene.restart();
  await scene.run(10_000);
  scene.network.fail(({ host }) => host === "10.1.3.1", "refused");
  await scene.run(30_000);
  return recording.traces[0]!;
}

test("a recording shows the traffic that today's daemon moves, and a release without checks does not", {
  skip,
}, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-against-`);
  extractVersion(folder.path, LAST_RELEASE);
  const released = await loadVersion(folder.path);
  const release = await recordPartialPolicy({
    ...released,
    start: ({ network: _network, ...options }) => released.start(options),
  });
  const today = await recordPartialPolicy(await loadVersion());
  const [moved, warned] = compareTraces(today, release, []).regressions;
  assert.match(moved!, /^today's code moves healthy traffic for \d\d s longer\n/);
  assert.match(
    moved!,
    /shop\/cart, port http: reaches 10.1.1.1 10.1.2.1 .*instead of 10.1.1.1 10.1.2.1 10.1.3.1 \(a policy\)/,
  );
  assert.match(warned!, /^today's code warns for \d\d s longer\n/);
  assert.deepEqual(compareTraces(release, today, []).regressions, []);
  assert.ok(release.writes.get("services")! > 0);

  const errors = await importReleased<{ DaemonError: typeof DaemonError }>(folder.path, "model/errors.ts");
  assert.ok(Object.create(DaemonError.prototype) instanceof errors.DaemonError, "errors of the API server");
  assert.ok(!(new Error() instanceof errors.DaemonError));
});

test("sim:failover --against --scene passes for a scene that is the same in both versions", { skip }, () => {
  const { status, stdout } = simulate("--against=last", `--scene=${EXAMPLE}`);
  assert.match(stdout, new RegExp(`^no unintended difference from ${LAST_RELEASE}$`, "m"));
  assert.equal(status, 0);
});

test("sim:failover --against --scene fails for a scene that is worse today", { skip }, () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-against-`);
  // The example, in which only the daemon of the release sees the failure.
  writeFileSync(
    `${folder.path}/scene.mjs`,
    `import { Network } from "${ROOT}test/health/network.ts";
    if (process.env.SCENE_VERSION === "${ROOT}") Network.prototype.fail = () => {};
    await import("${EXAMPLE}");`,
  );
  const { status, stderr } = simulate("--against=last", `--scene=${folder.path}/scene.mjs`);
  assert.match(
    stderr,
    /^scene 1: today's code loses connections for \d\d s longer\n.*reaches 10.1.1.1 10.1.1.2 /,
  );
  assert.equal(status, 1);
});

test("sim:failover --against refuses a commit before the last release", { skip }, () => {
  const { status, stderr } = simulate("--against=ae2a2ca2");
  assert.match(
    stderr,
    /^--against must be a commit of this clone, from the last release \(\w+\) on: got "ae2a2ca2"/,
  );
  assert.equal(status, 2);
});
