import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import type { TestContext } from "node:test";

/** Sets a variable of this process for one test. */
export function setVariable(t: TestContext, name: string, value: string): void {
  const before = process.env[name];
  process.env[name] = value;
  t.after(() => {
    if (before === undefined) delete process.env[name];
    else process.env[name] = before;
  });
}

/** Puts a script in the place of kubectl for one test. After these commands, it runs the former kubectl as its child. */
export function wrapKubectl(t: TestContext, commands: string): void {
  const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-wrapper-`);
  t.after(() => folder.remove());
  const script = `#!/bin/sh\n${commands}\nPATH='${process.env.PATH}' kubectl "$@"\n`;
  writeFileSync(`${folder.path}/kubectl`, script, { mode: 0o755 });
  setVariable(t, "PATH", `${folder.path}:${process.env.PATH}`);
}

export function refuseProxy(t: TestContext): void {
  wrapKubectl(t, 'case " $* " in *" proxy "*) echo "proxy is not allowed here" >&2; exit 1 ;; esac');
}

/** The ids of the processes of `kubectl proxy` whose socket is below a folder. */
export function findProxies(folder: string): readonly string[] {
  return readdirSync("/proc").filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(`--unix-socket=${folder}/`);
    } catch {
      return false;
    }
  });
}
