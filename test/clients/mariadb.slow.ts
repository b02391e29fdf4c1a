/** MariaDB logs each connection that ends before its login, and blocks a host after 100. Needs Debian's `apt-get`. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { completeHandshake, Handshakes } from "../../src/health/handshake/handshakes.ts";
import { waitFor } from "../cluster/wait.ts";
import { MariaDb } from "../support/mariadb.ts";

const WAIT = { timeoutMs: 60_000 };
const ROUNDS = 20;
const HANDSHAKES_PER_ROUND = 100;
/** Linux completes a handshake by itself after 200 ms. */
const STALL_MS = 500;

async function freeAddress(): Promise<{ host: string; port: number }> {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
}

test("MariaDB sees none of 2,000 handshakes, half of them while the main thread stalls", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-mariadb-"));
  await using parts = new AsyncDisposableStack();
  const database = await MariaDb.download(folder.path);
  const address = await freeAddress();
  const [program, ...args] = database.command(address.host, address.port);
  const server = spawn(program, args, { stdio: "ignore" });
  const ended = once(server, "exit");
  parts.defer(async () => {
    server.kill();
    await ended;
  });
  await waitFor("MariaDB to start", () => database.connections(), WAIT);

  const handshakes = parts.use((await Handshakes.start())!);
  for (let round = 0; round < ROUNDS; round += 1) {
    const attempts = Array.from({ length: HANDSHAKES_PER_ROUND }, () =>
      handshakes.attempt(address, WAIT.timeoutMs),
    );
    await Promise.resolve(); // The requests are sent to the thread.
    if (round % 2 === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
    assert.deepEqual(new Set(await Promise.all(attempts)), new Set(["accepted"]));
  }
  assert.deepEqual(await database.connections(), { accepted: 0, aborted: 0 });

  await completeHandshake(address, WAIT.timeoutMs);
  const hasCountedOne = async () => (await database.connections()).accepted === 1 || undefined;
  await waitFor("MariaDB to count an ordinary connection", hasCountedOne, WAIT);
});
