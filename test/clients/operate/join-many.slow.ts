import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { test } from "node:test";
import { untilDaemonsReady } from "../../../src/demo/ready.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { findKubectl } from "../kubectl.ts";

const FIRST_PORT_BASE = 11_300;

test("join prints the equal results of four clusters once, and repeats the pattern in its next step", async (t) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-join-`);
  const places = ["a", "b", "c", "d"].map((name) => ({
    id: `prod-${name}`,
    region: "eu",
    zones: ["eu-a"],
    examples: [],
  }));
  const kubectl = await findKubectl();
  await using demo = await startDemoOnFreePorts(FIRST_PORT_BASE, {
    folder: folder.path,
    places,
    isSeparate: true,
  });
  await untilDaemonsReady(demo, new AbortController().signal);
  Object.assign(process.env, {
    KUBECONFIG: demo.kubeconfig,
    KUBECACHEDIR: `${folder.path}/cache`,
    PATH: `${dirname(kubectl)}:${process.env.PATH}`,
  });
  const output = await expectCommand(
    "join --contexts prod-* --timeout 5m",
    0,
    /^✓ one cluster accepts the other in 12 of 12 directions, for all namespaces except /m,
    /^- nothing checks the path between pods in 12 of 12 directions: This daemon does not run in a pod/m,
    / verify --contexts 'prod-\*'$/m,
  );
  t.diagnostic(output);
  assert.doesNotMatch(output, /prod-a accepts|pods of prod-a/);
});
