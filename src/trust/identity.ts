import { type KeyObject, verify, type X509Certificate } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { ClusterId } from "../model/names.ts";
import { sha256 } from "../wire/binary.ts";
import { isSupportedKey, issuerProblem, parseCertificate, quote } from "./certificate.ts";
import {
  checkDates,
  type ProvenChain,
  proveChain,
  type Refusal,
  refuse,
  toAnchors,
} from "./certificate-chain.ts";
import { parseCertificates } from "./pem.ts";
import type { IdentityScope } from "./spiffe-id.ts";

export interface Identity {
  readonly cluster: ClusterId;
  /** ECDSA P-256 or Ed25519. */
  readonly publicKey: KeyObject;
  /** When the leaf becomes valid (wall clock). */
  readonly notBeforeMs: number;
  /** Earliest time at which a certificate of the chain expires (wall clock). */
  readonly notAfterMs: number;
}

export interface OwnIdentity {
  readonly cluster: ClusterId;
  /** DER. */
  readonly leaf: Uint8Array;
  /** DER, the leaf's issuer first, without the root. */
  readonly intermediates: readonly Uint8Array[];
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** @returns 64 bytes: Ed25519, or ECDSA P-256 with SHA-256 in the format of IEEE P1363 */
  sign(bytes: Uint8Array): Uint8Array;
}

/** CAs, and the clusters for which they may issue certificates. */
export interface TrustAnchor {
  readonly caFile: string;
  readonly certificates: readonly X509Certificate[];
  readonly clusters: readonly (ClusterId | "*")[];
  /** Whether no other anchor is trusted for these clusters. */
  readonly isExclusive?: boolean;
}

export type IdentityRefusal =
  | "BadCertificate"
  | "WrongClusterset"
  | "UntrustedAuthority"
  | "CertificateExpired"
  | "CertificateNotYetValid";

export type Identification =
  | { readonly kind: "identity"; readonly identity: Identity }
  | {
      readonly kind: "refused";
      readonly reason: IdentityRefusal;
      readonly message: string;
      /** Present if only the dates are wrong. */
      readonly cluster?: ClusterId;
    };

export interface IdentifyOptions {
  /** Skips the check of the validity period, for example for data that was signed earlier. Never use it to admit a connection. */
  readonly ignoreDates?: boolean;
}

export interface Verifier {
  /**
   * Finds the cluster that a certificate chain identifies. Never throws, whatever the bytes are.
   * @param leaf DER
   * @param intermediates DER, at most {@link MAX_INTERMEDIATES}, without the root
   */
  identify(
    leaf: Uint8Array,
    intermediates: readonly Uint8Array[],
    nowMs: number,
    options?: IdentifyOptions,
  ): Identification;
}

export const MAX_CHAIN_BYTES = 8192;
export const MAX_INTERMEDIATES = 1;
/** Maximum number of cached chains, of about 3 KiB each. Only trusted chains are cached, so attackers cannot evict them. */
const CACHE_ENTRIES = 2048;
const SIGNATURE_BYTES = 64;

/**
 * A certificate identifies a cluster under two conditions. Its only URI is
 * `spiffe://<trust domain>/clusterset/<set>/cluster/<id>`, and its CA is trusted for this id.
 * @throws DaemonError CONFIG_INVALID if an anchor is not a CA certificate
 */
export function createVerifier(
  options: IdentityScope & { readonly anchors: readonly TrustAnchor[] },
): Verifier {
  const anchors = options.anchors.flatMap(toAnchors);
  const proven = new LRUCache<string, readonly ProvenChain[]>({ max: CACHE_ENTRIES });

  function prove(leaf: Uint8Array, intermediates: readonly Uint8Array[]): readonly ProvenChain[] | Refusal {
    const key = chainKey(leaf, intermediates);
    const known = proven.get(key);
    if (known !== undefined) return known;
    const chains = proveChain(options, anchors, leaf, intermediates);
    if (!("kind" in chains)) proven.set(key, chains);
    return chains;
  }

  return {
    identify(leaf, intermediates, nowMs, { ignoreDates = false } = {}) {
      const sizeBytes = intermediates.reduce((sum, { length }) => sum + length, leaf.length);
      if (intermediates.length > MAX_INTERMEDIATES || sizeBytes > MAX_CHAIN_BYTES) {
        return refuse(
          "BadCertificate",
          `Certificate chain must have at most ${MAX_INTERMEDIATES} intermediate and ${MAX_CHAIN_BYTES} bytes: has ${intermediates.length} and ${sizeBytes}`,
        );
      }
      const chains = prove(leaf, intermediates);
      return "kind" in chains ? chains : checkDates(chains, nowMs, ignoreDates);
    },
  };
}

/** An identity, with the intermediates that are needed to verify it again. */
export interface ProvenIdentity {
  readonly kind: "identity";
  readonly identity: Identity;
  readonly intermediates: readonly Uint8Array[];
}

/**
 * Like {@link Verifier.identify}, for a chain of any length. Only the first {@link MAX_INTERMEDIATES} issuers are used, because
 * OpenSSL may append issuers above the trusted CA.
 * @param issuers DER, the leaf's issuer first, without the root
 */
export function identifyChain(
  verifier: Verifier,
  leaf: Uint8Array,
  issuers: readonly Uint8Array[],
  nowMs: number,
  options?: IdentifyOptions,
): ProvenIdentity | Refusal {
  const intermediates = issuers.slice(0, MAX_INTERMEDIATES);
  const answer = verifier.identify(leaf, intermediates, nowMs, options);
  if (answer.kind === "identity") return { ...answer, intermediates };
  if (answer.reason !== "UntrustedAuthority" || issuers.length <= MAX_INTERMEDIATES) return answer;
  const limit = `a chain may have at most ${MAX_INTERMEDIATES} intermediate below a trusted CA`;
  return { ...answer, message: `${answer.message}; ${limit}, and this one has ${issuers.length}` };
}

/**
 * Reads the CA certificates that a ClusterSetMember specifies for its cluster.
 * @returns the certificates, or a problem as the end of a sentence, such as `has a certificate "x" that …`
 */
export function parseTrustBundle(text: string): readonly X509Certificate[] | string {
  const certificates = parseCertificates(text);
  if (typeof certificates === "string") return certificates;
  for (const { raw, subject } of certificates) {
    const certificate = parseCertificate(raw);
    const problem = typeof certificate === "string" ? certificate : issuerProblem(certificate);
    if (problem !== undefined) return `has a certificate ${quote(subject)} that ${problem}`;
  }
  return certificates;
}

function chainKey(leaf: Uint8Array, intermediates: readonly Uint8Array[]): string {
  return [leaf, ...intermediates].map(sha256).join("");
}

/** Verifies a signature in the format of {@link OwnIdentity.sign}. */
export function verifySignature(publicKey: KeyObject, bytes: Uint8Array, signature: Uint8Array): boolean {
  if (signature.length !== SIGNATURE_BYTES || !isSupportedKey(publicKey)) return false;
  return verify(digestOf(publicKey), bytes, { key: publicKey, dsaEncoding: "ieee-p1363" }, signature);
}

/** @returns undefined for Ed25519, which includes its own hash function */
export function digestOf(key: KeyObject): "sha256" | undefined {
  return key.asymmetricKeyType === "ed25519" ? undefined : "sha256";
}
