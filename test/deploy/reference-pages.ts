import { readFileSync, writeFileSync } from "node:fs";
import { parse } from "yaml";
import type { Schema } from "../../src/embedded-kubernetes/api/schema/schema.ts";
import { COUNTERS, GAUGES, HISTOGRAMS } from "../../src/http/metrics/metric-list.ts";

export const REFERENCE_FOLDER = new URL("../../deploy/manual/reference/", import.meta.url);

/** The generated pages, by file name. */
export const REFERENCE_PAGES: Readonly<Record<string, () => string>> = {
  "failoverpolicy.md": () =>
    crdPage(
      "causeway.dev_failoverpolicies.yaml",
      "metadata: {name: cart, namespace: shop}\nspec:\n  targetRef: {name: cart}\n  tiers: [{type: OwnCluster}, {type: SameRegion}]",
      "[The guide](../guide/failover.md) has examples, and [the rules](rules.md) explain how the fields work together.",
      ["targetRef", "targetRef.name", "tiers", "tiers[].type", "tiers[].clusters", "mode", "minReady"],
    ),
  "clustersetmember.md": () =>
    crdPage(
      "causeway.dev_clustersetmembers.yaml",
      "metadata: {name: west}\nspec:\n  grants: {namespaces: [shop]}\n  drain: {reason: upgrade}",
      "See also [Join clusters](../topics/certificates.md#join-clusters) and [Security](security.md). `kubectl explain clustersetmembers.causeway.dev.status` also describes the fields that only the daemon reads.",
    ),
  "metrics.md": metricsPage,
};

function generatedFrom(source: string): string {
  return `<!-- Generated from ${source}: npm run generate:reference -->`;
}

/** Escapes the characters that Markdown would read as markup. */
function escapeText(text: string): string {
  return text.replaceAll(/[|*<]|\b_/g, "\\$&");
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [header, header.map(() => "---"), ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/**
 * @param example YAML of an object, without `apiVersion` and `kind`
 * @param common the fields that most people need, which get a table of their own
 */
function crdPage(file: string, example: string, links: string, common: readonly string[] = []): string {
  const { spec } = parse(readFileSync(new URL(`../../deploy/crds/${file}`, import.meta.url), "utf8"));
  const [version] = spec.versions;
  const { description = "", properties = {} }: Schema = version.schema.openAPIV3Schema;
  const sections = ["spec", "status"].map((name) => {
    const schema = properties[name] ?? {};
    const fields = fieldTables(fieldRows(schema, ""), common);
    return `## ${name}\n\n${escapeText(schema.description ?? "")}\n\n${fields}`;
  });
  const parts = [
    `# ${spec.names.kind}`,
    generatedFrom(`deploy/crds/${file}`),
    `\`\`\`yaml\napiVersion: ${spec.group}/${version.name}\nkind: ${spec.names.kind}\n${example}\n\`\`\``,
    escapeText(description),
    `The short name for \`kubectl\` is \`${spec.names.shortNames[0]}\`. ${links}`,
    ...sections,
  ];
  return `${parts.join("\n\n")}\n`;
}

function fieldTables(rows: readonly string[][], common: readonly string[]): string {
  const header = ["Field", "Values", "Default", "Meaning"];
  const { first, rest = [] } = Object.groupBy(rows, ([field]) =>
    common.some((name) => field === `\`${name}\``) ? "first" : "rest",
  );
  if (first === undefined) return table(header, rest);
  return ["### What most people need", table(header, first), "### Other fields", table(header, rest)].join(
    "\n\n",
  );
}

/** Label selectors and conditions have the fields that they have everywhere in Kubernetes. */
const UNLISTED_CONTENTS: ReadonlySet<string> = new Set(["selector", "conditions"]);

/** Status fields in which the daemon keeps its own state. */
const INTERNAL_FIELDS: ReadonlySet<string> = new Set([
  "terms",
  "ignoredTerms",
  "head",
  "announced",
  "recovery",
  "nodeZones",
  "health",
]);

function fieldRows({ properties = {}, required = [] }: Schema, prefix: string): readonly string[][] {
  return Object.entries(properties).flatMap(([name, field]) => {
    if (INTERNAL_FIELDS.has(name)) return [];
    const row = [
      `\`${prefix}${name}\``,
      valuesOf(field),
      required.includes(name) ? "required" : defaultOf(field),
      escapeText(meaningOf(field)),
    ];
    if (UNLISTED_CONTENTS.has(name)) return [row];
    return [row, ...fieldRows(field.items ?? field, `${prefix}${name}${field.items ? "[]" : ""}.`)];
  });
}

/** Descriptions name the default for `kubectl explain`. The table has a column for it. */
function meaningOf({ description = "", default: value }: Schema): string {
  return value === undefined ? description : description.replace(/ Default: \d+\.| \(default\)/, "");
}

function valuesOf({ type = "", format, enum: choices, items, minimum, maximum, maxItems }: Schema): string {
  if (choices !== undefined) return choices.map((choice) => `\`${choice as string}\``).join(", ");
  if (items !== undefined)
    return `list of ${maxItems === undefined ? "" : `up to ${maxItems} `}${items.type}s`;
  if (minimum !== undefined && maximum !== undefined) return `${minimum} to ${maximum}`;
  return format === "date-time" ? "time (RFC 3339)" : type;
}

/** The default of an object follows from those of its fields, so it is not shown. */
function defaultOf({ default: value, type }: Schema): string {
  if (value === undefined || type === "object") return "";
  return `\`${typeof value === "string" ? value : JSON.stringify(value)}\``;
}

function metricsPage(): string {
  const rowOf = ({ name, help, labels = [] }: Pick<(typeof GAUGES)[number], "name" | "help" | "labels">) => [
    `\`${name}\``,
    labels.map((label) => `\`${label}\``).join(", "),
    escapeText(help),
  ];
  return `# Metrics

${generatedFrom("src/http/metrics/metric-list.ts")}

On the demo:

\`\`\`sh
curl -s http://127.0.0.1:8301/metrics | grep ^causeway_peer_state
\`\`\`

In a cluster, each pod of the daemon serves \`/metrics\` on port 8300, with the usual \`process_*\` and \`nodejs_*\` metrics. [Monitoring](../topics/monitoring.md#metrics) says which
metric answers which question.

## Gauges

${table(["Name", "Labels", "Meaning"], GAUGES.map(rowOf))}

## Counters

${table(["Name", "Labels", "Meaning"], COUNTERS.map(rowOf))}

## Histograms

${table(["Name", "Labels", "Meaning"], HISTOGRAMS.map(rowOf))}
`;
}

if (import.meta.main)
  for (const [name, render] of Object.entries(REFERENCE_PAGES))
    writeFileSync(new URL(name, REFERENCE_FOLDER), render());
