import type { HeadMark, HeadProof } from "../../model/member.ts";
import type { JsonObject, JsonValue } from "../../text/json.ts";
import { fields, items, text } from "../../text/json.ts";

const MAX_UINT64 = 2n ** 64n - 1n;
const DECIMAL = /^(0|[1-9][0-9]{0,19})$/;

export function headJson({ epoch, nonce, seq, beacon }: HeadMark, proof?: HeadProof): JsonObject {
  return {
    epoch: String(epoch),
    nonce,
    seq: String(seq),
    beacon: String(beacon),
    ...(proof && { proof: proofJson(proof) }),
  };
}

function proofJson({ head, signature, certificates }: HeadProof): JsonObject {
  return { head: base64(head), signature: base64(signature), certificates: certificates.map(base64) };
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

/** Decodes a proof: the head (summary) of a log with its signature and certificates. Peers verify it when they receive it. */
export function readProof(value: JsonValue | undefined): HeadProof | undefined {
  const { head, signature, certificates } = fields(value);
  const [headBytes, signatureBytes, ...chain] = [head, signature, ...items(certificates)].map((each) =>
    Buffer.from(text(each), "base64"),
  );
  if (headBytes === undefined || signatureBytes === undefined || chain.length === 0) return undefined;
  return { head: headBytes, signature: signatureBytes, certificates: chain };
}

/** @returns undefined for a missing or invalid head */
export function readHead(value: JsonValue | undefined): HeadMark | undefined {
  const { epoch, nonce, seq, beacon } = fields(value);
  const numbers = [epoch, seq, beacon].map(uint64);
  const [epochRead, seqRead, beaconRead] = numbers;
  if (epochRead === undefined || seqRead === undefined || beaconRead === undefined) return undefined;
  return { epoch: epochRead, nonce: text(nonce), seq: seqRead, beacon: beaconRead };
}

/** Parses a 64-bit number, which is a decimal string in Causeway's objects. */
export function uint64(value: JsonValue | undefined): bigint | undefined {
  if (typeof value !== "string" || !DECIMAL.test(value)) return undefined;
  const number = BigInt(value);
  return number <= MAX_UINT64 ? number : undefined;
}
