import { escapeText } from "../text/printable.ts";

/** The CRD and the protocol allow only printable ASCII in the reason of a drain, so other characters are stored as in JSON: `\u00fc`. */
export function encodeReason(reason: string): string {
  return reason.replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Restores a reason for display. Control characters stay escaped. */
export function decodeReason(reason: string): string {
  const decoded = reason.replace(/\\u([0-9a-f]{4})/g, (_match, code: string) =>
    String.fromCharCode(Number.parseInt(code, 16)),
  );
  return escapeText(decoded);
}

/** A cluster that leaves is treated as drained with this reason. `undrain` does not end that. */
export const LEAVING_REASON = "It leaves the clusterset";
