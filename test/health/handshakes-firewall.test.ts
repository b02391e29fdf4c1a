import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { NEEDS_IPV6 } from "../support/ipv6.ts";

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
  const { stdout } = await run(`${setup}\n"${process.execPath}" --input-type=module -e '${program}'`);
  return stdout.trim().split("\n");
}

const NEEDS_ROOT = "needs root, iproute2 and iptables";

test("Handshakes that reuse their ports are four flows, and others are one each", async (t) => {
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

test("Handshakes report a response that comes after the timeout", async (t) => {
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

test(
  "Handshakes tell RST from ICMP, silence and a missing route, in both IP families",
  NEEDS_IPV6,
  async (t) => {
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
  },
);
