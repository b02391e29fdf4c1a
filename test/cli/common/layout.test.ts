import assert from "node:assert/strict";
import { test } from "node:test";
import { SUMMARIES } from "../../../src/cli/commands.ts";
import { fitTable, wrapLine } from "../../../src/cli/common/layout.ts";
import { facts, imported, member } from "../../http/facts.ts";
import { causeway, causewayInColumns } from "../../support/run-command.ts";
import { fakeCluster } from "./fake-cluster.ts";

const wordsOf = (text: string) => new Set(text.split(/\s+/));

test("reports and help fit into 60 columns, except commands to copy, and lose no word", async () => {
  const members = [member("west", { verdict: "unreachable", cause: "no answer ".repeat(20) })];
  const imports = [{ imported: imported("shop/cart") }];
  await using _ = await fakeCluster({ leader: { status: () => facts({ members, imports }) } });
  const helps = [...SUMMARIES.keys()]
    .filter((name) => !/^(demo|daemon)$/.test(name))
    .map((name) => `help ${name}`);
  const reports = [
    "status --services -o wide",
    "peers",
    "check --only peers",
    "explain shop/cart",
    "whatif west",
  ];
  for (const line of [...reports.map((each) => `${each} --request-timeout=100s`), "help", ...helps]) {
    const { stdout } = await causewayInColumns(60, ...line.split(" "));
    const tooLong = stdout
      .split("\n")
      .filter((each) => each.length > 60 && !/^ +(next: +)?(\S*causeway|kubectl) /.test(each));
    assert.deepEqual(tooLong, [], line);
    assert.deepEqual(wordsOf(stdout), wordsOf((await causeway(...line.split(" "))).stdout), line);
  }
});

test("wrapLine indents below the mark or the last column, and never breaks a command", () => {
  assert.deepEqual(wrapLine("  ! one two three", 12), ["  ! one two", "    three"]);
  assert.deepEqual(wrapLine(`  --for  ${"word ".repeat(7)}end`, 40), [
    `  --for  ${"word ".repeat(5)}word`,
    "         word end",
  ]);
  assert.deepEqual(wrapLine("To end it: kubectl causeway undrain west", 20), [
    "To end it:",
    "  kubectl causeway undrain west",
  ]);
});

test("fitTable continues with a further table that repeats the first column", () => {
  const rows = [
    ["NAME", "AAAA", "BBBB"],
    ["x", "1", "2"],
  ];
  assert.deepEqual(fitTable({ rows }, 12), ["NAME  AAAA", "x     1", "", "NAME  BBBB", "x     2"]);
});

test("fitTable wraps a cell below its column, also if the cell has a gap of two spaces", () => {
  const rows = [["east", `! a  ${"word ".repeat(7)}end`]];
  assert.deepEqual(fitTable({ rows }, 40), [`east  ! a  ${"word ".repeat(5)}word`, "        word end"]);
});

test("the help lists every command for users once, by task, and hides those that only Causeway runs", async () => {
  const { stdout } = await causeway("--help");
  assert.deepEqual(stdout.match(/(?<=^ {2})\S+/gm)?.sort(), [...SUMMARIES.keys()].sort());
  assert.match(stdout, /^Plan and move traffic:\n {2}whatif/m);
  assert.doesNotMatch(stdout, /verify-probe/);
  assert.match((await causeway("verify-probe", "--help")).stdout, /Usage: causeway verify-probe/);
});
