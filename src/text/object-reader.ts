import { PlainScalar, writtenInteger, writtenText } from "./plain-scalar.ts";
import { clip } from "./printable.ts";

/**
 * Reads the fields of an object that a user has written. Each invalid field adds a sentence to the list of problems, and gets
 * its default value.
 */
export class ObjectReader {
  readonly #fields: Readonly<Record<string, unknown>>;
  readonly #path: string;
  readonly #problems: string[];
  readonly #known = new Set<string>();

  /** @param path position of the object in the document, for error messages. Empty for the root */
  constructor(value: unknown, path: string, problems: string[]) {
    this.#path = path;
    this.#problems = problems;
    const isObject =
      typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof PlainScalar);
    this.#fields = isObject ? (value as Record<string, unknown>) : {};
    if (!isObject && value !== undefined && value !== null) this.#addInvalid("", "an object", value);
  }

  has(name: string): boolean {
    return this.#get(name) !== undefined;
  }

  integer(name: string, min: number, max: number, fallback: number): number {
    const written = this.#get(name);
    if (written === undefined) return fallback;
    const value = writtenInteger(written);
    if (value !== undefined && value >= min && value <= max) return value;
    this.#addInvalid(name, `an integer from ${min} to ${max}`, written);
    return fallback;
  }

  /** @param words valid texts, and the value of each */
  choice<T>(name: string, words: Readonly<Record<string, T>>, fallback: T): T {
    const value = this.#get(name);
    if (value === undefined) return fallback;
    const word = writtenText(value);
    if (word !== undefined && Object.hasOwn(words, word)) return words[word]!;
    this.#addInvalid(name, `one of ${Object.keys(words).join(", ")}`, value);
    return fallback;
  }

  /** @param form describes a valid value, for the error message "<field> must be <form>" */
  text(name: string, form: string, isValid: (text: string) => boolean): string | undefined {
    const value = this.#get(name);
    if (value === undefined) return undefined;
    const text = writtenText(value);
    if (text !== undefined && isValid(text)) return text;
    this.#addInvalid(name, form, value);
    return undefined;
  }

  texts<T extends string>(name: string, form: string, isValid: (text: string) => text is T): readonly T[] {
    return this.#items(name).flatMap((value, at) => {
      const text = writtenText(value);
      if (text !== undefined && isValid(text)) return [text];
      this.#addInvalid(`${name}[${at}]`, form, value);
      return [];
    });
  }

  object(name: string): ObjectReader {
    return new ObjectReader(this.#get(name), this.#pathOf(name), this.#problems);
  }

  objects(name: string): readonly ObjectReader[] {
    return this.#items(name).map(
      (value, at) => new ObjectReader(value, this.#pathOf(`${name}[${at}]`), this.#problems),
    );
  }

  entries(name: string): readonly (readonly [string, string])[] {
    const map = this.#get(name);
    const reader = this.object(name);
    return Object.keys(map === undefined ? {} : reader.#fields).flatMap((key) => {
      const value = reader.text(key, "a text", () => true);
      return value === undefined ? [] : [[key, value] as const];
    });
  }

  /** Reports a problem that concerns several fields. */
  addProblem(sentence: string): void {
    this.#problems.push(this.#path === "" ? sentence : `${this.#path}: ${sentence}`);
  }

  /** Reports all fields that were not read, as unknown. To be called last. */
  finish(): void {
    for (const name of Object.keys(this.#fields)) {
      if (!this.#known.has(name))
        this.#problems.push(
          `${this.#pathOf(name)} is unknown: known here are ${[...this.#known].join(", ")}`,
        );
    }
  }

  #get(name: string): unknown {
    this.#known.add(name);
    return Object.hasOwn(this.#fields, name) ? (this.#fields[name] ?? undefined) : undefined;
  }

  #items(name: string): readonly unknown[] {
    const value = this.#get(name);
    if (value === undefined || Array.isArray(value)) return (value as unknown[] | undefined) ?? [];
    this.#addInvalid(name, "a list", value);
    return [];
  }

  #pathOf(name: string): string {
    return this.#path === "" || name === "" ? `${this.#path}${name}` : `${this.#path}.${name}`;
  }

  #addInvalid(name: string, wanted: string, value: unknown): void {
    const shown = clip(JSON.stringify(value) ?? "nothing");
    this.#problems.push(`${this.#pathOf(name) || "the value"} must be ${wanted}: got ${shown}`);
  }
}
