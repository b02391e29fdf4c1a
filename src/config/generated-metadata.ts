import { isReservedKey, type Metadata } from "../model/metadata.ts";
import type { StringMap } from "../text/json.ts";
import { isLabelValue, isQualifiedName } from "../text/label-syntax.ts";
import { ObjectReader } from "../text/object-reader.ts";
import { quoteValue } from "../text/printable.ts";
import type { Setting } from "./setting-types.ts";

/** Each generated object carries these entries, and each replica keeps all objects in memory. */
const MAX_BYTES = 4_096;
const FORM = "{labels: {KEY: VALUE, …}, annotations: {KEY: VALUE, …}}";

export const GENERATED_METADATA: Setting<Metadata | undefined> = {
  help: "Labels and annotations of all objects that the daemon creates for imports and attached Services, and of its Events. Keys of Kubernetes and Causeway are refused, except app.kubernetes.io/*.",
  form: FORM,
  fallback: undefined,
  shownDefault: "none",
  asText: false,
  parse(raw) {
    const problems: string[] = [];
    const reader = new ObjectReader(raw, "", problems);
    const value = { labels: readMap(reader, "labels"), annotations: readMap(reader, "annotations") };
    reader.finish();
    if (Buffer.byteLength(JSON.stringify(value)) > MAX_BYTES)
      reader.addProblem(`the entries may have ${MAX_BYTES} bytes in total`);
    if (problems.length === 0) return { kind: "value", value };
    return { kind: "wrongParts", problems: problems.map((problem) => `: ${problem}`) };
  },
};

function readMap(reader: ObjectReader, field: keyof Metadata): StringMap {
  const entries = reader.entries(field);
  for (const [key, value] of entries) {
    if (!isQualifiedName(key))
      reader.addProblem(`${field} needs keys like team or example.com/team: got ${quoteValue(key)}`);
    else if (isReservedKey(key))
      reader.addProblem(`${field} must not have the key ${key}: Causeway or Kubernetes can act on it`);
    else if (field === "labels" && !isLabelValue(value))
      reader.addProblem(
        `labels.${key} must have at most 63 letters, digits, "-", "_" and ".", with a letter or digit at each end: got ${quoteValue(value)}`,
      );
  }
  return Object.fromEntries(entries);
}
