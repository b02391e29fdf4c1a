/** Checks every command that a page or a message suggests. `clients/operate/advice.kubectl.ts` runs those for incidents. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { PROJECT } from "../../deploy/release/project.ts";
import { findOption } from "../../src/cli/arguments.ts";
import { loadCommand, splitCommand } from "../../src/cli/commands.ts";
import { readDemoOptions } from "../../src/demo/options.ts";
import { messageOf } from "../../src/model/errors.ts";
import { causeway } from "../support/run-command.ts";
import { type FakeCluster, fakeCluster } from "./common/fake-cluster.ts";
import { commandsInCalls, commandsInMessages, commandsInPage, type Words } from "./suggested-commands.ts";

/** These commands check their options further when they run, and do nothing but call kubectl. */
const SAFE_TO_RUN = new Set(
  "status services peers explain history trace whatif export check verify docs drain undrain pause resume promote game-day join rotate-ca".split(
    " ",
  ),
);
/** With these options, a command would use files or a pod, or repeat its requests. */
const UNSAFE_OPTIONS = /^(-f|-w|--(filename|junit|faults|in-cluster|wait|watch))\b/;

/** @returns undefined if the parser accepts the command */
async function whyNotParsed(words: Words): Promise<string | undefined> {
  const { name = "", args } = splitCommand(words);
  const command = await loadCommand(name);
  try {
    if (words.includes("--help") || /^(--)?version$|^daemon$|^command$/.test(name)) return undefined;
    if (name === "demo") readDemoOptions(args);
    else if (command === undefined) return "There is no such command";
    else command.parse(args);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** @returns undefined if the command succeeds, or gets as far as its first request, which fails */
async function whyRefused(words: Words, cluster: FakeCluster): Promise<string | undefined> {
  const why = await whyNotParsed(words);
  if (why !== undefined || !SAFE_TO_RUN.has(words[0]!) || words.some((word) => UNSAFE_OPTIONS.test(word)))
    return why;
  const before = cluster.calls();
  const { code, stderr } = await causeway(...words);
  return code === 0 || cluster.calls() !== before ? undefined : stderr.trim();
}

type Finder = (text: string, path: string) => Promise<readonly Words[]> | readonly Words[];

async function listRefused(
  patterns: readonly string[],
  find: Finder,
  check = whyRefused,
): Promise<readonly string[]> {
  await using cluster = await fakeCluster({});
  cluster.answer("", "The connection to the server was refused");
  const results = new Map<string, string | undefined>();
  const refused: string[] = [];
  for (const path of globSync([...patterns], { cwd: PROJECT }))
    for (const words of await find(readFileSync(PROJECT + path, "utf8"), path)) {
      const line = words.join(" ");
      if (!results.has(line)) results.set(line, await check(words, cluster));
      if (results.get(line) !== undefined) refused.push(`${path}: causeway ${line}: ${results.get(line)}`);
    }
  assert.ok(results.size >= 15, `only ${results.size} commands were found`);
  return refused;
}

/** Whether a text only names a command or one of its options, as in "`causeway drain --service` also predicts the effect". */
async function isOnlyNamed([name = "", ...args]: Words): Promise<boolean> {
  const options = (await loadCommand(name))?.options;
  return options !== undefined && args.every((word) => findOption(options, word) !== undefined);
}

test("every command in a runbook and in the list of problems is complete, and is accepted", async () => {
  assert.deepEqual(
    await listRefused(["deploy/runbooks/**/*.md", "deploy/manual/reference/problems.md"], commandsInPage),
    [],
  );
});

test("every command in the other pages is accepted", async () => {
  const check: typeof whyRefused = async (words, cluster) =>
    (await isOnlyNamed(words)) ? undefined : whyRefused(words, cluster);
  assert.deepEqual(await listRefused(["README.md", "deploy/**/*.md"], commandsInPage, check), []);
});

test("every command in a message, an alert or a chart is complete, and is accepted", async () => {
  // The list of problems has the commands of `step-commands.ts` together with their contexts.
  const find: Finder = (text, path) => (path.endsWith("/step-commands.ts") ? [] : commandsInMessages(text));
  assert.deepEqual(
    await listRefused(
      ["src/**/*.{ts,js,html}", "deploy/{components,charts,dashboards}/**/*.{yaml,txt,ts}"],
      find,
    ),
    [],
  );
});

test("every command that another command formats is accepted by the parser", async () => {
  assert.deepEqual(await listRefused(["src/cli/**/*.ts"], commandsInCalls, whyNotParsed), []);
});

test("a suggestion with a mistake is found, also in a sentence", async () => {
  await using cluster = await fakeCluster({});
  const found = [
    ...commandsInPage(
      "Run `kubectl causeway drain`, or `drain west --service shop/cart --local`.\n```sh\ncauseway stauts\n```",
    ),
    ...(await commandsInMessages('"Run causeway verify now, or causeway docs no-such-page."')),
    ...commandsInCalls('session.suggest(context, "undrain", cluster, "--lokal")'),
  ];
  assert.equal(found.length, 6);
  for (const words of found) assert.notEqual(await whyRefused(words, cluster), undefined, words.join(" "));
});
