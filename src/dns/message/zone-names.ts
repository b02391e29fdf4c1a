import { mixHash, wireName } from "./name.ts";
import type { Question } from "./question.ts";

/** The labels between an availability zone and the name of a headless service. */
export const ZONE_NAMES = "prefer._zone";
const LABELS = wireName(ZONE_NAMES)!.subarray(0, -1);

/**
 * For a query of `<zone>.prefer._zone.<service>…`, writes `prefer._zone.<service>…` and its hash to `parent`.
 * @returns false for any other query
 */
export function findZonesParent(question: Question, seed: number, parent: Question): boolean {
  const { key, keyLength, labelStarts, labelCount } = question;
  for (let label = 1; label < labelCount; label += 1) {
    const start = labelStarts[label]!;
    let same = 0;
    while (same < LABELS.length && key[start + same] === LABELS[same]) same += 1;
    if (same < LABELS.length || start + same >= keyLength) continue;
    parent.keyLength = keyLength - start;
    parent.hash = seed;
    for (let i = 0; i < parent.keyLength; i += 1) {
      parent.key[i] = key[start + i]!;
      parent.hash = mixHash(parent.hash, key[start + i]!);
    }
    return true;
  }
  return false;
}
