/** Runs the commands of the manual as they are written. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { commandsOf } from "../../clients/documents.ts";
import { plainInstallation, readManual } from "../../clients/install/manual.ts";
import { openClusters } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { exportAndReachOrders, Shell, startShop, WAIT } from "./user.ts";

const { clusters } = openClusters();
const [east, west] = ["east", "west"].map((name) => clusters.find(({ id }) => id === name));
assert.ok(east && west);
const shell = new Shell();

test("after the installation with plain manifests and openssl, a pod reaches a service of the other cluster", async () => {
  await shell.run(plainInstallation());
  await east.kubectl.ok("get validatingadmissionpolicybinding causeway");
  await startShop(shell, east, west);
  await exportAndReachOrders(shell, east, west);
});

test("the removal with kubectl alone withdraws the exports and leaves no derived Service", async () => {
  await shell.run(commandsOf(readManual("topics/manifests"), "## Uninstall with kubectl"));
  assert.equal(await east.kubectl.ok("-n shop get services,serviceimports -o name"), "service/orders\n");
  await waitFor(
    "the import to be deleted",
    async () => (await west.serviceImport("shop", "orders")) === undefined || undefined,
    WAIT,
  );
});
