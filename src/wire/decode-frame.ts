import { inflateRawSync, constants as zlib } from "node:zlib";
import { isServiceName } from "../model/names.ts";
import { toPrintable } from "../text/printable.ts";
import { DIGEST_BYTES, toBinary } from "./binary.ts";
import { checkCount, checkInteger, checkText, type FieldError, fieldError } from "./checks.ts";
import {
  binary,
  certificate,
  clusterId,
  duration,
  features,
  held,
  logId,
  nonce,
  required,
  SIGNATURE_MAX_BYTES,
  signatureBytes,
  signedHead,
  version,
} from "./decode-parts.ts";
import { GO_AWAY_TO_WIRE, NACK_TO_WIRE } from "./encode-frame.ts";
import {
  FANOUT,
  FRAME_MAX_BYTES,
  type Frame,
  HELD_DIGEST_BYTES,
  PREFIX_BYTES,
  type ReportKind,
  ROOT_INDEX,
  type TreeNode,
  WANT_LISTS_MAX_BYTES,
  type WantedBucket,
  type WireRecord,
} from "./frames.ts";
import * as Wire from "./gen/gossip_pb.js";
import { nonceToHex, SEGMENT } from "./heads.ts";
import { KEY_MAX_BYTES, KEY_MIN_BYTES } from "./keys.ts";
import { decodeMember, INSTANCE_UID } from "./member-record.ts";
import { inverse, PAYLOAD_MAX_BYTES, parseMessage, readMessage } from "./payload.ts";

/** Maximum size of the records in a delta. This version of the daemon sends 64 KiB plus one record; others may send more. */
const BATCH_MAX_BYTES = 512 * 1024;
/** Maximum size of unknown protobuf fields in a batch. A peer can compress them to a few bytes, but parsing them takes time. */
const BATCH_UNKNOWN_MAX_BYTES = 4 * 1024;
/** Maximum size of unknown protobuf fields in a frame. It is higher, because a new kind of frame is one large unknown field. */
const FRAME_UNKNOWN_MAX_BYTES = 64 * 1024;
const HOPS_MAX = 15;
const BASE_BYTES = 4;
const REPLICA = /^[-A-Za-z0-9_.]{1,64}$/;
const BUCKETS = 256;

const INVALID_FRAME = fieldError("FRAME_INVALID", "Frame");
const NACK_FROM_WIRE = inverse(NACK_TO_WIRE);
const GO_AWAY_FROM_WIRE = inverse(GO_AWAY_TO_WIRE);

/**
 * Decodes a frame from a peer. All fields of the result are valid and have a limited size.
 * @returns a frame that shares no memory with `bytes`. Its kind is `unknown` if only later versions define it
 * @throws DaemonError FRAME_INVALID with the first invalid field; RECORD_INVALID for the member record of a Hello
 */
export function decodeFrame(bytes: Uint8Array): Frame {
  const { body } = parseMessage(
    INVALID_FRAME,
    Wire.FrameSchema,
    bytes,
    FRAME_MAX_BYTES,
    FRAME_UNKNOWN_MAX_BYTES,
  );
  if (body.case === undefined) return { kind: "unknown" };
  const invalid = fieldError("FRAME_INVALID", body.value.$typeName.replace(/.*\./, ""));
  switch (body.case) {
    case "hello":
      return body.value.protocolMax === 0 ? decodeBulkHello(body.value) : decodeHello(invalid, body.value);
    case "helloAck":
      return {
        kind: "helloAck",
        protocol: body.value.protocol,
        features: features(invalid, body.value.features),
      };
    case "heads":
      return decodeHeads(invalid, body.value);
    case "delta":
      return decodeDelta(invalid, body.value);
    case "ack":
      return decodeAck(invalid, body.value);
    case "nack":
      return decodeNack(invalid, body.value);
    case "credit":
      return { kind: "credit", bytes: body.value.bytes };
    case "want":
      return decodeWant(invalid, body.value);
    case "bucketHashes":
      return decodeBucketHashes(invalid, body.value);
    case "heartbeat": {
      const { number, echo, received, echoAgeUs, intervalMs, isApiDown } = body.value;
      return {
        kind: "heartbeat",
        number,
        echo,
        received,
        echoAgeUs,
        intervalMs,
        ...(isApiDown && { isApiDown }),
      };
    }
    case "probeRequest":
      return decodeProbeRequest(invalid, body.value);
    case "probeReply":
      return decodeProbeReply(invalid, body.value);
    case "losses":
    case "failedHosts":
      return decodeReports(invalid, body.case, body.value);
    case "trust":
      return {
        kind: "trust",
        certificates: body.value.certificates.map((each) => certificate(invalid, "certificates", each)),
      };
    case "goAway":
      return decodeGoAway(body.value);
    case "beacons":
      return decodeBeacons(invalid, body.value);
    case "heard": {
      const clusters = body.value.clusters.map((id) => clusterId(invalid, "clusters", id));
      const missedServices = body.value.missedServices.filter(isServiceName);
      const restarting = body.value.restarting.map((id) => clusterId(invalid, "restarting", id));
      const apiDown = body.value.apiDown.map((id) => clusterId(invalid, "api_down", id));
      return {
        kind: "heard",
        clusters,
        ...(missedServices.length > 0 && { missedServices }),
        ...(restarting.length > 0 && { restarting }),
        ...(apiDown.length > 0 && { apiDown }),
      };
    }
  }
}

