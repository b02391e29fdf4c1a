import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { Kubectl } from "../../src/cli/kubectl.ts";
import { fakeCluster } from "./common/fake-cluster.ts";

test("Kubectl reports a call that the time limit has stopped, also if a wrapper ends with status 0", async () => {
  await using cluster = await fakeCluster({});
  // The child keeps the output open until it is closed, as the real kubectl behind a wrapper does.
  writeFileSync(`${cluster.folder}/kubectl`, "#!/bin/sh\nwhile printf ' '; do sleep 0.1; done &\n");
  await using kubectl = new Kubectl("east", { timeoutMs: 1_000 });
  await assert.rejects(kubectl.run(["logs", "pod/one"]), /no answer within 1 s/);
});
