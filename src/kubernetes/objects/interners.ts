import { InternTable } from "../../runtime/intern-table.ts";

/** Returns the same string object for equal strings. This saves memory, because a name may occur in ten thousand objects. */
export type StringInterner = (text: string) => string;

export function createStringInterner(maxEntries = 16_384): StringInterner {
  const table = new InternTable<string>(maxEntries);
  return (text) => table.intern(text, text);
}

/** Returns a copy of a JSON object that shares its parts with earlier objects where they are equal. */
export type JsonInterner = <T extends object | undefined>(value: T) => T;

/** Maximum length of a shared part as JSON. Longer parts are rarely equal, but their own parts may be. */
const MAX_JSON_LENGTH = 256;

/**
 * Creates an interner for objects that differ only in names and addresses, such as Services. Their equal ports and labels are
 * stored once.
 */
export function createJsonInterner(maxParts = 1_000): JsonInterner {
  const table = new InternTable<unknown>(maxParts);

  function internPart(part: unknown): unknown {
    if (typeof part !== "string" && (typeof part !== "object" || part === null)) return part;
    const json = JSON.stringify(part);
    if (json.length <= MAX_JSON_LENGTH) return table.intern(json, part);
    return typeof part === "string" ? part : internObject(part);
  }

  function internObject<T extends object | undefined>(value: T): T {
    if (value === undefined) return value;
    if (Array.isArray(value)) return value.map(internPart) as unknown as T;
    // A spread copy needs less memory than an object that is created from its entries.
    const copy: Record<string, unknown> = { ...value };
    for (const [name, part] of Object.entries(copy)) copy[name] = internPart(part);
    return copy as T;
  }

  return internObject;
}
