import assert from "node:assert/strict";
import { test } from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { DaemonError } from "../../src/model/errors.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import { FRAME_MAX_BYTES } from "../../src/wire/frames.ts";
import { FrameSchema } from "../../src/wire/gen/gossip_pb.js";
import { decodeMember } from "../../src/wire/member-record.ts";
import * as fc from "../support/fast-check.ts";
import { frame } from "./arbitraries.ts";

const HEARTBEAT = encodeFrame({
  kind: "heartbeat",
  number: 1n,
  echo: 0n,
  received: 0n,
  echoAgeUs: 0,
  intervalMs: 1_000,
});

/** Number of fields that the protobuf parser reads. The parser's memory and time depend on this number. */
function fieldsRead(act: () => void): number {
  const tag: (this: BinaryReader) => [number, WireType] = Reflect.get(BinaryReader.prototype, "tag");
  let count = 0;
  BinaryReader.prototype.tag = function counted() {
    count += 1;
    return tag.call(this);
  };
  try {
    act();
  } finally {
    BinaryReader.prototype.tag = tag;
  }
  return count;
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value % 0x80) | 0x80, ...varint(Math.floor(value / 0x80))];
}

/** Encodes a field with bytes or a message. */
function field(number: number, value: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([...varint(number * 8 + 2), ...varint(value.length)]), value]);
}

/** Repeats a field until the frame has its maximum size. */
function fill(bytes: Uint8Array, usedBytes = 64): Buffer {
  return Buffer.alloc(
    Math.floor((FRAME_MAX_BYTES - usedBytes) / bytes.length) * bytes.length,
    Buffer.from(bytes),
  );
}

const EMPTY = new Uint8Array(0);

/** Frames of about 1 MiB for which a parser would create many useless objects. */
const EXCESSIVE: Readonly<Record<string, Uint8Array>> = {
  "a heartbeat behind heads without content": Buffer.concat([field(3, fill(field(1, EMPTY))), HEARTBEAT]),
  "a heartbeat behind half a million others": Buffer.concat([fill(field(10, EMPTY)), HEARTBEAT]),
  "a heartbeat behind one other member": Buffer.concat([field(7, EMPTY), HEARTBEAT]),
  "a heartbeat with its number given again and again": field(10, fill(Buffer.from([0x08, 0x01]))),
  "a heartbeat with half a million unknown fields": field(10, fill(Buffer.from([0x78, 0x01]))),
  "a heartbeat and as much of unknown fields as fits": Buffer.concat([
    HEARTBEAT,
    field(99, fill(Buffer.from([0]))),
  ]),
  "half a million unknown fields": fill(Buffer.from([0x98, 0x06, 0x01])),
  "a delta with its log given again and again": field(4, fill(field(1, field(1, Buffer.from("east"))))),
  "a hello with half a million features": field(1, fill(field(3, EMPTY))),
  "a want with half a million logs": field(8, fill(field(9, EMPTY))),
  "a delta whose batch has half a million records": field(
    4,
    field(6, fill(field(1, EMPTY)).subarray(0, 500_000)),
  ),
  "a want whose log's version is nested in groups": field(8, fill(Buffer.from([0x7b]))),
};

for (const [name, bytes] of Object.entries(EXCESSIVE)) {
  test(`decodeFrame refuses ${name} without parsing it`, () => {
    assert.ok(bytes.length <= FRAME_MAX_BYTES);
    const count = fieldsRead(() => assert.throws(() => decodeFrame(bytes), DaemonError));
    assert.ok(count < 10, `${count} fields read`);
  });
}

test("decodeMember refuses thousands of addresses without parsing them", () => {
  const payload = fill(field(3, EMPTY)).subarray(0, 60_000);
  const count = fieldsRead(() =>
    assert.throws(() => decodeMember(payload, parseClusterId("east")), DaemonError),
  );
  assert.equal(count, 0);
});

/** A field of a message, with its tag. */
interface Part {
  readonly number: number;
  readonly bytes: Buffer;
  /** The content of a length-delimited field. */
  readonly value: Buffer | undefined;
}

