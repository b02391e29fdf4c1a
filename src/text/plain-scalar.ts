/**
 * A number or boolean without quotes in a YAML file, such as `010`, `1.10` or `true`. Both its text and its value are kept,
 * because a setting such as `clusterId: 1.10` needs the text.
 */
export class PlainScalar {
  /** The text in the file. */
  readonly text: string;
  /** The value that YAML defines for the text. */
  readonly value: unknown;

  constructor(text: string, value: unknown) {
    this.text = text;
    this.value = value;
  }

  /** Called by `JSON.stringify` when an error message quotes the value. */
  toJSON(): string {
    return this.text;
  }
}

/** @returns the text of a value as it was written */
export function writtenText(value: unknown): string | undefined {
  if (value instanceof PlainScalar) return value.text;
  return typeof value === "string" ? value : undefined;
}

/** Returns the YAML value of a number or boolean as text: "1.1" for `1.10`. Older daemons read settings this way. */
export function yamlText(value: unknown): string | undefined {
  if (!(value instanceof PlainScalar)) return undefined;
  return Number.isFinite(value.value) || typeof value.value === "boolean" ? String(value.value) : undefined;
}

/** Reads an integer. Also accepts a string of digits, because templates write numbers in quotes. */
export function writtenInteger(value: unknown): number | undefined {
  const plain = value instanceof PlainScalar ? value.value : value; // Use the YAML value for forms such as 0x10 and 1e3.
  const text = typeof plain === "number" || typeof plain === "string" ? String(plain).trim() : "";
  return /^-?\d{1,15}$/.test(text) ? Number(text) : undefined;
}
