/** Tests a third cluster that has the same id as west but a different CA. Each test depends on the tests before it. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { useEmptyClusters } from "./empty-clusters.ts";
import { ok, refused } from "./expect-task.ts";

const { east, west, startThird } = await useEmptyClusters();
const third = await startThird();
const INSTALL = "install --image=registry.example/causeway:1 --no-wait";
const JOIN_THIRD = "join --contexts=east,third --timeout=5m";
const CONNECTED = `Context "east" is connected to another cluster with the id "west", at ${west.host}:`;

before(async () => {
  for (const { id } of [east, west]) await ok(`${INSTALL} --context=${id}`);
  await ok(`${INSTALL} --context=third --cluster-id=west`);
  await ok("join --contexts=east,west --timeout=2m");
  await eventually(
    "third has an identity",
    async () => (await third.member("west"))?.status?.addresses !== undefined,
  );
});

test("status and check name both contexts", async () => {
  const problem = /DuplicateClusterId:? west: Contexts third and west lead to different clusters/;
  await awaitCommand("status --all-contexts", 2, problem);
  await expectCommand("check --only=daemon --all-contexts", 2, problem);
});

test("join refuses, and says that the new cluster may need its own id", async () => {
  await refused(
    JOIN_THIRD,
    new RegExp(`${RegExp.escape(CONNECTED)}.*"third" has another CA, and may need its own id`),
  );
});

test("join --replace says that it evicts the running cluster, and continues without a terminal", async () => {
  await expectCommand(
    `${JOIN_THIRD} --replace`,
    0,
    new RegExp(RegExp.escape(CONNECTED)),
    /--replace evicts the running "west"/,
  );
  const [accepted, own] = await Promise.all([east.member("west"), third.member("west")]);
  assert.equal(accepted?.spec?.trustBundle, own?.status?.trustBundle);
});
