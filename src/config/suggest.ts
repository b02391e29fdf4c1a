import { listText } from "../text/printable.ts";

/** Maximum edit distance between an unknown name and a suggestion, relative to the length of the name. */
const MAX_RELATIVE_DISTANCE = 0.34;
const MAX_LISTED = 20;

/** @returns the end of a sentence about an unknown name: "is unknown: did you mean dns.zones?" */
export function suggestion(written: string, known: Iterable<string>): string {
  const best = closestName(written, known);
  return best === undefined ? "is unknown (see --help)" : `is unknown: did you mean ${best}?`;
}

/** @returns for example "No cluster is called wset: did you mean west?", or the known names if none is similar */
export function unknownNameText(kind: string, written: string, known: Iterable<string>): string {
  const names = [...new Set(known)].sort();
  const best = closestName(written, names);
  const subject = `No ${kind} is called ${written}`;
  if (best !== undefined) return `${subject}: did you mean ${best}?`;
  return `${subject}; ${names.length === 0 ? "none is known" : `known are ${listText(names, MAX_LISTED)}`}`;
}

/** @returns undefined if no known name is similar */
export function closestName(written: string, known: Iterable<string>): string | undefined {
  const wanted = normalize(written);
  let best: string | undefined;
  let bestDistance = Math.max(1, Math.floor(wanted.length * MAX_RELATIVE_DISTANCE)) + 1;
  for (const name of known) {
    const whole = normalize(name);
    // Users often write a key without its group: "ttlSeconds" instead of "dns.ttlSeconds".
    const last = normalize(name.slice(name.lastIndexOf(".") + 1));
    const distance = Math.min(editDistance(wanted, whole), last === wanted ? 1 : Number.POSITIVE_INFINITY);
    if (distance < bestDistance) [best, bestDistance] = [name, distance];
  }
  return best;
}

/** Removes case and separators, so that `cluster_id` equals `clusterId`. */
function normalize(name: string): string {
  return name
    .replace(/^CAUSEWAY_/, "")
    .toLowerCase()
    .replace(/[^a-z0-9]/g, "");
}

/** Edit distance that also counts a swap of two neighbouring letters as one edit (optimal string alignment). */
function editDistance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > a.length * MAX_RELATIVE_DISTANCE + 1) return Number.POSITIVE_INFINITY;
  let beforeLast: readonly number[] = [];
  let last: readonly number[] = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const isSame = a[i - 1] === b[j - 1];
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row.push(
        Math.min(
          last[j]! + 1,
          row[j - 1]! + 1,
          last[j - 1]! + (isSame ? 0 : 1),
          isSwapped ? beforeLast[j - 2]! + 1 : Number.POSITIVE_INFINITY,
        ),
      );
    }
    [beforeLast, last] = [last, row];
  }
  return last[b.length]!;
}
