import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import type { FieldError } from "./checks.ts";
import { checkEncoding } from "./encoding.ts";

export const PAYLOAD_MAX_BYTES = 64 * 1024;

/**
 * Parses a message. Drops unknown fields, because a parsed unknown field needs many times more memory than its encoding.
 * @throws Error if the message is invalid or exceeds a limit
 */
export function readMessage<Desc extends DescMessage>(
  schema: Desc,
  bytes: Uint8Array,
  unknownSurplusBytes?: number,
): MessageShape<Desc> {
  checkEncoding(schema, bytes, unknownSurplusBytes);
  return fromBinary(schema, bytes, { readUnknownFields: false });
}

/** Like {@link readMessage}, but also limits the size, and throws the error that `invalid` creates. */
export function parseMessage<Desc extends DescMessage>(
  invalid: FieldError,
  schema: Desc,
  bytes: Uint8Array,
  maxBytes: number,
  unknownSurplusBytes?: number,
): MessageShape<Desc> {
  if (bytes.length > maxBytes) throw invalid("its encoding", `at most ${maxBytes} bytes`, bytes);
  try {
    return readMessage(schema, bytes, unknownSurplusBytes);
  } catch (cause) {
    throw invalid("its encoding", "a protobuf message", cause);
  }
}

/** Creates the table that decodes an enum from the table that encodes it. */
export function inverse<Name extends string, Wire>(table: Record<Name, Wire>): ReadonlyMap<Wire, Name> {
  return new Map((Object.entries(table) as [Name, Wire][]).map(([name, wire]) => [wire, name]));
}
