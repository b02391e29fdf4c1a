import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../../commands.ts";
import { log } from "../../log.ts";
import { libraryPath, unpackDebian } from "../../programs/debian.ts";
import { daemonPids, stallMainThread } from "../../support/pod-processes.ts";
import { addRule } from "../../truth/faults.ts";
import { type Pod, until } from "./pods.ts";
import { exportPods } from "./service-cases.ts";
import { PORT } from "./shop.ts";
import type { Case } from "./stage.ts";

/** Linux completes a handshake by itself after 200 ms. */
const STALL_MS = 700;
const MIN_HANDSHAKES = 20;
/** The counter `Connections` includes those that the server makes internally at its start. */
const INTERNAL_CONNECTIONS = 2;

export const MARIADB: Case = {
  name: "MariaDB sees no connection from the checks, also while the daemon's main thread stalls",
  async run(stage) {
    const { server, client, shop, undo } = stage;
    const database = new MariaDb(
      await unpackDebian("mariadb", ["mariadb-server-core", "mariadb-client-core"], log),
      mkdtempSync(join(server.facts.folder, "mariadb-")),
    );
    const pods = await exportPods(stage, shop.namespace, "mariadb", undefined, database.podSpec());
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

/** A server without data, from Debian's unpacked packages. */
class MariaDb {
  readonly #root: string;
  readonly #folder: string;
  readonly #commonFlags: readonly string[];
  #ownConnections = 0;

  constructor(root: string, folder: string) {
    this.#root = root;
    this.#folder = folder;
    this.#commonFlags = ["--no-defaults", `--socket=${folder}/socket`];
  }

  podSpec(): object {
    const command = [
      "mariadbd",
      ...this.#commonFlags,
      `--datadir=${this.#folder}`,
      `--port=${PORT.port}`,
      "--user=root",
      "--skip-grant-tables",
      "--skip-name-resolve",
      "--skip-innodb",
      "--default-storage-engine=Aria",
    ];
    const env = Object.entries(this.#environment()).map(([name, value]) => ({ name, value }));
    return { containers: [{ name: "mariadb", image: "mariadb", command: ["env", ...command], env }] };
  }

  /** The connections that the server has counted since its start, without those of these queries. */
  async connections(): Promise<{ accepted: number; aborted: number }> {
    const query = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Aborted_connects', 'Connections')";
    const output = await run("mariadb", [...this.#commonFlags, "-Ne", query], {
      environment: this.#environment(),
    });
    const [aborted, all] = output.match(/\d+/g)!.map(Number) as [number, number];
    this.#ownConnections += 1;
    return { accepted: all - this.#ownConnections - INTERNAL_CONNECTIONS, aborted };
  }

  /** Packages that are already installed are not unpacked. */
  #environment(): Record<string, string> {
    const folders = [this.#root, ""].flatMap((root) => [`${root}/usr/sbin`, `${root}/usr/bin`]);
    return { PATH: folders.join(":"), LD_LIBRARY_PATH: libraryPath(this.#root) };
  }
}
