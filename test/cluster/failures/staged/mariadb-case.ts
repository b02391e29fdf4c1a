import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MariaDb } from "../../../support/mariadb.ts";
import { run } from "../../commands.ts";
import { daemonPids, stallMainThread } from "../../support/pod-processes.ts";
import { addRule } from "../../truth/faults.ts";
import { type Pod, until } from "./pods.ts";
import { exportPods } from "./service-cases.ts";
import { PORT } from "./shop.ts";
import type { Case } from "./stage.ts";

/** Linux completes a handshake by itself after 200 ms. */
const STALL_MS = 700;
const MIN_HANDSHAKES = 20;

export const MARIADB: Case = {
  name: "MariaDB sees no connection from the checks, also while the daemon's main thread stalls",
  async run(stage) {
    const { server, client, shop, undo } = stage;
    const database = await MariaDb.download(mkdtempSync(join(server.facts.folder, "mariadb-")));
    const containers = [
      { name: "mariadb", image: "mariadb", command: database.command("0.0.0.0", PORT.port) },
    ];
    const pods = await exportPods(stage, shop.namespace, "mariadb", undefined, { containers });
    const pod = pods[0]!;
    await until("MariaDB to start", () => database.connections());
    // A rule without an action only counts.
    await addRule([pod.node], `FORWARD -d ${pod.address} -s ${client.facts.podCidrs[0]} -p tcp --syn`, undo);

    await until("handshakes", async () => assert.ok((await countHandshakes(pod)) >= 2));
    const pids = await daemonPids(client);
    const before = await countHandshakes(pod);
    const apply = () =>
      until(`${MIN_HANDSHAKES} more handshakes`, async () => {
        using stalls = new DisposableStack();
        for (const pid of pids) stalls.use(stallMainThread(pid));
        await sleep(STALL_MS);
        assert.ok((await countHandshakes(pod)) >= before + MIN_HANDSHAKES);
      });
    await stage.expectNoMove({ apply });
    const seen = await database.connections();
    stage.notes.push(`${await countHandshakes(pod)} handshakes; MariaDB counted ${JSON.stringify(seen)}`);
    assert.deepEqual(seen, { accepted: 0, aborted: 0 });

    await client.exec(shop.namespace, shop.clientPod.name, `nc -z ${pod.address} ${PORT.port}`);
    await until("MariaDB to count an ordinary connection", async () =>
      assert.deepEqual(await database.connections(), { accepted: 1, aborted: 1 }),
    );
  },
};

async function countHandshakes({ node, address }: Pod): Promise<number> {
  const rules = await run("ip", ["netns", "exec", node.namespace, "iptables", "-w", "-nvxL", "FORWARD"]);
  return Number.parseInt(rules.split("\n").find((line) => line.includes(` ${address} `))!, 10);
}
