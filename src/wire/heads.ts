import { create, toBinary as toProtobuf } from "@bufbuild/protobuf";
import type { HeadMark } from "../model/member.ts";
import { type ClusterId, isClusterId } from "../model/names.ts";
import { VERSION_END, type Version } from "../model/record.ts";
import { type BinaryText, DIGEST_BYTES, fromHex, sha256, toBinary, toBytes, toHex } from "./binary.ts";
import { checkInteger, checkLength, checkText, type FieldError, fieldError } from "./checks.ts";
import type { CertificateChain, SignedHead } from "./frames.ts";
import { HeadSchema, Phase as WirePhase } from "./gen/gossip_pb.js";
import { DRAIN_MAX_SECONDS, INSTANCE_UID } from "./member-record.ts";
import { inverse, parseMessage } from "./payload.ts";

/** Version of the encoding of a {@link Head}. Clusters refuse heads with a version that they do not support. */
const FORMAT = 1;
export const NONCE_BYTES = 16;
export const HEAD_MAX_BYTES = 1024;
/** A segment of a SPIFFE path. */
export const SEGMENT = /^[a-z0-9]([-a-z0-9.]{0,61}[a-z0-9])?$/;
export const SCOPE = /^([a-z0-9]([-a-z0-9.]{0,61}[a-z0-9])?)?$/;

/**
 * - `complete`: the log contains all exports of its cluster.
 * - `rebuilding`: the cluster does not know all its exports yet. The head only proves that the cluster is alive.
 * - `leaving`: the cluster will leave the clusterset, and traffic should move away.
 * - `left`: the cluster has left, and its exports are withdrawn.
 */
export type Phase = "complete" | "rebuilding" | "leaving" | "left";

/** A signed summary of one cluster's log of exports, at one moment. */
export interface Head {
  readonly clusterset: string;
  readonly cluster: ClusterId;
  readonly instanceUid: string;
  /** SHA-256 of the certificate whose key signs the head. */
  readonly leafSha256: BinaryText;
  readonly scope: string;
  readonly mark: HeadMark;
  /** The state of the previous epoch that this epoch continues. */
  readonly continues?: Version & { readonly nonce: string };
  /** The cluster has removed the tombstones (markers of deleted records) up to this version. */
  readonly gcFloor?: Version;
  /** Number of records, without tombstones. */
  readonly count: number;
  readonly root: BinaryText;
  readonly phase: Phase;
  /** In the phase `leaving`: time for traffic to move away. */
  readonly drainSeconds: number;
}

/** A head with a valid signature, and the data that other clusters need to verify it. */
export interface VerifiedHead {
  readonly head: Head;
  readonly signed: SignedHead;
  readonly certificate: CertificateChain;
}

const PHASE_TO_WIRE: Record<Phase, WirePhase> = {
  complete: WirePhase.UNSPECIFIED,
  rebuilding: WirePhase.REBUILDING,
  leaving: WirePhase.LEAVING,
  left: WirePhase.LEFT,
};
const PHASE_FROM_WIRE = inverse(PHASE_TO_WIRE);

/**
 * The beacon is a number that rises with every signature, which proves that the cluster is alive. It is the last field of an
 * encoded head: this tag (field 20, fixed64), then 8 bytes in little endian.
 */
const BEACON_TAG = [0xa1, 0x01] as const;
const BEACON_BYTES = 8;

/** Replaces the beacon, which is in the last 8 bytes. */
export function withBeacon(head: Uint8Array, beacon: bigint): Uint8Array {
  const bytes = Buffer.from(head);
  bytes.writeBigUInt64LE(beacon, bytes.length - BEACON_BYTES);
  return bytes;
}

const bases = new WeakMap<Uint8Array, BinaryText>();

/** Hashes a head without its beacon. The result is cached, because each head is sent to many peers. */
export function baseOf(head: Uint8Array): BinaryText {
  const known = bases.get(head);
  if (known !== undefined) return known;
  const base = sha256(head.subarray(0, head.length - BEACON_BYTES)).slice(0, 4) as BinaryText;
  bases.set(head, base);
  return base;
}

