import { test } from "node:test";
import { openClusters } from "../support/test-cluster.ts";
import { expectReleasedPods, openShellWithRelease, releaseCommands } from "./local-release.ts";
import { exportAndReachOrders, startShop } from "./user.ts";

const { clusters } = openClusters();
const [server, client] = [clusters[0]!, clusters[1]!];
const shell = await openShellWithRelease();

test("from the registry alone, Helm installs two clusters whose pods reach each other's services", async (t) => {
  await startShop(shell, server, client);
  t.diagnostic(await shell.run(releaseCommands("Install a release with Helm")));
  await exportAndReachOrders(shell, server, client);
  for (const cluster of [server, client]) await expectReleasedPods(cluster);
});
