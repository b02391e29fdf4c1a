/** The daemon of east runs in a project that Rancher isolates. Gossip arrives there, but the health check of west does not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { OTHER_PROJECT, projectIsolation, SYSTEM_PROJECT } from "../../cli/check/project-isolation.ts";
import { assertNoWarning, east, installAndJoin, runSuggested, untilPrints } from "./clusterset.ts";
import { applyText } from "./recipes.ts";

test("check names the policies that keep a peer from port 7301, and its repair opens that port", async (t) => {
  await east.kubectl.ok("create namespace causeway-system");
  await east.kubectl.ok(`label namespace causeway-system ${OTHER_PROJECT}`);
  await east.kubectl.ok(`label namespace kube-system ${SYSTEM_PROJECT}`);
  const policies = projectIsolation(["10.10.1.0", "10.10.2.0"]);
  await applyText(east, policies.map((policy) => JSON.stringify(policy)).join("\n"));
  await installAndJoin();

  const output = await untilPrints(
    "check --contexts east,west",
    1,
    /PathNotVerified: east: /,
    /! DaemonAccess: the health check of west does not reach port 7301 of the daemon \(in east\)/,
    /A NetworkPolicy may block it.*np-default/,
  );
  t.diagnostic(output);
  assert.doesNotMatch(output, /health check of east/);
  await runSuggested(output, /causeway manifests --only network-policies.* apply -f -/);
  await untilPrints("check --contexts east,west", 0, /pods reach the pods of 1 of 1 peer/);
  await assertNoWarning();
});
