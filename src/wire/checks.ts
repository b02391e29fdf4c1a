import { DaemonError, type ErrorCode } from "../model/errors.ts";
import { quote, toPrintable } from "../text/printable.ts";

/** Creates the error "SUBJECT: FIELD must be EXPECTED: got VALUE". */
export type FieldError = (field: string, expected: string, value: unknown) => DaemonError;

const SHOWN_MAX_LENGTH = 80;

export function fieldError(code: ErrorCode, subject: string): FieldError {
  return (field, expected, value) =>
    new DaemonError(code, `${subject}: ${field} must be ${expected}: got ${describe(value)}`);
}

export function checkText(
  invalid: FieldError,
  field: string,
  text: string,
  maxLength: number,
  form?: RegExp,
): void {
  if (text.length > maxLength) throw invalid(field, `at most ${maxLength} characters`, text);
  if (form !== undefined && !form.test(text)) throw invalid(field, `like ${form.source}`, text);
}

export function checkInteger(
  invalid: FieldError,
  field: string,
  value: number,
  min: number,
  max: number,
): void {
  if (!Number.isSafeInteger(value) || value < min || value > max)
    throw invalid(field, `${min} to ${max}`, value);
}

export function checkCount(invalid: FieldError, field: string, count: number, max: number): void {
  if (count > max) throw invalid(field, `at most ${max} in number`, count);
}

export function checkLength(
  invalid: FieldError,
  field: string,
  bytes: Uint8Array,
  length: number,
): Uint8Array {
  if (bytes.length !== length) throw invalid(field, `${length} bytes`, bytes);
  return bytes;
}

export function checkDistinct(invalid: FieldError, field: string, values: readonly string[]): void {
  const seen = new Set<string>();
  for (const value of values) {
    if (seen.has(value)) throw invalid(field, "distinct", value);
    seen.add(value);
  }
}

function describe(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (typeof value !== "string") return String(value);
  return quote(toPrintable(value, SHOWN_MAX_LENGTH));
}
