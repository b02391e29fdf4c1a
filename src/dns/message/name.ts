import { DaemonError } from "../../model/errors.ts";

/** Maximum length of a name in a message, with the root label (RFC 1035, section 3.1): 253 characters as text. */
export const MAX_NAME_BYTES = 255;
const MAX_LABEL_BYTES = 63;
/** A name of 255 bytes has at most 127 labels of one byte, and the root. */
export const MAX_LABELS = 128;

export interface Zone {
  /** In lower case, without a dot at the end. */
  readonly text: string;
  readonly wire: Uint8Array;
  readonly labelCount: number;
}

/**
 * Encodes a name as in a message: labels in lower case, each after its length, and the root label.
 * @param text labels joined by dots, without a dot at the end; "" is the root
 * @returns undefined if a label is empty, longer than 63 bytes or not ASCII, or if the name is longer than 255 bytes
 */
export function wireName(text: string): Uint8Array | undefined {
  if (text === "") return Uint8Array.of(0);
  if (text.length + 2 > MAX_NAME_BYTES) return undefined;
  const wire = new Uint8Array(text.length + 2);
  let labelAt = 0;
  // The character at `i` becomes the byte at `i + 1`. The length of each label replaces the dot before the label.
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return undefined;
    if (code !== DOT) wire[i + 1] = LOWER[code]!;
    else if (closeLabel(wire, labelAt, i + 1)) labelAt = i + 1;
    else return undefined;
  }
  return closeLabel(wire, labelAt, text.length + 1) ? wire : undefined;
}

/** @param name relative to the zone; "" is the zone itself */
export function inZone(name: string, zone: Zone): string {
  return name === "" ? zone.text : `${name}.${zone.text}`;
}

const DOT = 0x2e;

function closeLabel(wire: Uint8Array, labelAt: number, end: number): boolean {
  const size = end - labelAt - 1;
  wire[labelAt] = size;
  return size >= 1 && size <= MAX_LABEL_BYTES;
}

/** Converts only A-Z to lower case: DNS names are case-insensitive in ASCII only (RFC 4343). */
export const LOWER: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte,
);

/** Adds a byte to the hash of a name. The secret seed prevents attackers from choosing names that collide. */
export function mixHash(hash: number, byte: number): number {
  const mixed = Math.imul(hash ^ byte, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}

export function hashName(wire: Uint8Array, seed: number): number {
  let hash = seed;
  for (let i = 0; i < wire.length; i += 1) hash = mixHash(hash, wire[i]!);
  return hash;
}

/** Offsets of the labels of a valid name, without the root label. */
export function labelStarts(wire: Uint8Array): number[] {
  const starts: number[] = [];
  for (let at = 0; wire[at] !== 0; at += wire[at]! + 1) starts.push(at);
  return starts;
}

/** Decodes a name to text, with special characters escaped (RFC 1035, section 5.1); the root is ".". */
export function nameText(wire: Uint8Array): string {
  const labels = labelStarts(wire).map((start) =>
    Array.from(wire.subarray(start + 1, start + 1 + wire[start]!), byteText).join(""),
  );
  return labels.length === 0 ? "." : labels.join(".");
}

function byteText(byte: number): string {
  const isPlain = byte > 0x20 && byte < 0x7f && byte !== DOT && byte !== BACKSLASH;
  if (isPlain) return String.fromCharCode(byte);
  return byte === DOT || byte === BACKSLASH
    ? `\\${String.fromCharCode(byte)}`
    : `\\${String(byte).padStart(3, "0")}`;
}

const BACKSLASH = 0x5c;

/**
 * Encodes the names of the zones. Zones with more labels come first, so that the first match is the most specific.
 * @throws DaemonError CONFIG_INVALID for an invalid name
 */
export function parseZones(texts: readonly string[]): Zone[] {
  return texts.map(parseZone).sort((a, b) => b.labelCount - a.labelCount);
}

function parseZone(text: string): Zone {
  const name = (text.endsWith(".") ? text.slice(0, -1) : text).toLowerCase();
  const wire = wireName(name);
  if (wire === undefined || name === "") {
    throw new DaemonError(
      "CONFIG_INVALID",
      `Zone must be a DNS name like "clusterset.local": got ${JSON.stringify(text)}`,
    );
  }
  return { text: name, wire, labelCount: labelStarts(wire).length };
}
