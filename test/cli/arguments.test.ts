import assert from "node:assert/strict";
import { test } from "node:test";
import { parseArguments } from "../../src/cli/arguments.ts";
import { loadCommand, SUMMARIES } from "../../src/cli/commands.ts";
import { COMMON_OPTIONS } from "../../src/cli/common/command.ts";
import { Printer } from "../../src/cli/common/printer.ts";
import { Session, type SessionOptions } from "../../src/cli/common/session.ts";
import { parseSeconds } from "../../src/cli/options.ts";
import { decodeReason, encodeReason } from "../../src/model/drain-reason.ts";
import { expectCommand } from "./common/expect-command.ts";
import { fakeCluster } from "./common/fake-cluster.ts";

const parse = (line: string) => ({
  ...parseArguments(line.split(" "), { ...COMMON_OPTIONS, yes: { type: "boolean" } }).values,
});

test("parseArguments accepts the spellings of kubectl", () => {
  for (const line of ["-o json", "-ojson", "-o=json", "--output json", "--output=json", "-o yaml -o=json"])
    assert.deepEqual(parse(line), { output: "json" }, line);
  assert.deepEqual(parse("--yes=true -n=shop"), { yes: true, namespace: "shop" });
  assert.deepEqual(parse("--yes --yes=false"), {});
  assert.throws(() => parse("--contxt east"), /did you mean --context\?/);
});

test("parseArguments reports an unknown letter and a missing value in its own words", () => {
  for (const [line, message] of [
    ["-A", "Option -A is unknown (see --help)"],
    ["-n", "Option --namespace needs a value (see --help)"],
    [
      "--context --yes",
      "Option --context needs a value. Write --context=VALUE if it begins with a dash (see --help)",
    ],
  ] as const)
    assert.throws(() => parse(line), { message });
});

test("parseArguments joins the values of a repeated list", () => {
  assert.deepEqual(parse("--contexts a,b --contexts=c,a"), { contexts: ["a", "b", "c"] });
});

test("status reports every context of a repeated --contexts, also if the flags stand first", async () => {
  await using _ = await fakeCluster({ leader: {} });
  await expectCommand("--contexts=a status --contexts b -o wide", 0, /context a,/, /context b,/);
});

test("every command describes all its options, takes the common ones, and has one status for wrong use", async () => {
  for (const name of SUMMARIES.keys()) {
    const command = await loadCommand(name);
    if (command === undefined) continue;
    for (const option of Object.keys({ ...COMMON_OPTIONS, ...command.options }))
      assert.ok(
        (option in command.options && command.help.includes(`--${option}`)) || option === "namespace",
        `${name} --${option}`,
      );
    await expectCommand(
      `${name} --nope`,
      command.help.includes("3 no answer or wrong use") ? 3 : 2,
      /--nope is unknown/,
    );
  }
});

test("parseSeconds reads the durations of Go, days and plain seconds", () => {
  const cases = {
    "1h30m": 5_400,
    "1m30s": 90,
    "1.5h": 5_400,
    "1.1m": 66,
    "500ms": 1,
    "0s": 0,
    "1d": 86_400,
    "90": 90,
  };
  for (const [text, seconds] of Object.entries(cases))
    assert.equal(parseSeconds("--for", text), seconds, text);
  for (const text of ["", "h", "1h30", "-1s", "1 h", "1e3", "2d"])
    assert.throws(() => parseSeconds("--for", text), /--for must be/, text);
});

test("encodeReason stores any text as printable ASCII, and decodeReason restores it", () => {
  const reason = "Wartung für Köln 🚧";
  assert.match(encodeReason(reason), /^[ -~]+$/);
  assert.equal(decodeReason(encodeReason(reason)), reason);
});

test("Session.waitFor reports what a long wait is waiting for, and is silent about a short one", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const output = new Printer("table");
  const error = t.mock.method(output, "error", () => {});
  const session = new Session(
    { waitTimeoutMs: 120_000, signal: new AbortController().signal } as SessionOptions,
    output,
  );
  const times = [1_000, 4_000, 8_000, 9_000];
  await session.waitFor(
    async () => (nowMs = times.shift()!),
    (atMs) => (atMs < 9_000 ? "the pods" : undefined),
  );
  assert.deepEqual(
    error.mock.calls.map((call) => call.arguments),
    [["Waiting for the pods (4s of at most 2m)"]],
  );
});
