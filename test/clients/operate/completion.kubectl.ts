import assert from "node:assert/strict";
import { mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, test } from "node:test";
import { shellCommand } from "../../../src/cli/common/text.ts";
import { startEmptyApi } from "../../cli/install/empty-api.ts";
import { causeway } from "../../support/run-command.ts";
import { PROJECT_FOLDER, ShellCommand } from "../../support/shell.ts";
import { findKubectl } from "../kubectl.ts";

const EKS = "arn:aws:eks:eu-west-1:1:cluster/prod";
const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-completion-`)).path;
await startEmptyApi("east", folder, parts);
writeFileSync(`${folder}/eks`, JSON.stringify({ contexts: [{ name: EKS, context: {} }] }));
for (const name of ["causeway", "kubectl-causeway", "kubectl_complete-causeway"])
  symlinkSync(`${PROJECT_FOLDER}src/cli/${name}`, `${folder}/${name}`);
Object.assign(process.env, {
  HOME: folder,
  TERM: "dumb",
  KUBECONFIG: `${folder}/east.kubeconfig:${folder}/eks`,
  PATH: `${folder}:${dirname(await findKubectl())}:${process.env.PATH}`,
});

/** What is typed before Tab, and the words after it. */
const LINES = {
  "--context east unin": "--context east uninstall",
  "check --context=arn:aws:e": `check --context=${EKS}`,
  "join --contexts east,ar": `join --contexts east,${EKS}`,
  [`identity -f ${folder}/ek`]: `identity -f ${folder}/eks`,
};

test("__complete offers commands, options, choices and the namespaces of the named context", async () => {
  for (const [line, expected] of Object.entries({
    wha: "whatif\tpredict the loss of clusters, regions or zones",
    "status --wat": "--watch",
    "status -o=j": "json",
    "check --only dns,da": "dns,daemon",
    "completion z": "zsh",
    "explain --context east -n kube-sy": "kube-system",
    "explain --contexts 'e*t' -n kube-sy": "kube-system",
  }))
    assert.equal((await causeway("__complete", ...line.split(" "))).stdout, `${expected}\n:4\n`, line);
  assert.equal((await causeway("__complete", "drain", "--context=missing", "")).stdout, ":4\n");
});

test("kubectl completes the arguments of kubectl causeway", async () => {
  using kubectl = new ShellCommand("kubectl __complete causeway rotate-ca --fini");
  assert.equal(await kubectl.ended(), 0);
  assert.match(kubectl.output, /^--finish\n:4\n/m);
});

for (const [shell, setUp] of [
  ["bash --norc -i", "source <(causeway completion bash)"],
  ["zsh -f -i", "autoload -U compinit; compinit -u -D; source <(causeway completion zsh)"],
] as const)
  test(`Tab completes a line in ${shell.split(" ")[0]}`, async () => {
    using terminal = new ShellCommand(shell, { hasTerminal: true });
    await terminal.answer(/[$#%] /, `${setUp}; bindkey -e; echo READY$?\n`);
    for (const [at, [typed, completed]] of Object.entries(LINES).entries()) {
      // Ctrl-A moves to the start of the line, so that the shell prints the completed line instead of running it.
      await terminal.answer(/READY\d/, `causeway ${typed}\t\x01echo LINE$((${at})) \n`);
      await terminal.answer(new RegExp(`^LINE${at} .*\n`, "m"), "");
      assert.ok(terminal.output.includes(`\nLINE${at} causeway ${completed}\n`), terminal.output);
    }
    await terminal.answer(/READY/, "exit\n");
  });

test("fish completes a line", async () => {
  for (const [typed, completed] of Object.entries(LINES)) {
    using fish = new ShellCommand(
      shellCommand("fish", "-c", `causeway completion fish | source; complete -C 'causeway ${typed}'`),
    );
    assert.equal(await fish.ended(), 0, fish.output);
    assert.equal(fish.output.split(/[\t\n]/)[0], completed.split(" ").at(-1));
  }
});