/** Tag of the field `delta` in a Frame. It is the first byte, because a frame has one field. */
const DELTA_TAG = 0x22;

export function isDelta(bytes: Uint8Array): boolean {
  return bytes[0] === DELTA_TAG;
}

function decodeBulkHello(wire: Wire.Hello): Frame {
  const invalid = fieldError("FRAME_INVALID", "Hello of the bulk stream");
  checkText(invalid, "replica", wire.replica, 64, REPLICA);
  return { kind: "bulkHello", cluster: clusterId(invalid, "cluster", wire.cluster), replica: wire.replica };
}

function decodeHello(invalid: FieldError, wire: Wire.Hello): Frame {
  checkInteger(invalid, "protocol_min", wire.protocolMin, 1, wire.protocolMax);
  checkText(invalid, "clusterset", wire.clusterset, 63, SEGMENT);
  checkText(invalid, "instance_uid", wire.instanceUid, 64, INSTANCE_UID);
  checkText(invalid, "replica", wire.replica, 64, REPLICA);
  const cluster = clusterId(invalid, "cluster", wire.cluster);
  const { frameBytes, stagingBytes, creditBytes } = required(invalid, "limits", wire.limits);
  return {
    kind: "hello",
    protocolMin: wire.protocolMin,
    protocolMax: wire.protocolMax,
    features: features(invalid, wire.features),
    clusterset: wire.clusterset,
    cluster,
    instanceUid: wire.instanceUid,
    replica: wire.replica,
    limits: { frameBytes, stagingBytes, creditBytes },
    certificate: certificate(invalid, "certificate", wire.certificate),
    member: decodeMember(wire.member, cluster),
    held: wire.held.map((each) => held(invalid, each)),
    ...(wire.yourHead && { yourHead: signedHead(invalid, "your_head", wire.yourHead) }),
    ...(wire.yourCertificate && {
      yourCertificate: certificate(invalid, "your_certificate", wire.yourCertificate),
    }),
    ...(wire.newMember && { isNewMember: true }),
  };
}

function decodeHeads(invalid: FieldError, wire: Wire.Heads): Frame {
  return {
    kind: "heads",
    heads: wire.heads.map((head) => signedHead(invalid, "heads", head)),
    ...(wire.forwardTo.length > 0 && {
      forwardTo: wire.forwardTo.map((cluster) => clusterId(invalid, "forward_to", cluster)),
    }),
  };
}

function decodeBeacons(invalid: FieldError, wire: Wire.Beacons): Frame {
  return {
    kind: "beacons",
    beacons: wire.beacons.map(({ log, version: at, beacon, signature, base }) => ({
      log: logId(invalid, log),
      version: version(invalid, "version", at),
      beacon,
      signature: signatureBytes(invalid, "signature", signature),
      base: binary(invalid, "base", base, BASE_BYTES),
    })),
  };
}

