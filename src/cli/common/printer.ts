import { styleText } from "node:util";
import { fields, items, text } from "../../text/json.ts";
import { escapeText, UNSAFE_CHARACTERS } from "../../text/printable.ts";
import { escapeLines, toJson } from "../../text/safe-text.ts";
import { print, screen, terminal } from "../output.ts";
import { fitTable, type Table, wrapLine } from "./layout.ts";
import { MARKS } from "./text.ts";

export const FORMATS = ["table", "wide", "json", "yaml"] as const;
export type Format = (typeof FORMATS)[number];

/** A `verbatim` line is a part of a file for the user to copy. It is escaped too, but never wrapped. */
export type TextLine = string | { readonly verbatim: string };
export type Line = TextLine | Table;

const COLOURS = new Map<string, "green" | "yellow" | "red" | "magenta">([
  [MARKS.ok, "green"],
  [MARKS.warning, "yellow"],
  [MARKS.critical, "red"],
  [MARKS.unknown, "magenta"],
]);
/** A health symbol, such as ✓, at the start of a line or of a column. */
const MARK = new RegExp(`(?<=^|  )[${Object.values(MARKS).join("")}](?= |$)`, "g");

/** The fields of a result that can list an entry for each context. */
const CONTEXT_LISTS = ["clusters", "contexts", "forecasts"] as const;

/** All output of a command. Everything is escaped here, so that text from a cluster cannot control the terminal or forge a line. */
export class Printer {
  readonly #format: Format;
  #isReserved = false;
  #usedContexts: ReadonlyMap<string, string> = new Map();

  constructor(format: Format) {
    this.#format = format;
  }

  get isWide(): boolean {
    return this.#format === "wide";
  }

  get isJson(): boolean {
    return this.#format === "json";
  }

  get isText(): boolean {
    return this.#format === "table" || this.#format === "wide";
  }

  /**
   * Prints the result of a command: `document` as JSON or YAML, or else the lines.
   * @param kind becomes a part of the field `schema`
   */
  async result(kind: string, document: object, toLines: () => readonly Line[]): Promise<void> {
    const versioned = {
      schema: `causeway.dev/cli/${kind}/v1`,
      ...document,
      ...this.#listAllContexts(document),
    };
    if (this.isText) writeLines("log", toLines());
    else terminal.log(this.isJson ? toJson(versioned) : await toYaml(versioned));
  }

  /** @param used for each selected context, in their order, the context through which the command reaches that cluster */
  setUsedContexts(used: ReadonlyMap<string, string>): void {
    this.#usedContexts = used;
  }

  /** Prints objects that kubectl can apply: a List with `-o json`, and else a stream in YAML 1.1, which kubectl reads. */
  async objects(items: readonly object[]): Promise<void> {
    if (this.isJson) return terminal.log(toJson({ apiVersion: "v1", kind: "List", items }));
    const { stringify } = await import("yaml");
    const options = { version: "1.1", aliasDuplicateObjects: false, lineWidth: 0 } as const;
    for (const item of items) print(`---\n${stringify(item, options).trimEnd()}`);
  }

  /** Prints lines while a command works. With JSON and YAML they go to standard error. */
  progress(...lines: readonly Line[]): void {
    writeLines(this.isText && !this.#isReserved ? "log" : "error", lines);
  }

  /** Sends all later progress to standard error, because standard output is for {@link objects}. */
  reserveStandardOutput(): void {
    this.#isReserved = true;
  }

  error(...lines: readonly string[]): void {
    writeLines("error", lines);
  }

  /** Repeats a cluster's entry for each of its skipped contexts, because scripts look up an entry by its context or position. */
  #listAllContexts(document: object): object {
    const contexts = [...this.#usedContexts];
    if (contexts.every(([context, used]) => context === used)) return {};
    const lists = CONTEXT_LISTS.flatMap((key) => {
      const entries = Map.groupBy(items(fields(document)[key]).map(fields), ({ context }) => text(context));
      if (entries.size === 0 || entries.keys().some((context) => !this.#usedContexts.has(context))) return [];
      const all = contexts.flatMap(([context, sameAs]) =>
        (entries.get(sameAs) ?? []).map((entry) =>
          context === sameAs ? entry : { ...entry, context, sameAs },
        ),
      );
      return [[key, all] as const];
    });
    return Object.fromEntries(lists);
  }
}

/** `styleText` adds colour only on a terminal, and respects NO_COLOR. */
function writeLines(method: "log" | "error", lines: readonly Line[]): void {
  const stream = method === "log" ? process.stdout : process.stderr;
  const colour = (mark: string) => styleText(COLOURS.get(mark)!, mark, { stream });
  const width = screen.widthOf(stream);
  const fitted = lines.flatMap((line) => {
    if (typeof line === "string") return wrapLine(escapeText(line), width);
    return "rows" in line
      ? fitTable(line, width)
      : escapeText(line.verbatim.replaceAll("\t", "    ").trimEnd());
  });
  if (fitted.length > 0) terminal[method](fitted.map((line) => line.replace(MARK, colour)).join("\n"));
}

async function toYaml(value: object): Promise<string> {
  const { Document, visit } = await import("yaml");
  const document = new Document(value, { aliasDuplicateObjects: false, compat: "yaml-1.1" });
  visit(document, {
    Scalar(_key, node) {
      // YAML has escape sequences only in double quotes.
      if (String(node.value).search(UNSAFE_CHARACTERS) !== -1) node.type = "QUOTE_DOUBLE";
    },
  });
  return escapeLines(
    document.toString({ directives: true, lineWidth: 0, doubleQuotedAsJSON: true }).trimEnd(),
  );
}
