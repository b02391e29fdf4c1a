import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseAllDocuments,
  type YAMLError,
  type YAMLMap,
} from "yaml";
import { pasteAdvice } from "../text/paste-errors.ts";
import { PlainScalar } from "../text/plain-scalar.ts";
import { quoteValue } from "../text/printable.ts";

export interface YamlEntry {
  readonly value: unknown;
  readonly line: number;
  /** Whether nothing follows the key. The value is then null, as for a written `null` or `~`. */
  readonly isOmitted: boolean;
}

/** A map of a YAML file, with the line of each key for error messages. */
export class YamlMap {
  readonly entries = new Map<string, YamlEntry>();

  /** Called by `JSON.stringify` when an error message quotes the value. */
  toJSON(): unknown {
    return toPlain(this);
  }
}

/** Maximum number of values after aliases are expanded. Otherwise a short file could fill the memory ("billion laughs"). */
const MAX_VALUES = 100_000;
/** The same limit for the length of all keys and texts. It is enough for that many names of 63 characters. */
const MAX_CHARACTERS = 8_000_000;
const MAX_DEPTH = 64;
const MAX_WARNINGS = 10;

/**
 * Parses a configuration file. Numbers and booleans keep their text: see {@link PlainScalar}.
 * @param warnings receives a sentence for each text that is read as a tag
 * @throws Error with the line and a way to correct it
 */
export function parseDocument(text: string, warnings: string[] = []): YamlMap | undefined {
  const lines = new LineCounter();
  // The library's own search for repeated keys takes quadratic time, so Converter does it.
  const parsed = parseAllDocuments(text, {
    lineCounter: lines,
    prettyErrors: false,
    merge: true,
    uniqueKeys: false,
  });
  const documents: Document.Parsed[] = [...parsed];
  const error = documents.flatMap(({ errors }) => errors)[0];
  if (error !== undefined) throw new Error(describe(error, text, lines));
  const [document, second] = documents.filter(({ contents }) => !isEmpty(contents));
  if (document === undefined) return undefined;
  if (second !== undefined)
    throw new Error(`it has several documents, the second from line ${lineOf(second.contents, lines)}`);
  const tags = document.warnings.filter(({ code }) => code === "TAG_RESOLVE_FAILED").slice(0, MAX_WARNINGS);
  for (const { pos } of tags)
    warnings.push(
      `${quoteValue(text.slice(...pos))} in line ${lines.linePos(pos[0]).line} is ignored, because YAML reads it as a tag: remove it, or put the text in quotes`,
    );
  const value = new Converter(text, lines).convert(document.contents, 0);
  if (value instanceof YamlMap) return value;
  throw new Error('its top level must be a map of keys, like "region: eu" (with a space after the colon)');
}

export function toPlain(value: unknown): unknown {
  if (value instanceof YamlMap)
    return Object.fromEntries(Array.from(value.entries, ([key, entry]) => [key, toPlain(entry.value)]));
  return Array.isArray(value) ? value.map(toPlain) : value;
}

function isEmpty(node: Node | null): boolean {
  return node === null || (isScalar(node) && node.value === null);
}

interface Anchor {
  readonly value: unknown;
  readonly valueCount: number;
  readonly characterCount: number;
}

class Converter {
  readonly #text: string;
  readonly #lines: LineCounter;
  readonly #anchors = new Map<string, Anchor>();
  #valueCount = 0;
  #characterCount = 0;

  constructor(text: string, lines: LineCounter) {
    this.#text = text;
    this.#lines = lines;
  }

  convert(node: unknown, depth: number): unknown {
    if (depth > MAX_DEPTH) throw new Error(`it is nested more than ${MAX_DEPTH} levels deep`);
    const [valuesBefore, charactersBefore] = [this.#valueCount, this.#characterCount];
    this.#count(1, isScalar(node) ? (node.source?.length ?? 0) : 0);
    if (isAlias(node)) return this.#resolve(node);
    const value = this.#valueOf(node, depth);
    const name = isScalar(node) || isMap(node) || isSeq(node) ? node.anchor : undefined;
    if (name !== undefined) {
      const valueCount = this.#valueCount - valuesBefore;
      this.#anchors.set(name, { value, valueCount, characterCount: this.#characterCount - charactersBefore });
    }
    return value;
  }

  #valueOf(node: unknown, depth: number): unknown {
    if (isMap(node)) return this.#mapOf(node, depth);
    if (isSeq(node)) return node.items.map((item) => this.convert(item, depth + 1));
    if (!isScalar(node)) return null;
    const { value, source } = node;
    return value === null || typeof value === "string" ? value : new PlainScalar(source ?? "", value);
  }