function decodeDelta(invalid: FieldError, wire: Wire.Delta): Frame {
  const batch = readBatch(invalid, wire);
  checkCount(invalid, "completed_buckets", wire.completedBuckets.length, BUCKETS);
  return {
    kind: "delta",
    log: logId(invalid, wire.log),
    ...(wire.from && {
      from: {
        ...version(invalid, "from", wire.from),
        nonce: nonceToHex(invalid, "from_nonce", wire.fromNonce),
      },
    }),
    to: version(invalid, "to", wire.to),
    chunk: wire.chunk,
    records: batch.records.map((record) => wireRecord(invalid, record)),
    dropped: batch.dropped.map((prefix) => binary(invalid, "dropped", prefix, PREFIX_BYTES)),
    repair: wire.repair,
    completedBuckets: [...wire.completedBuckets],
    ...(wire.head && { head: signedHead(invalid, "head", wire.head) }),
  };
}

/** Decompresses and parses a batch. The declared size has a limit, and a batch that is larger than declared is refused. */
function readBatch(invalid: FieldError, { batch, inflatedBytes }: Wire.Delta): Wire.RecordBatch {
  const size = inflatedBytes === 0 ? batch.length : inflatedBytes;
  if (size > BATCH_MAX_BYTES) throw invalid("inflated_bytes", `at most ${BATCH_MAX_BYTES}`, size);
  try {
    const bytes = inflatedBytes === 0 ? batch : inflated(batch, inflatedBytes);
    if (bytes.length !== size) throw invalid("inflated_bytes", "the size of the batch", size);
    return readMessage(Wire.RecordBatchSchema, bytes, BATCH_UNKNOWN_MAX_BYTES);
  } catch (cause) {
    throw invalid("batch", `a record batch of ${size} bytes`, cause);
  }
}

/** Decompresses a batch. `chunkSize` avoids zlib's default buffer of 16 KiB, because most batches have only one record. */
function inflated(batch: Uint8Array, sizeBytes: number): Uint8Array {
  const chunkSize = Math.min(Math.max(sizeBytes, zlib.Z_MIN_CHUNK), zlib.Z_DEFAULT_CHUNK);
  return inflateRawSync(batch, { maxOutputLength: sizeBytes, chunkSize });
}

function decodeAck(invalid: FieldError, wire: Wire.Ack): Frame {
  const { length } = wire.digest;
  if (length !== 0 && length !== HELD_DIGEST_BYTES)
    throw invalid("digest", `${HELD_DIGEST_BYTES} bytes`, wire.digest);
  const digest = length > 0 && { digest: new Uint8Array(wire.digest) };
  return { kind: "ack", held: wire.held.map((each) => held(invalid, each)), ...digest };
}

function decodeNack(invalid: FieldError, wire: Wire.Nack): Frame {
  return {
    kind: "nack",
    log: logId(invalid, wire.log),
    to: version(invalid, "to", wire.to),
    reason: NACK_FROM_WIRE.get(wire.reason) ?? "other",
    message: toPrintable(wire.message),
    ...(wire.held && { held: held(invalid, wire.held) }),
  };
}

function decodeWant(invalid: FieldError, wire: Wire.Want): Frame {
  checkCount(invalid, "inner", wire.inner.length, FANOUT);
  for (const index of wire.inner) checkInteger(invalid, "inner", index, 0, FANOUT - 1);
  const listsBytes = wire.buckets.reduce((sum, bucket) => sum + bucket.held.length, 0);
  if (listsBytes > WANT_LISTS_MAX_BYTES)
    throw invalid("buckets[].held", `at most ${WANT_LISTS_MAX_BYTES} bytes in all`, listsBytes);
  return {
    kind: "want",
    ...(wire.log && { log: logId(invalid, wire.log) }),
    ...(wire.held && { held: held(invalid, wire.held) }),
    ...(wire.version && { version: version(invalid, "version", wire.version) }),
    inner: [...wire.inner],
    buckets: wire.buckets.map((bucket) => wantedBucket(invalid, bucket)),
    bulk: wire.bulk,
    ...(wire.follow && { follow: true as const }),
    ...(wire.stop && { stop: true as const }),
    heads: wire.heads.map((log) => logId(invalid, log)),
  };
}

