import { hash } from "node:crypto";

declare const binaryBrand: unique symbol;

/**
 * Bytes as a string of code units 0 to 255. Used for keys, hashes and payloads, because there can be a million of them. The
 * overhead of a string is 16 bytes, and that of a Uint8Array about 200. Strings can also be compared with `===` and `<`.
 */
export type BinaryText = string & { readonly [binaryBrand]: true };

export function toBinary(bytes: Uint8Array): BinaryText {
  return asBuffer(bytes).toString("latin1") as BinaryText;
}

export function toBytes(binary: BinaryText): Uint8Array {
  return Buffer.from(binary, "latin1");
}

export const DIGEST_BYTES = 32;

export function sha256(bytes: Uint8Array): BinaryText {
  return hash("sha256", bytes, "latin1") as BinaryText;
}

export function toHex(bytes: Uint8Array): string {
  return asBuffer(bytes).toString("hex");
}

export function fromHex(hex: string): Uint8Array {
  return Buffer.from(hex, "hex");
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && Buffer.compare(a, b) === 0;
}

/** Converts without copying. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
