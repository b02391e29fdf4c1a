import { type ChildProcess, spawn, spawnSync } from "node:child_process";

/** Small images have no `pgrep`. In `/proc/PID/stat`, the program's name in parentheses is followed by the state and the parent's id. */
const LIST_CHILDREN = `children() {
  if command -v pgrep > /dev/null; then pgrep -P "$1"; return; fi
  for file in /proc/[0-9]*/stat; do
    read -r line < "$file" || continue
    case "\${line##*) }" in ?" $1 "*) echo "\${line%% *}" ;; esac
  done
}`;

/**
 * If kubectl is a wrapper script, the real one is its child. A process group of their own would be simpler to end, but would take
 * the terminal from logins that open `/dev/tty`.
 */
const KILL_TREE = `${LIST_CHILDREN}
stop() { for child in $(children "$1"); do stop "$child"; done; kill -9 "$1"; }; stop "$1"`;

export function killTree(pid: number): void {
  spawnSync("/bin/sh", ["-c", KILL_TREE, "sh", String(pid)], { stdio: "ignore" });
}

/**
 * Ends a child and removes its folder if this process dies first, as by SIGKILL. A watchdog waits for the end of a pipe, which the
 * kernel then closes.
 */
export function endWithThisProcess(child: ChildProcess, folder = ""): void {
  if (child.pid === undefined) return;
  const script = `read -r _; ${KILL_TREE}; [ -z "$2" ] || rm -rf -- "$2"`;
  const watchdog = spawn("/bin/sh", ["-c", script, "causeway-watchdog", String(child.pid), folder], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  watchdog.on("error", () => child.kill("SIGKILL"));
  // Another process can get the child's id afterwards.
  child.once("exit", () => watchdog.kill("SIGKILL"));
}
