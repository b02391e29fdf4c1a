import { closeSync, openSync, readSync } from "node:fs";

/**
 * Reads a file, a pipe or a device, and stops at the limit: the size of a pipe or a device is not known in advance.
 * @param file a path, or a file descriptor, which stays open
 * @throws Error if it has more than `maxBytes`
 */
export function readFileAtMost(file: string | number, maxBytes: number): Buffer {
  const descriptor = typeof file === "number" ? file : openSync(file, "r");
  try {
    const buffer = Buffer.allocUnsafe(maxBytes + 1);
    for (let length = 0; length <= maxBytes; ) {
      const count = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (count === 0) return buffer.subarray(0, length);
      length += count;
    }
    throw new Error(`it is larger than ${maxBytes / 1_024} KiB`);
  } finally {
    if (descriptor !== file) closeSync(descriptor);
  }
}
