import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateRawSync } from "node:zlib";
import { create, toBinary as toProtobuf } from "@bufbuild/protobuf";
import { DaemonError } from "../../src/model/errors.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import { FrameSchema, RecordBatchSchema } from "../../src/wire/gen/gossip_pb.js";
import { decodeHead, encodeHead, withBeacon } from "../../src/wire/heads.ts";
import * as fc from "../support/fast-check.ts";
import { frame, head } from "./arbitraries.ts";

/** Compares Buffers and other typed arrays by their content. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return `bytes ${Buffer.from(value).toString("hex")}`;
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, plain(each)]));
}

test("decodeFrame returns the frame that encodeFrame encoded", async () => {
  await fc.assert(
    fc.property(frame, (original) => {
      assert.deepEqual(plain(decodeFrame(encodeFrame(original))), plain(original));
    }),
    { numRuns: 300 },
  );
});

test("encodeFrame returns the same bytes for the same frame", async () => {
  await fc.assert(
    fc.property(frame, (original) => {
      assert.deepEqual(encodeFrame(structuredClone(original)), encodeFrame(original));
    }),
  );
});

test("decodeFrame copies the bytes", async () => {
  await fc.assert(
    fc.property(frame, (original) => {
      const bytes = Buffer.from(encodeFrame(original));
      const read = decodeFrame(bytes);
      bytes.fill(0xff);
      assert.deepEqual(plain(read), plain(original));
    }),
  );
});

test("decodeFrame throws only DaemonError for any bytes", async () => {
  const hostile = fc.oneof(
    fc.uint8Array({ maxLength: 300 }),
    fc.tuple(frame, fc.nat(), fc.nat(255)).map(([original, at, value]) => {
      const bytes = Buffer.from(encodeFrame(original));
      if (bytes.length > 0) bytes[at % bytes.length] = value;
      return bytes;
    }),
    fc.tuple(frame, fc.nat()).map(([original, at]) => {
      const bytes = encodeFrame(original);
      return bytes.subarray(0, at % (bytes.length + 1));
    }),
  );
  await fc.assert(
    fc.property(hostile, (bytes) => {
      try {
        decodeFrame(bytes);
      } catch (error) {
        assert.ok(error instanceof DaemonError, String(error));
        assert.ok(error.code === "FRAME_INVALID" || error.code === "RECORD_INVALID", error.code);
      }
    }),
    { numRuns: 500 },
  );
});

test("decodeFrame returns unknown for a frame of a later version", () => {
  const later = Buffer.from([0xfa, 0x06, 0x02, 0x08, 0x01]); // Field 111, a message.
  assert.deepEqual(decodeFrame(later), { kind: "unknown" });
  assert.deepEqual(decodeFrame(new Uint8Array(0)), { kind: "unknown" });
});

test("decodeFrame ignores unknown fields", () => {
  const bytes = encodeFrame({ kind: "credit", bytes: 7 });
  const inner = Buffer.concat([bytes.subarray(2), Buffer.from([0xfa, 0x06, 0x02, 0x08, 0x01])]);
  const grown = Buffer.concat([bytes.subarray(0, 1), Buffer.from([inner.length]), inner]);
  assert.deepEqual(decodeFrame(grown), { kind: "credit", bytes: 7 });
});

const VERSION = { epoch: 1n, seq: 1n };
const LOG = { origin: "east", scope: "" };
const NONCE = new Uint8Array(16);
/** Two lists of this size exceed the limit for all `held` lists of a Want together. */
const HALF = new Uint8Array(32 * 1024 + 16);

