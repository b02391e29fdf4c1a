import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

/** Encodes a field of a protobuf message. Its value is a text, bytes, or the fields of another message. */
export function field(number: number, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const value = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(value).finish();
}
