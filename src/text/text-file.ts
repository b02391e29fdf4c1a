import { getSystemErrorMessage } from "node:util";

const BYTE_ORDER_MARKS: ReadonlyMap<string, string> = new Map([
  ["fffe", "utf-16le"],
  ["feff", "utf-16be"],
]);

/**
 * Decodes UTF-8, or the UTF-16 that a byte order mark announces, and converts all line ends to LF.
 * @throws Error for UTF-16 without that mark
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = BYTE_ORDER_MARKS.get(bytes.subarray(0, 2).toHex()) ?? "utf-8";
  const text = new TextDecoder(encoding).decode(bytes);
  if (text.slice(0, 2).includes("\0"))
    throw new Error("it has zero bytes, like UTF-16 without a byte order mark: save it as UTF-8");
  return text.replace(/\r\n?/g, "\n");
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
