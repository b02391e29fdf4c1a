import { type Document, isMap, parseDocument } from "yaml";
import { fields, isJsonObject, text } from "../text/json.ts";
import { findPasteError } from "../text/paste-errors.ts";
import type { ConfigMap } from "./object-types.ts";
import { usageError } from "./usage-error.ts";

/** Parses the daemon's configuration. Every scalar stays the text that was written, and comments are kept. */
export function parseSettings(configMap: ConfigMap): Document {
  const source = configMap.data?.["daemon.yaml"] ?? "";
  const document = parseDocument(source, { schema: "failsafe" });
  if (document.errors.length === 0 && isMap(document.contents)) return document;
  throw usageError(
    `daemon.yaml in ConfigMap causeway is invalid: ${findPasteError(source) ?? document.errors[0]?.message ?? "it has no settings"}`,
  );
}

/** Reads a setting such as `a.b`, which the YAML may contain either as nested maps or as one key with a dot. */
export function readSetting(settings: Document, key: string): unknown {
  const all = fields(settings.toJS());
  return key.split(".").reduce<unknown>((group, name) => fields(group)[name], all) ?? all[key];
}

/** Whether a value of {@link parseSettings} is absent, blank or null. The daemon then uses the default. */
export function isUnset(value: unknown): boolean {
  return !value || (typeof value === "string" && /^(~|null|Null|NULL)$/.test(value));
}

/** Returns an error message if a group of settings, such as `dns`, is set to something other than a map. */
export function findGroupFault(settings: Document, group: string): string | undefined {
  const value = readSetting(settings, group);
  if (isUnset(value) || isJsonObject(value)) return undefined;
  return `${group} in ConfigMap causeway must be a map of keys: got ${JSON.stringify(value)}`;
}

/** Returns the prefix of the SPIFFE ID that is the same in the certificates of all clusters of a clusterset. */
export function clustersetUri(settings: Document): string {
  return `spiffe://${text(settings.get("trustDomain")) || "causeway.dev"}/clusterset/${text(settings.get("clusterset")) || "default"}`;
}