/** Encodes a head for the signature. Other clusters forward these bytes unchanged. */
export function encodeHead(head: Head): Uint8Array {
  const { mark } = head;
  return toProtobuf(
    HeadSchema,
    create(HeadSchema, {
      format: FORMAT,
      clusterset: head.clusterset,
      cluster: head.cluster,
      instanceUid: head.instanceUid,
      leafSha256: toBytes(head.leafSha256),
      scope: head.scope,
      version: mark,
      epochNonce: fromHex(mark.nonce),
      ...(head.continues && {
        continues: head.continues,
        continuesNonce: fromHex(head.continues.nonce),
      }),
      gcFloor: head.gcFloor,
      count: head.count,
      treeRoot: toBytes(head.root),
      beacon: mark.beacon,
      phase: PHASE_TO_WIRE[head.phase],
      drainSeconds: head.drainSeconds,
    }),
  );
}

export function decodeHead(bytes: Uint8Array): Head {
  const invalid = fieldError("FRAME_INVALID", "Head");
  const wire = parseMessage(invalid, HeadSchema, bytes, HEAD_MAX_BYTES);
  if (wire.format !== FORMAT) throw invalid("format", String(FORMAT), wire.format);
  checkText(invalid, "clusterset", wire.clusterset, 63, SEGMENT);
  if (!isClusterId(wire.cluster)) throw invalid("cluster", "a cluster id", wire.cluster);
  checkText(invalid, "instance_uid", wire.instanceUid, 64, INSTANCE_UID);
  checkText(invalid, "scope", wire.scope, 63, SCOPE);
  if (wire.version === undefined || wire.version.epoch === 0n)
    throw invalid("version", "an epoch of 1 or more", undefined);
  const { epoch, seq } = wire.version;
  if (epoch >= VERSION_END) throw invalid("version.epoch", `below ${VERSION_END}`, epoch);
  if (seq >= VERSION_END) throw invalid("version.seq", `below ${VERSION_END}`, seq);
  if (!endsWithBeacon(bytes, wire.beacon)) throw invalid("beacon", "the last field, and not 0", wire.beacon);
  const phase = PHASE_FROM_WIRE.get(wire.phase);
  if (phase === undefined) throw invalid("phase", "a known phase", wire.phase);
  checkInteger(invalid, "drain_seconds", wire.drainSeconds, 0, DRAIN_MAX_SECONDS);
  return {
    clusterset: wire.clusterset,
    cluster: wire.cluster,
    instanceUid: wire.instanceUid,
    leafSha256: toBinary(checkLength(invalid, "leaf_sha256", wire.leafSha256, DIGEST_BYTES)),
    scope: wire.scope,
    mark: { epoch, nonce: nonceToHex(invalid, "epoch_nonce", wire.epochNonce), seq, beacon: wire.beacon },
    ...(wire.continues && {
      continues: {
        epoch: wire.continues.epoch,
        seq: wire.continues.seq,
        nonce: nonceToHex(invalid, "continues_nonce", wire.continuesNonce),
      },
    }),
    ...(wire.gcFloor && { gcFloor: { epoch: wire.gcFloor.epoch, seq: wire.gcFloor.seq } }),
    count: wire.count,
    root: toBinary(checkLength(invalid, "tree_root", wire.treeRoot, DIGEST_BYTES)),
    phase,
    drainSeconds: wire.drainSeconds,
  };
}

export function nonceToHex(invalid: FieldError, field: string, nonce: Uint8Array): string {
  return toHex(checkLength(invalid, field, nonce, NONCE_BYTES));
}

function endsWithBeacon(bytes: Uint8Array, beacon: bigint): boolean {
  const at = bytes.length - BEACON_BYTES;
  if (beacon === 0n || bytes[at - 2] !== BEACON_TAG[0] || bytes[at - 1] !== BEACON_TAG[1]) return false;
  return new DataView(bytes.buffer, bytes.byteOffset + at, BEACON_BYTES).getBigUint64(0, true) === beacon;
}