/** Bodies that are valid in Protobuf and invalid in the protocol, with the field that the error must name. */
const REFUSED: readonly { readonly field: string; readonly body: Parameters<typeof bytesOf>[0] }[] = [
  { field: "log ", body: { case: "delta", value: { to: VERSION } } },
  { field: "log.origin", body: { case: "delta", value: { log: { origin: "East" }, to: VERSION } } },
  { field: "log.origin", body: { case: "delta", value: { log: { origin: "__proto__" }, to: VERSION } } },
  {
    field: "log.scope",
    body: { case: "delta", value: { log: { origin: "east", scope: "A/B" }, to: VERSION } },
  },
  { field: "to ", body: { case: "delta", value: { log: LOG } } },
  { field: "to.epoch", body: { case: "delta", value: { log: LOG, to: { epoch: 0n, seq: 1n } } } },
  { field: "from_nonce", body: { case: "delta", value: { log: LOG, to: VERSION, from: VERSION } } },
  { field: "batch", body: { case: "delta", value: { log: LOG, to: VERSION, batch: Buffer.from([0xff]) } } },
  {
    field: "inflated_bytes",
    body: {
      case: "delta",
      value: { log: LOG, to: VERSION, inflatedBytes: 2 ** 30, batch: new Uint8Array(9) },
    },
  },
  {
    field: "batch",
    body: {
      case: "delta",
      value: { log: LOG, to: VERSION, inflatedBytes: 100, batch: deflateRawSync(new Uint8Array(400_000)) },
    },
  },
  {
    field: "batch",
    body: {
      case: "delta",
      value: { log: LOG, to: VERSION, batch: Buffer.from("7801".repeat(3_000), "hex") }, // Field 15 occurs 3,000 times.
    },
  },
  ...[
    { field: "records[].key", key: new Uint8Array(6) },
    { field: "records[].key", key: new Uint8Array(513) },
    { field: "records[].payload", key: new Uint8Array(7), payload: new Uint8Array(64 * 1024 + 1) },
  ].map(({ field, ...record }) => {
    const batch = toProtobuf(RecordBatchSchema, create(RecordBatchSchema, { records: [record] }));
    return { field, body: { case: "delta" as const, value: { log: LOG, to: VERSION, batch } } };
  }),
  {
    field: "head.signature",
    body: { case: "delta", value: { log: LOG, to: VERSION, head: { head: NONCE, signature: NONCE } } },
  },
  {
    field: "heads.head",
    body: {
      case: "heads",
      value: { heads: [{ head: new Uint8Array(2_000), signature: new Uint8Array(64) }] },
    },
  },
  { field: "held.nonce", body: { case: "ack", value: { held: [{ log: LOG, version: VERSION }] } } },
  {
    field: "held.root_prefix",
    body: { case: "ack", value: { held: [{ log: LOG, version: VERSION, nonce: NONCE, rootPrefix: NONCE }] } },
  },
  { field: "inner", body: { case: "want", value: { inner: Uint8Array.of(16) } } },
  { field: "bucket", body: { case: "want", value: { buckets: [{ bucket: 256 }] } } },
  {
    field: "buckets[].held",
    body: { case: "want", value: { buckets: [{ bucket: 1, held: NONCE.subarray(1) }] } },
  },
  {
    field: "buckets[].held must be at most 65536 bytes in all",
    body: { case: "want", value: { buckets: [1, 2].map((bucket) => ({ bucket, held: HALF })) } },
  },
  {
    field: "nodes[].children",
    body: {
      case: "bucketHashes",
      value: { log: LOG, version: VERSION, nodes: [{ index: 1, children: NONCE }] },
    },
  },
  { field: "nonce", body: { case: "probeRequest", value: { target: "a", asker: "b" } } },
  {
    field: "hops",
    body: { case: "probeRequest", value: { nonce: NONCE, target: "a", asker: "b", hops: 16 } },
  },
  {
    field: "certificates",
    body: { case: "trust", value: { certificates: [{ leaf: new Uint8Array(9_000) }] } },
  },
  { field: "certificates", body: { case: "trust", value: { certificates: [{}] } } },
  { field: "protocol_min", body: { case: "hello", value: { protocolMin: 3, protocolMax: 2 } } },
  { field: "cluster", body: { case: "hello", value: { cluster: "..", replica: "x" } } },
];

function bytesOf(
  body: NonNullable<Parameters<typeof create<typeof FrameSchema>>[1]>["body"] & object,
): Uint8Array {
  return toProtobuf(FrameSchema, create(FrameSchema, { body }));
}

for (const [index, { field, body }] of REFUSED.entries()) {
  test(`decodeFrame refuses a ${body.case} with an invalid ${field.trim()}, case ${index}`, () => {
    assert.throws(
      () => decodeFrame(bytesOf(body)),
      (error) =>
        error instanceof DaemonError &&
        error.code === "FRAME_INVALID" &&
        error.message.includes(`: ${field}`),
    );
  });
}

test("decodeFrame refuses a frame of more than 1 MiB without parsing it", () => {
  assert.throws(() => decodeFrame(new Uint8Array(1024 * 1024 + 1)), /at most 1048576 bytes/);
});

test("decodeHead returns the head that encodeHead encoded", async () => {
  await fc.assert(
    fc.property(head, (signed) => {
      const bytes = encodeHead(signed);
      assert.deepEqual(decodeHead(bytes), signed);
      assert.deepEqual(encodeHead(decodeHead(bytes)), bytes);
    }),
  );
});

test("withBeacon returns the same bytes as encodeHead with this beacon", async () => {
  await fc.assert(
    fc.property(head, fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }), (signed, beacon) => {
      const later = encodeHead({ ...signed, mark: { ...signed.mark, beacon } });
      assert.deepEqual(Buffer.from(withBeacon(encodeHead(signed), beacon)), Buffer.from(later));
    }),
  );
});

test("decodeHead refuses the highest versions, after which there could be no next one", async () => {
  const [signed] = await fc.sample(head, { numRuns: 1 });
  const { mark } = signed!;
  assert.throws(
    () => decodeHead(encodeHead({ ...signed!, mark: { ...mark, epoch: 2n ** 63n } })),
    /version.epoch must be below/,
  );
  assert.throws(
    () => decodeHead(encodeHead({ ...signed!, mark: { ...mark, seq: 2n ** 64n - 1n } })),
    /version.seq must be below/,
  );
});

test("decodeHead refuses a head that does not end with its beacon", async () => {
  await fc.assert(
    fc.property(head, (signed) => {
      const bytes = encodeHead(signed);
      assert.throws(
        () => decodeHead(Buffer.concat([bytes, Buffer.from([0xf8, 0x06, 0x01])])),
        /beacon must be the last field/,
      );
      assert.throws(() => decodeHead(withBeacon(bytes, 0n)), /beacon must be/);
      assert.throws(() => decodeHead(bytes.subarray(0, -10)), /beacon must be/);
    }),
  );
});
