/** The commands with a login plugin, and with the surroundings in which `kubectl proxy` fails. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { loginByPlugin } from "../../support/login-plugin.ts";
import { PROJECT_FOLDER, ShellCommand } from "../../support/shell.ts";
import { findProxies, refuseProxy, setVariable, wrapKubectl } from "../wrappers.ts";
import { CONTEXTS, useDemo } from "./demo.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, folder } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});

function usePlugin(t: TestContext, script?: string): ReturnType<typeof loginByPlugin> {
  const login = loginByPlugin(demo.kubeconfig, folder, script);
  setVariable(t, "KUBECONFIG", login.kubeconfig);
  return login;
}

test("a login that reads a code from the terminal asks once", async (t) => {
  await awaitCommand(`check ${CONTEXTS}`, 0);
  usePlugin(t, `[ -t 0 ] || exit 1; printf 'Code: ' >&2; read -r code; [ "$code" = 1234 ] || exit 1`);
  using check = new ShellCommand("src/cli/causeway check --request-timeout=100s", { hasTerminal: true });
  await check.answer(/Code: /, "1234\n");
  assert.equal(await check.ended(), 0, check.output);
  assert.equal(check.output.match(/Code: /g)?.length, 1);
});

test("an expired login shows the advice of its plugin", async (t) => {
  usePlugin(t, "echo 'The session has expired. Run: cloud login' >&2; exit 1");
  assert.doesNotMatch(await expectCommand("status", 3, /Run: cloud login/), /HTTP 500/);
});

for (const prefix of ["error: ", "F0104 10:00:00.000000 7 cred.go:145] "])
  test(`a login plugin's error is shown even if it begins with "${prefix}", like a line of kubectl`, async (t) => {
    usePlugin(t, `echo '${prefix}the session has expired' >&2; exit 1`);
    assert.doesNotMatch(await expectCommand("status", 3, /the session has expired/), /proxy_server/);
  });

test("a kubeconfig that does not exist is reported as missing, unless it is one file of a list", async (t) => {
  const typo = `${folder}/typo.yaml`;
  for (const contexts of ["", " --context east", " --all-contexts"])
    await expectCommand(`status --kubeconfig ${typo}${contexts}`, 3, /typo\.yaml does not exist/);
  setVariable(t, "KUBECONFIG", `${typo}:${demo.kubeconfig}`);
  await expectCommand("status --context mars", 3, /No context is called mars; known are/);
  await expectCommand("peers", 0);
});

test("an unknown context gets a suggestion or the known contexts, without the arguments of kubectl", async () => {
  await expectCommand(
    "status --context esat",
    3,
    /^\? esat: No context is called esat: did you mean east\?\n$/,
  );
  await expectCommand(
    "drain west --context mars",
    3,
    /No context is called mars; known are east, north, west\n$/,
  );
});

test("status works if TMPDIR cannot hold a socket, because it is read-only or its path is too long", async (t) => {
  const long = `${folder}/${"long".repeat(30)}`;
  mkdirSync(long);
  setVariable(t, "TMPDIR", long);
  await expectCommand("status", 0);
  assert.deepEqual(readdirSync(long), []);
  // Even root cannot create a folder there.
  process.env.TMPDIR = "/dev/null";
  await expectCommand("status", 0);
});

test("no proxy and no socket outlive a command that is killed, also behind a wrapper", async (t) => {
  wrapKubectl(t, "");
  const TMPDIR = `${folder}/killed`;
  mkdirSync(TMPDIR);
  using command = spawn(
    `${PROJECT_FOLDER}src/cli/causeway`,
    ["status", "--watch", "--request-timeout=100s"],
    { env: { ...process.env, TMPDIR } },
  );
  await once(command.stdout, "data");
  assert.equal(findProxies(TMPDIR).length, 2, "the wrapper and kubectl");
  command.kill("SIGKILL");
  await eventually(async () => {
    assert.deepEqual(findProxies(TMPDIR), []);
    assert.deepEqual(
      readdirSync(TMPDIR).filter((name) => name.startsWith("causeway-")),
      [],
    );
  });
});

test("status --watch uses the new token after the user has logged in again", async () => {
  const kubeconfig = `${folder}/renewed.kubeconfig`;
  const valid = readFileSync(demo.kubeconfig, "utf8");
  writeFileSync(kubeconfig, valid.replaceAll(/(token"?: *"?)/g, "$1expired"));
  using watch = new ShellCommand(`exec src/cli/causeway status --watch --kubeconfig=${kubeconfig}`);
  await watch.answer(/log in again/, "");
  writeFileSync(kubeconfig, valid);
  await watch.answer(/✓ east/, "");
});

test("the commands read and write through a wrapper that refuses kubectl proxy", async (t) => {
  refuseProxy(t);
  for (const line of ["check", "pause", "resume", "verify -n shop --only=dns"]) await expectCommand(line, 0);
});

test("each command logs in once for each context", async (t) => {
  const login = usePlugin(t);
  for (const line of [
    "status",
    "services",
    "explain shop/cart",
    "whatif west",
    "check",
    "drain west --yes",
    "undrain west",
    "promote shop/cart --to=east --yes",
  ]) {
    await expectCommand(`${line} ${CONTEXTS}`, 0);
    assert.equal(login.takeCount(), demo.clusters.length, line);
  }
});
