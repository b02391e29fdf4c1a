import { type Document, isMap, parseDocument } from "yaml";
import { text } from "../text/json.ts";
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

/** Returns the prefix of the SPIFFE ID that is the same in the certificates of all clusters of a clusterset. */
export function clustersetUri(settings: Document): string {
  return `spiffe://${text(settings.get("trustDomain")) || "causeway.dev"}/clusterset/${text(settings.get("clusterset")) || "default"}`;
}
