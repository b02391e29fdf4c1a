import assert from "node:assert/strict";
import { after, test } from "node:test";
import { DEPLOY_FOLDER } from "../../../src/setup/deploy-files.ts";
import { RUNBOOKS } from "../../deploy/runbooks.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { commandsOf } from "../documents.ts";
import { openShop } from "./shop.ts";

const shop = await openShop();
after(() => shop[Symbol.asyncDispose]());

/** The embedded API server lacks these resources. */
const NOT_SERVED = /networkpolicies|resourcequotas|webhookconfigurations/;
/** The arguments of kubectl in all code blocks, each command once. Those that only read come first. */
const COMMANDS = new Set(
  ["## Diagnosis", "## Mitigation"]
    .flatMap((heading) => [...RUNBOOKS.values()].flatMap((text) => commandsOf(text, heading).split("\n")))
    .filter((line) => line !== "" && !NOT_SERVED.test(line))
    .map((line) => line.replace(/^kubectl | +#.*|'/g, "")),
);
const {
  plugin = [],
  logs = [],
  others = [],
} = Object.groupBy(COMMANDS, (command) => {
  if (command.startsWith("causeway ")) return "plugin";
  return command.includes(" logs ") ? "logs" : "others";
});

test("every causeway command of the runbooks succeeds", async () => {
  assert.notEqual(plugin.length, 0);
  // A drain is refused while a service runs only in that cluster.
  await shop.kubectl.ok("--context west -n shop delete serviceexport db");
  for (const command of plugin)
    await eventually(command, async () => {
      const [line = "", field] = command.split(" | jq .clusters[].");
      const { code, stdout, stderr } = await causeway(...line.split(" ").slice(1));
      // Status 1 is a warning, such as a slow handshake on a busy machine.
      assert.ok(code <= 1, stdout + stderr);
      if (field !== undefined) assert.ok(field in JSON.parse(stdout).clusters[0], stdout);
      return stdout !== "";
    });
});

test("the kubectl commands of the runbooks succeed, and find the objects of the manifests", async () => {
  // The embedded API server has no logs, so these commands run before there are pods, and their selectors afterwards.
  for (const command of logs) await shop.kubectl.ok(command);
  await shop.kubectl.ok(
    "apply",
    ["daemon", "dns/service", "certificate-controller"].map(
      (name) => `--filename=${DEPLOY_FOLDER}${name}.yaml`,
    ),
  );
  for (const command of [...logs.map((each) => each.replace(/logs (-l \S+).*/, "get pods $1")), ...others])
    await eventually(command, async () => (await shop.kubectl.ok(command)) !== "");
});
