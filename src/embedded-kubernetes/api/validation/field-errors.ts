import type { Json } from "../objects.ts";
import { type StatusCause, StatusError } from "../status-error.ts";

const PREFIXES = {
  Required: "Required value",
  Invalid: "Invalid value",
  NotSupported: "Unsupported value",
  Forbidden: "Forbidden",
  Duplicate: "Duplicate value",
  TooLong: "Too long",
  TooMany: "Too many",
  TypeInvalid: "Invalid value",
};

/** Collects field errors, with the messages of the API server (kubernetes/apimachinery, pkg/util/validation/field). */
export class FieldErrors {
  readonly #causes: Required<StatusCause>[] = [];

  get causes(): readonly Required<StatusCause>[] {
    return this.#causes;
  }

  get isEmpty(): boolean {
    return this.#causes.length === 0;
  }

  required(field: string, detail = ""): void {
    this.#add("Required", field, detail);
  }

  invalid(field: string, value: Json | undefined, detail: string): void {
    this.#add("Invalid", field, `${formatValue(value)}: ${detail}`);
  }

  typeInvalid(field: string, value: Json | undefined, detail: string): void {
    this.#add("TypeInvalid", field, `${formatValue(value)}: ${detail}`);
  }

  /**
   * Adds the error of a failed CEL rule.
   * @param value the invalid value if it is a scalar, otherwise undefined
   */
  failedRule(field: string, value: Json | undefined, message: string): void {
    this.#add(
      "Invalid",
      field || "<nil>",
      value === undefined ? message : `${formatValue(value)}: ${message}`,
    );
  }

  notSupported(field: string, value: Json | undefined, supported: readonly string[]): void {
    const list = supported.map((text) => JSON.stringify(text)).join(", ");
    this.#add("NotSupported", field, `${formatValue(value)}: supported values: ${list}`);
  }

  forbidden(field: string, detail: string): void {
    this.#add("Forbidden", field, detail);
  }

  duplicate(field: string, value: Json): void {
    this.#add("Duplicate", field, formatValue(value));
  }

  tooLong(field: string, maxBytes: number): void {
    this.#add("TooLong", field, `may not be more than ${maxBytes} bytes`);
  }

  tooMany(field: string, found: number, most: number): void {
    this.#add("TooMany", field, `${found}: must have at most ${most} items`);
  }

  /** @throws StatusError Invalid with all errors */
  throwIfAny(kind: string, group: string, name: string): void {
    if (this.isEmpty) return;
    const texts = this.#causes.map(({ field, message }) => `${field}: ${message}`);
    const groupKind = group === "" ? kind : `${kind}.${group}`;
    const list = texts.length === 1 ? texts[0] : `[${texts.join(", ")}]`;
    throw new StatusError(422, "Invalid", `${groupKind} ${JSON.stringify(name)} is invalid: ${list}`, {
      ...(name === "" ? {} : { name }),
      ...(group === "" ? {} : { group }),
      kind,
      causes: this.#causes,
    });
  }

  #add(kind: keyof typeof PREFIXES, field: string, detail: string): void {
    const message = detail === "" ? PREFIXES[kind] : `${PREFIXES[kind]}: ${detail}`;
    this.#causes.push({ reason: `FieldValue${kind}`, message, field });
  }
}

function formatValue(value: Json | undefined): string {
  return value === undefined ? "null" : JSON.stringify(value);
}