function wantedBucket(invalid: FieldError, { bucket, held }: Wire.WantedBucket): WantedBucket {
  checkInteger(invalid, "bucket", bucket, 0, BUCKETS - 1);
  if (held.length % (2 * PREFIX_BYTES) !== 0)
    throw invalid("buckets[].held", `${2 * PREFIX_BYTES} bytes each`, held);
  return held.length === 0 ? { bucket } : { bucket, held: toBinary(held) };
}

function decodeBucketHashes(invalid: FieldError, wire: Wire.BucketHashes): Frame {
  return {
    kind: "bucketHashes",
    log: logId(invalid, wire.log),
    version: version(invalid, "version", wire.version),
    ...(wire.head && { head: signedHead(invalid, "head", wire.head) }),
    nodes: wire.nodes.map((node) => treeNode(invalid, node)),
  };
}

function treeNode(invalid: FieldError, { index, children }: Wire.TreeNode): TreeNode {
  checkInteger(invalid, "nodes[].index", index, 0, ROOT_INDEX);
  if (children.length !== FANOUT * DIGEST_BYTES)
    throw invalid("nodes[].children", `${FANOUT} hashes`, children);
  return {
    index,
    children: Array.from({ length: FANOUT }, (_, child) =>
      toBinary(children.subarray(child * DIGEST_BYTES, (child + 1) * DIGEST_BYTES)),
    ),
  };
}

function decodeProbeRequest(invalid: FieldError, wire: Wire.ProbeRequest): Frame {
  checkInteger(invalid, "hops", wire.hops, 0, HOPS_MAX);
  return {
    kind: "probeRequest",
    nonce: nonce(invalid, wire.nonce),
    target: clusterId(invalid, "target", wire.target),
    asker: clusterId(invalid, "asker", wire.asker),
    hops: wire.hops,
  };
}

function decodeProbeReply(invalid: FieldError, wire: Wire.ProbeReply): Frame {
  if (wire.signature.length > SIGNATURE_MAX_BYTES)
    throw invalid("signature", `at most ${SIGNATURE_MAX_BYTES} bytes`, wire.signature);
  if (wire.leafSha256.length > DIGEST_BYTES)
    throw invalid("leaf_sha256", `at most ${DIGEST_BYTES} bytes`, wire.leafSha256);
  return {
    kind: "probeReply",
    nonce: nonce(invalid, wire.nonce),
    target: clusterId(invalid, "target", wire.target),
    ...(wire.heardMsAgo !== undefined && { heardMsAgo: duration(wire.heardMsAgo) }),
    signature: new Uint8Array(wire.signature),
    leafSha256: new Uint8Array(wire.leafSha256),
  };
}

function decodeReports(invalid: FieldError, kind: ReportKind, wire: Wire.Losses): Frame {
  return {
    kind,
    losses: wire.losses.map(({ cluster, epoch, beacon, reporter, signature, leafSha256 }) => ({
      cluster: clusterId(invalid, "cluster", cluster),
      epoch,
      beacon,
      reporter: clusterId(invalid, "reporter", reporter),
      signature: signatureBytes(invalid, "signature", signature),
      leafSha256: new Uint8Array(leafSha256.subarray(0, DIGEST_BYTES)),
    })),
  };
}

function decodeGoAway(wire: Wire.GoAway): Frame {
  return {
    kind: "goAway",
    reason: GO_AWAY_FROM_WIRE.get(wire.reason) ?? "other",
    message: toPrintable(wire.message),
    withinMs: wire.withinMs,
    retryAfterMs: wire.retryAfterMs,
  };
}

/** Refuses records that are too large for a batch, because this cluster must be able to forward them. */
function wireRecord(invalid: FieldError, { key, payload, tombstone }: Wire.Record): WireRecord {
  checkInteger(invalid, "records[].key: its bytes", key.length, KEY_MIN_BYTES, KEY_MAX_BYTES);
  checkInteger(invalid, "records[].payload: its bytes", payload.length, 0, PAYLOAD_MAX_BYTES);
  if (tombstone && payload.length > 0) throw invalid("records[].payload", "empty in a tombstone", payload);
  return tombstone ? { key: toBinary(key) } : { key: toBinary(key), payload: toBinary(payload) };
}
