import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import { DELTA, FRAMES, SIGNED } from "./golden/corpus.ts";

interface Corpus {
  readonly frames: Readonly<Record<string, string>>;
  readonly signed: Readonly<Record<string, string>>;
}

function read(file: string): Corpus {
  return JSON.parse(readFileSync(new URL(`golden/${file}`, import.meta.url), "utf8")) as Corpus;
}

const v1 = read("v1.json");
/** The second file has the frames that release 0.6.0 added to version 1 of the protocol. */
const frames = { ...v1.frames, ...read("v1-0.6.0.json").frames };

/** Compares Buffers and other typed arrays by their content. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, plain(each)]));
}

for (const [name, frame] of Object.entries(FRAMES)) {
  test(`decodeFrame reads the ${name} of version 1`, () => {
    assert.deepEqual(plain(decodeFrame(Buffer.from(frames[name]!, "hex"))), plain(frame));
  });

  test(`encodeFrame encodes ${name} like version 1`, () => {
    assert.equal(Buffer.from(encodeFrame(frame)).toString("hex"), frames[name]);
  });
}

for (const [name, bytes] of Object.entries(SIGNED)) {
  test(`the signed or hashed bytes of ${name} are those of version 1`, () => {
    assert.equal(Buffer.from(bytes).toString("hex"), v1.signed[name]);
  });
}

test("decodeFrame reads a delta that another compressor has written", () => {
  const [record] = DELTA.records;
  const records = Array.from({ length: 40 }, () => record!);
  const original = { ...DELTA, records };
  const bytes = encodeFrame(original);
  assert.ok(bytes.length < 900, `${bytes.length} bytes, of more than 1,000`);
  assert.deepEqual(plain(decodeFrame(bytes)), plain(original));
});
