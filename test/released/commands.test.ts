/** What users' files and scripts rely on, beyond the names that `interface.json` records. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { parse } from "yaml";
import type { ConfigMap } from "../../src/setup/object-types.ts";
import { expectCommand } from "../cli/common/expect-command.ts";
import { fakeCluster } from "../cli/common/fake-cluster.ts";
import { MemoryCluster } from "../cli/install/memory-cluster.ts";
import { causeway } from "../support/run-command.ts";

test("install --config keeps a blank group as 0.6.0 does, and resets a null group as 0.7.0 does", async (t) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
  const east = new MemoryCluster(t);
  const advertiseAfter = async (...files: readonly string[]): Promise<unknown> => {
    const flags = files.map((text, at) => {
      writeFileSync(`${folder.path}/${at}.yaml`, text);
      return `--config=${folder.path}/${at}.yaml`;
    });
    await east.expect(`install --image=causeway:1 --no-dns --no-wait ${flags.join(" ")}`, 0, "…");
    return parse((east.objects.get("ConfigMap/causeway") as ConfigMap).data!["daemon.yaml"]!).gossip
      .advertise;
  };
  const gateway = "gossip: {advertise: [gw.example.org:7300]}";
  const blank = "gossip:\n  # heartbeatMs: 1500\n";
  for (const reset of ["gossip: null", "gossip: ~"]) {
    assert.deepEqual(await advertiseAfter(gateway, blank), ["gw.example.org:7300"]);
    assert.deepEqual(await advertiseAfter(blank), ["gw.example.org:7300"]);
    assert.deepEqual(await advertiseAfter(reset), ["auto"]);
  }
});

test("JSON has an entry for each context as in 0.6.0, and the text counts each cluster once as in 0.7.0", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  for (const [context, uid] of Object.entries({ east: "1", north: "2", east2: "1" }))
    cluster.answer(`${context} GET /api/v1/namespaces/kube-system`, { metadata: { uid } });
  const contexts = "--contexts=east,north,east2";
  for (const line of [
    "status",
    "peers",
    "services",
    "explain shop/cart",
    "whatif --without west",
    "check --only dns",
  ]) {
    const [name = "", ...args] = line.split(" ");
    const { stdout } = await causeway(name, ...args, contexts, "--output=json", "--request-timeout=100s");
    const [east, north, ...others] = JSON.parse(stdout)[name === "services" ? "contexts" : "clusters"];
    assert.deepEqual(
      [east.context, north.context, others],
      ["east", "north", [{ ...east, context: "east2", sameAs: "east" }]],
      line,
    );
  }
  await expectCommand(`status ${contexts}`, 0, / 2 clusters /);
});
