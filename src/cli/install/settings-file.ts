/** `install --config FILE`: the settings that the Helm chart has under `config`. */
import { isDeepStrictEqual } from "node:util";
import { type Document, isMap, Scalar } from "yaml";
import { findFileProblems, readSettingsFiles } from "../../config/read-config.ts";
import { readSetting } from "../../setup/daemon-settings.ts";
import { usageError } from "../../setup/usage-error.ts";
import { isJsonObject } from "../../text/json.ts";
import { PlainScalar } from "../../text/plain-scalar.ts";

/** Values by the keys of their settings, such as `failover.default`. `null` stands for the default. */
export type Settings = ReadonlyMap<string, unknown>;

const DEFAULT_PORT = "the Services and readiness probes use the default port";
/** The chart refuses the same keys. */
const REFUSED_KEYS: ReadonlyMap<string, string> = new Map([
  ["clusterId", "use --cluster-id"],
  ["clusterset", "use --clusterset"],
  ...["gossip", "dns", "http", "checks"].map((group) => [`${group}.listen`, DEFAULT_PORT] as const),
  ["nodeAgent.namespace", "use --node-agent"],
  ["outside.listen", "it also needs a Service (see causeway docs outside)"],
  ["xds.listen", "it also needs a Service (see causeway docs xds)"],
]);

/** @throws DaemonError CONFIG_INVALID with all problems of the single settings */
export function readSettings(paths: readonly string[]): {
  readonly settings: Settings;
  readonly blankGroups: ReadonlySet<string>;
  readonly warnings: readonly string[];
} {
  if (paths.includes("")) throw usageError("--config must name a file");
  const { values, blankGroups, problems, warnings } = readSettingsFiles(paths);
  const refused = [...REFUSED_KEYS].flatMap(([key, why]) =>
    (values.get(key) ?? null) !== null ? `${key} is not allowed: ${why}` : [],
  );
  const isValuesFile = problems.some((problem) => problem.startsWith("key config in "));
  refuse(
    isValuesFile
      ? ["it has the values of the chart: keep only the keys below config"]
      : [...problems, ...refused],
  );
  // `dns: null` must not reset a key that no file could set again.
  return { settings: new Map([...values].filter(([key]) => !REFUSED_KEYS.has(key))), blankGroups, warnings };
}

/**
 * Replaces the given settings as a whole, and keeps all others.
 * @param defaults the settings of a new installation, which null restores
 * @returns the keys that null has changed
 */
export function applySettings(document: Document, settings: Settings, defaults: Document): readonly string[] {
  const reset: string[] = [];
  for (const [key, value] of settings) {
    const path = key.split(".");
    if (value === null && !isDeepStrictEqual(readSetting(document, key), readSetting(defaults, key)))
      reset.push(key);
    removeSetting(document.contents, path);
    const node = value === null ? defaults.getIn(path, true) : document.createNode(withScalars(value));
    if (node === undefined) continue;
    for (let length = 1; length < path.length; length += 1)
      if (!isMap(document.getIn(path.slice(0, length))) && document.hasIn(path.slice(0, length)))
        document.deleteIn(path.slice(0, length));
    document.setIn(path, node);
  }
  return reset;
}

/** @throws DaemonError CONFIG_INVALID if the daemon would not start with this configuration */
export function checkCombination(settingsText: string): void {
  refuse(findFileProblems(settingsText, "ConfigMap causeway"));
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0)
    throw usageError(
      "--config is invalid, so nothing was changed:",
      ...problems.map((each) => `  - ${each}`),
    );
}

/** Removes each spelling of a key: the daemon accepts `log: {level: …}` as well as `log.level: …`. */
function removeSetting(node: unknown, path: readonly string[]): void {
  if (!isMap(node)) return;
  node.delete(path.join("."));
  for (let length = 1; length < path.length; length += 1)
    removeSetting(node.get(path.slice(0, length).join("."), true), path.slice(length));
}

/** Keeps what each scalar means to the daemon: `1.10` stays as written, and a text gets quotes. */
function withScalars(value: unknown): unknown {
  if (value instanceof PlainScalar) return value.text;
  if (value === null) return "null";
  if (typeof value === "string") return quoted(value);
  if (Array.isArray(value)) return value.map(withScalars);
  if (!isJsonObject(value)) return value;
  return new Map(Object.entries(value).map(([key, each]) => [key, withScalars(each)]));
}

export function quoted(text: string): Scalar {
  return Object.assign(new Scalar(text), { type: Scalar.QUOTE_DOUBLE });
}
