import { closeSync, openSync, readSync, statSync } from "node:fs";

/**
 * Reads a file, a pipe or a device, and stops at the limit: the size of a pipe or a device is not known in advance.
 * @param file a path, or a file descriptor, which stays open
 * @throws Error if it has more than `maxBytes`
 */
export function readFileAtMost(file: string | number, maxBytes: number): Buffer {
  const descriptor = typeof file === "number" ? file : openSync(file, "r");
  try {
    const buffer = Buffer.allocUnsafe(maxBytes + 1);
    for (let length = 0; length <= maxBytes;) {
      const count = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (count === 0) return buffer.subarray(0, length);
      length += count;
    }
    throw new Error(`it is larger than ${maxBytes / 1_024} KiB`);
  } finally {
    if (descriptor !== file) closeSync(descriptor);
  }
}

/**
 * Returns a text that changes when a file is written or replaced.
 * @returns undefined if there is no regular file: a pipe cannot be read a second time
 */
export function fileVersion(file: string): string | undefined {
  try {
    const stats = statSync(file, { bigint: true });
    return stats.isFile() ? `${stats.ino} ${stats.size} ${stats.mtimeNs}` : undefined;
  } catch {
    return undefined;
  }
}
