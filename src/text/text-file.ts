import { getSystemErrorMessage } from "node:util";

/** Decodes UTF-8 and UTF-16, with or without a byte order mark, and converts all line ends to LF. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, "\n");
}

/** Without a byte order mark, the zero bytes of the first two characters identify UTF-16 (YAML 1.2.2, section 5.2). */
function encodingOf([first, second, third, fourth]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  if (first !== 0 && second === 0 && third !== 0 && fourth === 0) return "utf-16le";
  if (first === 0 && second !== 0 && third === 0 && fourth !== 0) return "utf-16be";
  return "utf-8";
}

export function unreadable(what: string, path: string, cause: unknown): string {
  return `${what} ${JSON.stringify(path)} cannot be read: ${reasonOf(cause)}`;
}

function reasonOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  const { code, errno } = cause as NodeJS.ErrnoException;
  if (code === "EISDIR") return "EISDIR: it is a directory";
  return code === undefined || errno === undefined
    ? cause.message
    : `${code}: ${getSystemErrorMessage(errno) ?? cause.message}`;
}
