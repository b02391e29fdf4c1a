import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { parse } from "yaml";
import { shellCommand } from "../../../src/cli/common/text.ts";
import type { StatusReport } from "../../../src/cli/inspect/status/status-report.ts";
import { junitReport } from "../../../src/cli/verify/junit.ts";
import type { HttpSources } from "../../../src/http/server.ts";
import { facts, member } from "../../http/facts.ts";
import { sources } from "../../http/sources.ts";
import { CART } from "../../resolve/builders.ts";
import { causeway } from "../../support/run-command.ts";
import { expectCommand } from "./expect-command.ts";
import { fakeCluster } from "./fake-cluster.ts";

const TEXT = `\u001b[2J\u009b31m\r\nFORGED \u202e\u2028\u{e0041}\u007f <a>"' $(echo x)`;
const RAW = /(?!\n)[\p{C}\u2028]|^\s*FORGED/mu;

const leader: Partial<HttpSources> = {
  status: () =>
    facts({ members: [member("west", { verdict: "unreachable", cause: TEXT, addresses: [TEXT] })] }),
  explain: (service) => (service === CART ? { ...sources().explain(CART)!, conflicts: [TEXT] } : undefined),
  whyNotImported: () => TEXT,
  whatIf: async () => ({
    services: 1,
    nothing: [{ kind: "nothing", service: CART, before: TEXT }],
    lastResort: [],
    moved: [],
  }),
};

test("text from a cluster cannot control the terminal or start a line", async () => {
  await using _ = await fakeCluster({ leader });
  for (const line of [
    "status -o wide",
    "peers",
    "explain shop/cart",
    "explain shop/db",
    "whatif --without west",
    "check --only peers",
    "drain east",
  ]) {
    const { stdout } = await causeway(...line.split(" "), "--request-timeout=100s");
    assert.match(stdout, /\\u001b\[2J\\u009b31m\\u000d\\u000aFORGED/, line);
    assert.doesNotMatch(stdout, RAW, line);
  }
});

test("JSON and YAML have no control characters, and a parser gets the original text", async () => {
  await using _ = await fakeCluster({ leader });
  for (const [format, read] of [
    ["json", (text: string): unknown => JSON.parse(text)],
    ["yaml", (text: string): unknown => parse(text)],
  ] as const) {
    const output = await expectCommand(`status -o ${format}`, 1, /causeway.dev\/cli\/status\/v1/);
    assert.doesNotMatch(output, RAW);
    assert.equal((read(output) as { clusters: StatusReport[] }).clusters[0]?.peers[0]?.cause, TEXT);
  }
});

test("shellCommand passes any text to a program as one word", () => {
  assert.equal(execFileSync("sh", ["-c", shellCommand("printf", "%s", TEXT)], { encoding: "utf8" }), TEXT);
});

test("junitReport keeps a message inside its attribute", () => {
  const report = junitReport([
    { test: "dns", from: "east", to: "west", result: "failed", message: TEXT, seconds: 1 },
  ]);
  assert.match(report, /<failure message="[^"<>]*FORGED[^"<>]*"\/>/);
  assert.doesNotMatch(report, RAW);
});
