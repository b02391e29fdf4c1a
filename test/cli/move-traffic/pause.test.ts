import assert from "node:assert/strict";
import { test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import { facts } from "../../http/facts.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

const READ_MEMBER = "/clustersetmembers/east";

test("pause during a pause waits until the daemon reports the new end", async () => {
  const [oldEnd, newEnd] = ["2026-11-24T03:10:00.000Z", "2026-11-24T05:00:00.000Z"];
  let readsAfterWrite = 0;
  const status = () => {
    if (cluster.calls().includes("PATCH")) readsAfterWrite += 1;
    const pause = { endsAtMs: Date.parse(readsAfterWrite > 1 ? newEnd : oldEnd), reason: "" };
    return facts({ self: { ...facts().self, pause } });
  };
  await using cluster = await fakeCluster({ leader: { status } });
  cluster.answer(READ_MEMBER, { metadata: {}, spec: { pause: {} } });
  await expectCommand("pause --for 2h", 0, new RegExp(`paused until ${newEnd}`));
});

test("pause fails if an old CRD drops the field", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  cluster.answer(READ_MEMBER, { metadata: {}, spec: {} });
  await expectCommand("pause", 3, /upgrade the CRD/);
});

test("resume removes the pause although the daemon is too old to know it", async (t) => {
  await using cluster = await fakeCluster({ leader: {} });
  const status = buildStatus(facts());
  const { checks: _, ...self } = status.self;
  t.mock.method(DaemonClient.prototype, "status", async () => ({ ...status, self }));
  await expectCommand("pause", 3, /too old/);
  await expectCommand("resume --dry-run", 0, /the checks are not paused/);
  assert.doesNotMatch(cluster.calls(), /PATCH/);
  await expectCommand("resume", 0, /the checks are not paused/);
  assert.match(cluster.calls(), /PATCH .*"pause":null/);
});
