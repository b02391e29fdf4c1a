import { byText, namespaceOf } from "../../model/names.ts";
import type { ImportFacts, StatusFacts } from "../../problems/facts.ts";
import { findProblems } from "../../problems/find-problems.ts";
import { importProblems } from "../../problems/service-problems.ts";
import { toJson } from "../../text/safe-text.ts";
import { mapInTurns, mapToSlices } from "./map-in-turns.ts";
import { addPods, buildStatus, showImport, showPeers } from "./status.ts";
import { importRow, statusText } from "./status-text.ts";

/**
 * Yields the response of `/status` in parts, and lets the event loop run between them. The document lists every pair of service
 * and cluster, so it can be too large for the heap: only one import at a time exists as an object.
 * @param detailsFor the namespaces whose imports are listed with their clusters and traffic; by default all
 */
export async function* renderStatus(
  facts: StatusFacts,
  type: "application/json" | "text/plain",
  detailsFor?: readonly string[],
): AsyncGenerator<string> {
  const imports = facts.imports.toSorted((a, b) => byText(a.imported.service, b.imported.service));
  const problems = (await mapInTurns(imports, importProblems)).flat();
  const pods = new Map<string, number>();
  await mapInTurns(imports, (fact) => addPods(pods, fact));
  const status = {
    ...buildStatus({ ...facts, imports: [] }),
    peers: showPeers(facts, pods),
    problems: findProblems(facts, problems),
  };
  const show = (fact: ImportFacts) =>
    showImport(fact, facts, detailsFor?.includes(namespaceOf(fact.imported.service)));
  if (type === "text/plain") {
    const rows = await mapInTurns(imports, (fact) => importRow(show(fact)));
    yield statusText(status, rows);
    return;
  }
  for (const [at, [name, value]] of Object.entries(status).entries()) {
    yield `${at === 0 ? "{" : ","}\n  "${name}": `;
    if (name === "imports") yield* renderList(imports, show);
    else if (Array.isArray(value)) yield* renderList<unknown>(value, (item) => item);
    else yield indented(value, "  ");
  }
  yield "\n}\n";
}

/** Formats a top-level list like `JSON.stringify` with an indentation of 2. */
async function* renderList<T>(items: readonly T[], show: (item: T) => unknown): AsyncGenerator<string> {
  const format = (item: T, at: number) => `${at === 0 ? "" : ","}\n    ${indented(show(item), "    ")}`;
  yield "[";
  for await (const texts of mapToSlices(items, format)) yield texts.join("");
  yield items.length === 0 ? "]" : "\n  ]";
}

function indented(value: unknown, indent: string): string {
  return toJson(value).replaceAll("\n", `\n${indent}`);
}
