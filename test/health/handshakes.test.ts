import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { constants } from "node:os";
import { test } from "node:test";
import { promisify } from "node:util";
import { completeHandshake, Handshakes } from "../../src/health/handshake/handshakes.ts";
import { resultOfError } from "../../src/health/handshake/result.ts";
import { HalfOpenSockets } from "../../src/health/handshake/sockets.ts";

const skip = process.platform !== "linux" && "needs Linux";
const TIMEOUT_MS = 60_000;

async function listen(host: string) {
  const server = createServer((socket) => socket.on("error", () => {}).destroy()).listen(0, host);
  await once(server, "listening");
  const seen = { count: 0 };
  server.on("connection", () => {
    seen.count += 1;
  });
  return Object.assign(server, { seen, at: { host, port: (server.address() as AddressInfo).port } });
}

test("Handshakes reach a server that sees no connection, also while the main thread stalls", {
  skip,
}, async () => {
  await using handshakes = (await Handshakes.start())!;
  await using server = await listen("127.0.0.1");
  const attempts = Array.from({ length: 300 }, () => handshakes.attempt(server.at, TIMEOUT_MS));
  await Promise.resolve();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  assert.deepEqual(new Set(await Promise.all(attempts)), new Set(["accepted"]));
  await Promise.all([completeHandshake(server.at, TIMEOUT_MS), once(server, "connection")]);
  // A busy machine can pause the thread, too. It starts 16 handshakes at a time.
  assert.ok(server.seen.count <= 1 + 16, `the server saw ${server.seen.count} of 301 connections`);
});

test("HalfOpenSockets continues a handshake whose errno has been overwritten", { skip }, async () => {
  await using server = await listen("127.0.0.1");
  for (const errno of [0, constants.errno.EAGAIN, constants.errno.ETIMEDOUT]) {
    const sockets = new HalfOpenSockets({ ...(await import("node:ffi")), getInt32: () => errno });
    for (const [host, result] of [
      [1, "accepted"],
      [2, "refused"],
    ] as const) {
      sockets.start([[0, [127, 0, 0, host], server.at.port, TIMEOUT_MS]]);
      assert.equal(sockets.wait(TIMEOUT_MS)[0]?.[1], result);
    }
  }
});

test("Handshakes and completeHandshake report a closed port as refused", { skip }, async () => {
  await using handshakes = (await Handshakes.start())!;
  await using server = await listen("127.0.0.1");
  // The port is in use for 127.0.0.1, so no other test listens on it for all addresses.
  const closed = { ...server.at, host: "127.0.0.2" };
  assert.equal(await handshakes.attempt(closed, TIMEOUT_MS), "refused");
  assert.equal(await completeHandshake(closed, TIMEOUT_MS), "refused");
});

/** Runs code with `handshakes` and a server on port 4, in a new network namespace. @returns undefined without the privileges */
async function runIsolated(rules: string, code: string): Promise<readonly string[] | undefined> {
  const run = (script: string) => promisify(execFile)("unshare", ["--net", "sh", "-ec", script]);
  const setup = `ip link set lo up\n${rules}`;
  if (!(await run(setup).catch(() => undefined))) return undefined;
  const program = `
    import { execSync } from "node:child_process";
    import { createServer } from "node:net";
    import { Handshakes } from "${new URL("../../src/health/handshake/handshakes.ts", import.meta.url).href}";
    const server = createServer().listen(4).unref();
    const handshakes = await Handshakes.start();
    ${code}
    await handshakes[Symbol.asyncDispose]();`;
  const { stdout } = await run(`${setup}\n${process.execPath} --input-type=module -e '${program}'`);
  return stdout.trim().split("\n");
}

const NEEDS_ROOT = "needs root, iproute2 and iptables";

test("Handshakes that reuse their ports are four flows, and others are one each", { skip }, async (t) => {
  const lines = await runIsolated(
    `iptables -A INPUT -p tcp --syn -m hashlimit --hashlimit-name flows --hashlimit-upto 1/hour --hashlimit-mode srcport --hashlimit-burst 1 -j ACCEPT`,
    `for (const reusesPort of [true, false]) {
      const results = new Set();
      execSync("iptables -Z");
      for (let left = 100; left > 0; left -= 1)
        results.add(await handshakes.attempt({ host: "127.0.0.1", port: 4 }, 60000, { reusesPort }));
      console.log([...results].join(), /\\d+/.exec(execSync("iptables -vxL INPUT 1"))[0]);
    }`,
  );
  if (lines === undefined) return t.skip(NEEDS_ROOT);
  assert.equal(lines[0], "accepted 4");
  assert.ok(Number(lines[1]!.split(" ")[1]) > 90, lines.join());
});

test("Handshakes report a response that comes after the timeout", { skip }, async (t) => {
  const lines = await runIsolated(
    "iptables -A INPUT -p tcp --dport 4 --syn -m statistic --mode nth --every 2 --packet 0 -j DROP",
    `const late = Promise.withResolvers();
    console.log(await handshakes.attempt({ host: "127.0.0.1", port: 4 }, 50, { waitMs: 60000, onLate: late.resolve }));
    await late.promise;
    console.log("late");`,
  );
  if (lines === undefined) return t.skip(NEEDS_ROOT);
  // A pause of the thread turns the timeout into no result.
  assert.match(lines.join(), /^(timedOut|unknown|accepted),late$/);
});

test("Handshakes tell RST from ICMP, silence and a missing route, in both IP families", {
  skip,
}, async (t) => {
  const rules = `for tables in iptables ip6tables; do
      $tables -A INPUT -p tcp --dport 2 -j REJECT; $tables -A INPUT -p tcp --dport 3 -j DROP
    done`;
  const code = `
    for (const host of ["127.0.0.1", "::1"])
      for (const port of [1, 2, 3, 4]) {
        let result = "unknown";
        while (result === "unknown") result = await handshakes.attempt({ host, port }, port === 3 ? 50 : 60000);
        console.log(result);
      }
    console.log(await handshakes.attempt({ host: "10.0.0.1", port: 1 }, 60000));`;
  const lines = await runIsolated(rules, code);
  if (lines === undefined) return t.skip(NEEDS_ROOT);
  const each = ["refused", "rejected", "timedOut", "accepted"];
  assert.deepEqual(lines, [...each, ...each, "rejected"]);
});

test("resultOfError takes no evidence from a lack of ports, buffers, memory or descriptors", () => {
  for (const code of ["EADDRNOTAVAIL", "ENOBUFS", "ENOMEM", "EMFILE"])
    assert.equal(resultOfError(code), "unknown");
});