function partsOf(bytes: Buffer): Part[] {
  const reader = new BinaryReader(bytes);
  const parts: Part[] = [];
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const [number, wireType] = reader.tag();
    const valueAt = reader.pos;
    const value = wireType === WireType.LengthDelimited ? Buffer.from(reader.bytes()) : undefined;
    if (value === undefined) reader.skip(wireType, number);
    assert.ok(reader.pos > valueAt);
    parts.push({ number, bytes: bytes.subarray(start, reader.pos), value });
  }
  return parts;
}

/** Repeats a field at any depth, or adds unknown fields. */
function stuffed(bytes: Buffer, path: readonly number[], count: number, extra: Buffer | undefined): Buffer {
  const parts = partsOf(bytes);
  const [at = 0, ...deeper] = path;
  const chosen = parts[at % Math.max(parts.length, 1)];
  if (chosen === undefined) return Buffer.alloc(count * (extra?.length ?? 0), extra);
  const isMessage = deeper.length > 0 && chosen.value !== undefined && isParsable(chosen.value);
  const inPlace = isMessage
    ? field(chosen.number, stuffed(chosen.value, deeper, count, extra))
    : Buffer.concat([chosen.bytes, ...Array.from({ length: count }, () => extra ?? chosen.bytes)]);
  return Buffer.concat(parts.map((part) => (part === chosen ? inPlace : part.bytes)));
}

function isParsable(bytes: Buffer): boolean {
  try {
    return partsOf(bytes).length > 0;
  } catch {
    return false;
  }
}

test("decodeFrame parses only a limited number of fields that are added to a valid frame", async () => {
  const hostile = fc.tuple(
    frame,
    fc.array(fc.nat(20), { minLength: 1, maxLength: 4 }),
    fc.integer({ min: 1, max: 5_000 }),
    fc.constantFrom(undefined, Buffer.from([0xf8, 0x06, 0x01]), field(111, Buffer.from([8, 1]))),
  );
  await fc.assert(
    fc.property(hostile, ([original, path, count, extra]) => {
      const bytes = encodeFrame(original);
      const needed = fieldsRead(() => decodeFrame(bytes));
      const more = stuffed(Buffer.from(bytes), path, count, extra);
      let decoded = original;
      const read = fieldsRead(() => {
        try {
          const result = decodeFrame(more);
          if (result.kind !== "unknown") decoded = result;
        } catch (error) {
          assert.ok(error instanceof DaemonError, String(error));
        }
      });
      const hasGrown = encodeFrame(decoded).length >= bytes.length + count;
      // The parser may read a list up to its maximum length, even if the elements are invalid: 4,096 logs with a few fields each.
      const isList = extra === undefined && (hasGrown || read > 2_000);
      assert.ok(
        read <= (isList ? 12 * count : 64) + 6 * needed,
        `${read} fields read, where ${needed} were needed`,
      );
    }),
    { numRuns: 400, seed: 1 },
  );
});

test("decodeFrame ignores unknown fields in every element of a long list", () => {
  const log = field(
    9,
    Buffer.concat([field(1, Buffer.from("east")), field(50, Buffer.from("new")), field(51, EMPTY)]),
  );
  const want = decodeFrame(field(8, Buffer.concat(Array.from({ length: 4_096 }, () => log))));
  assert.ok(want.kind === "want" && want.heads.length === 4_096);
  const grown = Buffer.concat([HEARTBEAT, field(99, Buffer.alloc(10_000))]);
  assert.equal(decodeFrame(grown).kind, "heartbeat");
  assert.deepEqual(decodeFrame(field(99, Buffer.alloc(60_000))), { kind: "unknown" });
});

test("decodeFrame accepts a list of the maximum length and refuses a longer one", () => {
  const wanted = (count: number) => {
    const heads = Array.from({ length: count }, () => ({ origin: "east" }));
    return toBinary(FrameSchema, create(FrameSchema, { body: { case: "want", value: { heads } } }));
  };
  assert.equal(decodeFrame(wanted(4_096)).kind, "want");
  assert.throws(() => decodeFrame(wanted(4_097)), /Want\.heads has more than 4096/);
});