  #mapOf(node: YAMLMap, depth: number): YamlMap {
    const map = new YamlMap();
    const merged: unknown[] = [];
    for (const { key, value } of node.items) {
      const converted = this.convert(value, depth + 1);
      if (isScalar(key) && key.type === "PLAIN" && key.source === "<<") merged.push(converted);
      else if (isScalar(key)) {
        const name = key.source ?? String(key.value);
        this.#count(0, name.length);
        if (map.entries.has(name)) throw this.#error(key, "this key occurs twice");
        const isOmitted = converted === null && (value === null || (isScalar(value) && value.source === ""));
        map.entries.set(name, { value: converted, line: lineOf(key, this.#lines), isOmitted });
      } else throw this.#error(key, "a key must be text");
    }
    for (const source of merged.flat()) {
      if (!(source instanceof YamlMap)) throw this.#error(node, "<< must name a map, or a list of maps");
      for (const [key, entry] of source.entries) if (!map.entries.has(key)) map.entries.set(key, entry);
    }
    return map;
  }

  #resolve(node: Alias): unknown {
    const name = node.source;
    const anchor = this.#anchors.get(name);
    if (anchor === undefined)
      throw this.#error(
        node,
        `no anchor &${name} stands before *${name}; put a text that begins with * in quotes`,
      );
    this.#count(anchor.valueCount, anchor.characterCount);
    return anchor.value;
  }

  #error(node: unknown, problem: string): Error {
    return new Error(atLine(lineOf(node, this.#lines), this.#text, problem));
  }

  #count(valueCount: number, characterCount: number): void {
    this.#valueCount += valueCount;
    this.#characterCount += characterCount;
    if (this.#characterCount > MAX_CHARACTERS)
      throw new Error(`with its aliases, it has more than ${MAX_CHARACTERS} characters`);
    if (this.#valueCount > MAX_VALUES) throw new Error(`it has more than ${MAX_VALUES} values`);
  }
}

function lineOf(node: unknown, lines: LineCounter): number {
  const range = isScalar(node) || isMap(node) || isSeq(node) || isAlias(node) ? node.range : undefined;
  return lines.linePos(range?.[0] ?? 0).line;
}

/** An IPv6 address and port without quotes. YAML reads the brackets as a list. */
const BARE_IPV6 = /(?<!["'\w])\[[0-9a-f.]*:[0-9a-f:.]*\]:\d+/i;
const ADVICE: readonly (readonly [message: RegExp, advice: string])[] = [
  [/^Tabs are not allowed/, "it is indented with a tab: use spaces"],
  [/^Alias cannot be/, "put a text that begins with * in quotes"],
  [/^Plain value cannot start with/, "put a text that begins with this character in quotes"],
  [/^Implicit (map )?keys need/, 'write "key: value", with a space after the colon'],
  [/^Nested mappings/, "put a text with a colon in quotes, or indent the next line like this one"],
  [/at the same column$|^A block sequence may not/, "its indentation differs from the lines around it"],
  [/^Flow .* end with a [\]}]$/, "a { or [ is not closed"],
  [
    /^Unexpected scalar at node end/,
    "put the whole text in quotes: there is text after the closing quote or bracket",
  ],
];

function describe({ message, pos }: YAMLError, text: string, lines: LineCounter): string {
  const last = Math.max(text.trimEnd().length - 1, 0);
  const advice = ADVICE.find(([pattern]) => pattern.test(message))?.[1];
  return atLine(lines.linePos(Math.min(pos[0], last)).line, text, advice ?? message);
}

function atLine(line: number, text: string, problem: string): string {
  const whole = text.split("\n")[line - 1] ?? "";
  const written = whole.trim();
  return `line ${line}, ${quoteValue(written)}: ${adviceFor(written) ?? pasteAdvice(whole) ?? problem}`;
}

function adviceFor(written: string): string | undefined {
  const address = BARE_IPV6.exec(written)?.[0];
  if (address !== undefined) return `put the address in quotes: "${address}"`;
  if (/:\s*\{\{|^\{\{/.test(written)) return "this file is a template: use the output of the template tool";
  return undefined;
}
