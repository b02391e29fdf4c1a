import { toJson } from "../../model/safe-text.ts";
import { mapInSlices } from "./map-in-slices.ts";
import { buildStatus, reportImport, type StatusFacts } from "./status.ts";
import { statusText } from "./status-text.ts";

/** Returns the response of `/status`. This takes half a second for 10,000 services, so it yields to the event loop often. */
export async function renderStatus(
  facts: StatusFacts,
  type: "application/json" | "text/plain",
): Promise<Buffer> {
  const status = buildStatus(facts, await mapInSlices(facts.imports, (fact) => reportImport(fact, facts)));
  if (type === "text/plain") return Buffer.from(statusText(status));
  const fields: Buffer[] = [];
  for (const [name, value] of Object.entries(status))
    fields.push(Buffer.from(`${fields.length === 0 ? "{" : ","}\n  "${name}": `), await renderField(value));
  return Buffer.concat([...fields, Buffer.from("\n}\n")]);
}

/** Formats a top-level field like `JSON.stringify` with an indentation of 2. Long arrays do not block the event loop. */
async function renderField(value: unknown): Promise<Buffer> {
  const indented = (each: unknown, indent: string) => toJson(each).replaceAll("\n", `\n${indent}`);
  if (!Array.isArray(value) || value.length === 0) return Buffer.from(indented(value, "  "));
  const items = await mapInSlices([...value.entries()], ([at, item]) =>
    Buffer.from(`${at === 0 ? "[" : ","}\n    ${indented(item, "    ")}`),
  );
  return Buffer.concat([...items, Buffer.from("\n  ]")]);
}
