import { deflateRawSync } from "node:zlib";
import { create, type MessageInitShape, toBinary as toProtobuf } from "@bufbuild/protobuf";
import { fromHex, toBytes } from "./binary.ts";
import type {
  BucketHashes,
  CertificateChain,
  Delta,
  Frame,
  GoAwayReason,
  Held,
  Hello,
  NackReason,
  Want,
  WireRecord,
} from "./frames.ts";
import {
  FrameSchema,
  GoAwayReason as Go,
  HeldSchema,
  NackReason as No,
  RecordBatchSchema,
  type Held as WireHeld,
} from "./gen/gossip_pb.js";
import { encodeMember } from "./member-record.ts";

type Body = NonNullable<MessageInitShape<typeof FrameSchema>["body"]>;

const NOTHING = new Uint8Array(0);
/** Smaller batches are not compressed. */
const DEFLATE_MIN_BYTES = 256;

export const NACK_TO_WIRE: Record<NackReason, No> = {
  other: No.UNSPECIFIED,
  gap: No.GAP,
  rootMismatch: No.ROOT_MISMATCH,
  headInvalid: No.HEAD_INVALID,
  certificateUnknown: No.CERTIFICATE_UNKNOWN,
  rollback: No.ROLLBACK,
  overQuota: No.OVER_QUOTA,
  stagingFull: No.STAGING_FULL,
  notAdmitted: No.NOT_ADMITTED,
  equivocation: No.EQUIVOCATION,
};

export const GO_AWAY_TO_WIRE: Record<GoAwayReason, Go> = {
  other: Go.UNSPECIFIED,
  restarting: Go.RESTARTING,
  duplicateSession: Go.DUPLICATE_SESSION,
  duplicateClusterId: Go.DUPLICATE_CLUSTER_ID,
  notAdmitted: Go.NOT_ADMITTED,
  protocol: Go.PROTOCOL,
  violation: Go.VIOLATION,
  linkNotWanted: Go.LINK_NOT_WANTED,
  busy: Go.BUSY,
  certificate: Go.CERTIFICATE,
};

export function encodeFrame(frame: Exclude<Frame, { kind: "unknown" }>): Uint8Array {
  return toProtobuf(FrameSchema, create(FrameSchema, { body: bodyOf(frame) }));
}

function bodyOf(frame: Exclude<Frame, { kind: "unknown" }>): Body {
  switch (frame.kind) {
    case "hello":
      return { case: "hello", value: helloToWire(frame) };
    case "bulkHello":
      return { case: "hello", value: frame };
    case "helloAck":
      return { case: "helloAck", value: { protocol: frame.protocol, features: [...frame.features] } };
    case "heads":
      return { case: "heads", value: { heads: [...frame.heads], forwardTo: [...(frame.forwardTo ?? [])] } };
    case "delta":
      return { case: "delta", value: deltaToWire(frame) };
    case "ack":
      return { case: "ack", value: { held: frame.held.map(heldToWire), digest: frame.digest ?? NOTHING } };
    case "nack":
      return {
        case: "nack",
        value: { ...frame, reason: NACK_TO_WIRE[frame.reason], held: frame.held && heldToWire(frame.held) },
      };
    case "credit":
      return { case: "credit", value: { bytes: frame.bytes } };
    case "want":
      return { case: "want", value: wantToWire(frame) };
    case "bucketHashes":
      return { case: "bucketHashes", value: bucketHashesToWire(frame) };
    case "heartbeat":
      return { case: "heartbeat", value: frame };
    case "probeRequest":
      return { case: "probeRequest", value: frame };
    case "probeReply": {
      const { nonce, target, heardMsAgo, signature, leafSha256 } = frame;
      const heard = heardMsAgo !== undefined && { heardMsAgo: BigInt(Math.trunc(heardMsAgo)) };
      return { case: "probeReply", value: { nonce, target, signature, leafSha256, ...heard } };
    }
    case "losses":
    case "failedHosts":
      return { case: frame.kind, value: { losses: [...frame.losses] } };
    case "trust":
      return { case: "trust", value: { certificates: frame.certificates.map(certificateToWire) } };
    case "beacons":
      return {
        case: "beacons",
        value: { beacons: frame.beacons.map((each) => ({ ...each, base: toBytes(each.base) })) },
      };
    case "heard":
      return {
        case: "heard",
        value: {
          clusters: [...frame.clusters],
          missedServices: [...(frame.missedServices ?? [])],
          restarting: [...(frame.restarting ?? [])],
          apiDown: [...(frame.apiDown ?? [])],
        },
      };
    case "goAway":
      break;
  }
  return { case: "goAway", value: { ...frame, reason: GO_AWAY_TO_WIRE[frame.reason] } };
}

function helloToWire(hello: Hello) {
  return {
    ...hello,
    features: [...hello.features],
    certificate: certificateToWire(hello.certificate),
    member: encodeMember(hello.member),
    held: hello.held.map(heldToWire),
    yourCertificate: hello.yourCertificate && certificateToWire(hello.yourCertificate),
    newMember: hello.isNewMember ?? false,
  };
}

function deltaToWire(delta: Delta) {
  const batch = batchBytes(delta.records, delta.dropped.map(toBytes));
  const deflated = batch.length >= DEFLATE_MIN_BYTES ? deflateRawSync(batch, { level: 1 }) : batch;
  const isDeflated = deflated.length < batch.length;
  return {
    log: delta.log,
    ...(delta.from && { from: delta.from, fromNonce: fromHex(delta.from.nonce) }),
    to: delta.to,
    chunk: delta.chunk,
    batch: isDeflated ? deflated : batch,
    inflatedBytes: isDeflated ? batch.length : 0,
    completedBuckets: Uint8Array.from(delta.completedBuckets),
    repair: delta.repair,
    head: delta.head,
  };
}

function batchBytes(records: readonly WireRecord[], dropped: Uint8Array[]): Uint8Array {
  const wire = records.map(({ key, payload }) =>
    payload === undefined
      ? { key: toBytes(key), tombstone: true }
      : { key: toBytes(key), payload: toBytes(payload) },
  );
  return toProtobuf(RecordBatchSchema, create(RecordBatchSchema, { records: wire, dropped }));
}

function wantToWire(want: Want) {
  return {
    ...want,
    held: want.held && heldToWire(want.held),
    inner: Uint8Array.from(want.inner),
    buckets: want.buckets.map(({ bucket, held }) => ({ bucket, ...(held && { held: toBytes(held) }) })),
    heads: [...want.heads],
  };
}

function bucketHashesToWire(frame: BucketHashes) {
  const nodes = frame.nodes.map(({ index, children }) => ({
    index,
    children: Buffer.from(children.join(""), "latin1"),
  }));
  return { ...frame, nodes };
}

const heldMessages = new WeakMap<Held, WireHeld>();

/** Converts a `Held` (the version of a log that this daemon has). The result is cached, because every Hello has one per log. */
function heldToWire(held: Held): WireHeld {
  const { log, mark, rootPrefix } = held;
  const message =
    heldMessages.get(held) ??
    create(HeldSchema, {
      log,
      version: mark,
      // Copy the bytes: a small Buffer is part of a shared block of 8 KiB, and the cached message would keep that block in
      // memory.
      nonce: new Uint8Array(fromHex(mark.nonce)),
      beacon: mark.beacon,
      rootPrefix: new Uint8Array(toBytes(rootPrefix)),
    });
  heldMessages.set(held, message);
  return message;
}

function certificateToWire({ leaf, intermediates }: CertificateChain) {
  return { leaf, intermediates: [...intermediates] };
}
