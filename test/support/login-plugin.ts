import { readFileSync, writeFileSync } from "node:fs";
import { parse } from "yaml";

export interface PluginLogin {
  readonly kubeconfig: string;
  /** Returns how often the plugin has run since the last call. */
  takeCount(): number;
}

const API_VERSION = "client.authentication.k8s.io/v1";

/**
 * Copies the kubeconfig of a test, so that its users get their credentials from a login plugin.
 * @param script shell commands that the plugin runs first
 */
export function loginByPlugin(source: string, folder: string, script = ""): PluginLogin {
  const config = parse(readFileSync(source, "utf8")) as { users: { user: Record<string, unknown> }[] };
  const [kubeconfig, log] = [`${folder}/plugin.kubeconfig`, `${folder}/logins`];
  for (const entry of config.users) {
    const credential = {
      apiVersion: API_VERSION,
      kind: "ExecCredential",
      status: { token: entry.user.token },
    };
    const args = ["-c", `echo >> '${log}'\n${script}\nprintf %s "$0"`, JSON.stringify(credential)];
    entry.user = {
      exec: { apiVersion: API_VERSION, command: "/bin/sh", args, interactiveMode: "IfAvailable" },
    };
  }
  writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
  writeFileSync(log, "");
  return {
    kubeconfig,
    takeCount() {
      const { length } = readFileSync(log);
      writeFileSync(log, "");
      return length;
    },
  };
}
