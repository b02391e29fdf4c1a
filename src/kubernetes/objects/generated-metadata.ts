import { isReservedKey, type Metadata } from "../../model/metadata.ts";
import { CONFIGURED_ANNOTATION } from "../../model/well-known-labels.ts";
import { fields, items, omit, parseJson, type StringMap } from "../../text/json.ts";
import { ENDPOINT_SLICES, type KindRef, SERVICE_ENTRIES, SERVICE_IMPORTS, SERVICES } from "./resources.ts";

/** The kinds that the daemon creates and maintains in the namespaces of users. */
export const GENERATED_KINDS: readonly KindRef[] = [
  SERVICES,
  ENDPOINT_SLICES,
  SERVICE_IMPORTS,
  SERVICE_ENTRIES,
];

const NONE: Metadata = { labels: {}, annotations: {} };

/**
 * The labels and annotations of the setting `generatedMetadata`. An object lists their keys in {@link CONFIGURED_ANNOTATION}, so
 * that a key is removed from the object when it is removed from the setting.
 */
export class GeneratedMetadata {
  readonly #labels: StringMap;
  readonly #annotations: StringMap;

  constructor({ labels, annotations }: Metadata = NONE) {
    const keys = { labels: Object.keys(labels).sort(), annotations: Object.keys(annotations).sort() };
    const isEmpty = keys.labels.length + keys.annotations.length === 0;
    this.#labels = labels;
    this.#annotations = isEmpty ? {} : { ...annotations, [CONFIGURED_ANNOTATION]: JSON.stringify(keys) };
  }

  /** Adds the configured entries, and removes those of an earlier configuration. */
  applyTo(metadata: Metadata): Metadata {
    if (this.isAppliedTo(metadata)) return metadata;
    const listed = readListedKeys(metadata.annotations[CONFIGURED_ANNOTATION]);
    const outdated = (field: keyof Metadata) => listed[field].filter((key) => !isReservedKey(key));
    return {
      labels: { ...omit(metadata.labels, outdated("labels")), ...this.#labels },
      annotations: {
        ...omit(metadata.annotations, [...outdated("annotations"), CONFIGURED_ANNOTATION]),
        ...this.#annotations,
      },
    };
  }

  /** Whether {@link applyTo} would change nothing. */
  isAppliedTo({ labels, annotations }: Metadata): boolean {
    return (
      annotations[CONFIGURED_ANNOTATION] === this.#annotations[CONFIGURED_ANNOTATION] &&
      includes(labels, this.#labels) &&
      includes(annotations, this.#annotations)
    );
  }
}

/** Reads an annotation that lists keys of labels and annotations. An invalid one lists no keys, so their entries stay. */
export function readListedKeys(annotation = "{}"): Readonly<Record<keyof Metadata, readonly string[]>> {
  const listed = fields(parseJson(annotation));
  const keys = (value: unknown) => items(value).filter((key) => typeof key === "string");
  return { labels: keys(listed.labels), annotations: keys(listed.annotations) };
}

function includes(map: StringMap, part: StringMap): boolean {
  for (const key in part) if (map[key] !== part[key]) return false;
  return true;
}
