/** The header in which `/explain` lists the exports that it does not import. The body of its status 404 is text for people. */
import type { HttpResponse } from "../runtime/http-get.ts";

export const REFUSED_EXPORTS_HEADER = "causeway-refused-exports";
/** Keeps the header below the 16 KiB that Node.js accepts. */
const MAX_LISTED = 100;
const REASONS = ["NamespaceNotGranted", "TooManyServices", "FormerMember"] as const;

export interface RefusedExport {
  readonly cluster: string;
  readonly reason: (typeof REASONS)[number];
}

/** For example `north=NamespaceNotGranted,west=FormerMember`. */
export function formatRefusedExports(refused: readonly RefusedExport[]): string {
  return refused
    .slice(0, MAX_LISTED)
    .map(({ cluster, reason }) => `${cluster}=${reason}`)
    .join(",");
}

export function readRefusedExports({ headers, body }: HttpResponse): readonly RefusedExport[] {
  const header = headers[REFUSED_EXPORTS_HEADER];
  if (typeof header !== "string") return readOldSentences(body);
  return header.split(",").flatMap((item) => {
    const [cluster = "", written] = item.split("=");
    const reason = REASONS.find((each) => each === written);
    return reason === undefined ? [] : { cluster, reason };
  });
}

/** A daemon of 0.13.0 sends no header, and one line for each refused export. */
function readOldSentences(body: string): readonly RefusedExport[] {
  const lines = body.trim().split("\n");
  if (!lines.every((line) => /^\S+ exports it, but is not allowed to /.test(line))) return [];
  return lines.map((line) => ({
    cluster: line.split(" ")[0]!,
    reason: line.includes("spec.grants.maxServices") ? "TooManyServices" : "NamespaceNotGranted",
  }));
}
