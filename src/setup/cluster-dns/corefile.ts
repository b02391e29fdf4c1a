/** Parses the syntax of a Corefile (https://coredns.io/manual/configuration/), and keeps the position of each part. */

export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface Word extends Span {
  /** Without quotes. */
  readonly text: string;
}

/** A server block, a snippet, an `import`, a plugin's directive, or one of its options. */
export interface Statement extends Span {
  /** At least one. */
  readonly words: readonly Word[];
  readonly body: readonly Statement[];
  readonly hasBraces: boolean;
}

export class CorefileError extends Error {}

interface Token extends Word {
  readonly startsLine: boolean;
}

/** Real files have three levels. */
const MAX_DEPTH = 20;
const TOKEN = /#[^\n]*|"((?:\\.|[^"\\])*)("?)|\S+/gs;

/** @throws CorefileError if braces or quotes do not match */
export function parseCorefile(text: string): readonly Statement[] {
  return new Parser(text).parseServerBlocks();
}

/** Parses a file that is imported inside a server block. @throws CorefileError */
export function parseDirectives(text: string): readonly Statement[] {
  return new Parser(text).parseRest();
}

export function nameOf({ words }: Statement): string {
  return words[0]?.text ?? "";
}

export function argumentsOf({ words }: Statement): readonly string[] {
  return words.slice(1).map(({ text }) => text);
}

export function named<T extends Statement>(statements: readonly T[], name: string): readonly T[] {
  return statements.filter((statement) => nameOf(statement) === name);
}

/** Returns a text that is equal for statements that differ only in layout and comments. */
export function contentOf({ words, body }: Statement): string {
  return `${words.map(({ text }) => text).join(" ")} {${body.map(contentOf).join(";")}}`;
}

class Parser {
  readonly #text: string;
  readonly #tokens: Token[] = [];
  #at = 0;

  constructor(text: string) {
    this.#text = text;
    for (const { 0: source, 1: quoted, 2: closingQuote, index: start } of text.matchAll(TOKEN)) {
      if (closingQuote === "") throw this.#error("a quote is not closed", start);
      // In a word without quotes, CoreDNS ignores everything from a number sign on.
      const word = quoted === undefined ? (source.split("#")[0] ?? "") : source;
      if (word === "") continue;
      const previous = this.#tokens.at(-1);
      const startsLine = previous === undefined || text.slice(previous.end, start).includes("\n");
      this.#tokens.push({ text: quoted ?? word, start, end: start + word.length, startsLine });
    }
  }

  parseServerBlocks(): readonly Statement[] {
    const statements: Statement[] = [];
    while (this.#next !== undefined) {
      const statement = this.#parseStatement(0);
      // A server block without braces extends to the end of the file.
      const body = statement.hasBraces || nameOf(statement) === "import" ? [] : this.parseRest();
      statements.push(body.length === 0 ? statement : { ...statement, body, end: body.at(-1)!.end });
    }
    return statements;
  }

  parseRest(): readonly Statement[] {
    const statements: Statement[] = [];
    while (this.#next !== undefined) statements.push(this.#parseStatement(1));
    return statements;
  }

  get #next(): Token | undefined {
    return this.#tokens[this.#at];
  }

  #parseStatement(depth: number): Statement {
    const { start, text } = this.#next!;
    if (text === "{" || text === "}") throw this.#error(`unexpected ${text}`, start);
    if (depth > MAX_DEPTH) throw this.#error(`more than ${MAX_DEPTH} levels of braces`, start);
    const words = this.#parseWords(depth);
    if (this.#next?.text !== "{") return { words, body: [], hasBraces: false, start, end: words.at(-1)!.end };
    const body: Statement[] = [];
    for (this.#at += 1; this.#tokens[this.#at]?.text !== "}";) {
      if (this.#at >= this.#tokens.length) throw this.#error("a brace is not closed", start);
      body.push(this.#parseStatement(depth + 1));
    }
    return { words, body, hasBraces: true, start, end: this.#tokens[this.#at++]!.end };
  }

  #parseWords(depth: number): readonly Word[] {
    const words = [this.#tokens[this.#at++]!];
    for (let token = this.#next; token !== undefined; token = this.#tokens[++this.#at]) {
      // After a comma, the addresses of a server block continue on the next line.
      const isContinued = depth === 0 && words.at(-1)!.text.endsWith(",");
      if (token.text === "{" || token.text === "}" || (token.startsLine && !isContinued)) break;
      words.push(token);
    }
    return words;
  }

  #error(problem: string, at: number): CorefileError {
    return new CorefileError(`line ${this.#text.slice(0, at).split("\n").length}: ${problem}`);
  }
}
