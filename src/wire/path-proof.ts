import { create, toBinary } from "@bufbuild/protobuf";
import { fieldError } from "./checks.ts";
import { certificate } from "./decode-parts.ts";
import type { CertificateChain } from "./frames.ts";
import { PathProofSchema } from "./gen/gossip_pb.js";
import { parseMessage } from "./payload.ts";

/** Enough for the largest certificate chain, a signature, and fields of later versions. */
export const PATH_PROOF_MAX_BYTES = 16 * 1024;

/** The response to a path check. */
export interface PathProof {
  readonly certificate: CertificateChain;
  readonly signature: Uint8Array;
}

export function encodePathProof({ certificate: { leaf, intermediates }, signature }: PathProof): Uint8Array {
  const proof = { certificate: { leaf, intermediates: [...intermediates] }, signature };
  return toBinary(PathProofSchema, create(PathProofSchema, proof));
}

/** @throws DaemonError FRAME_INVALID */
export function decodePathProof(bytes: Uint8Array): PathProof {
  const invalid = fieldError("FRAME_INVALID", "Response to a health check");
  const wire = parseMessage(invalid, PathProofSchema, bytes, PATH_PROOF_MAX_BYTES);
  return { certificate: certificate(invalid, "certificate", wire.certificate), signature: wire.signature };
}
