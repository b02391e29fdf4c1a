import { type KeyObject, sign } from "node:crypto";
import { DaemonError } from "../model/errors.ts";
import type { ClusterId } from "../model/names.ts";
import {
  type Certificate,
  isIssuedBy,
  isSupportedKey,
  keyName,
  leafProblem,
  parseCertificate,
  quote,
  whySignatureRefused,
} from "./certificate.ts";
import { digestOf, MAX_CHAIN_BYTES, MAX_INTERMEDIATES, type OwnIdentity } from "./identity.ts";
import { parseCertificates, parsePrivateKey } from "./pem.ts";
import { type IdentityScope, readClusterId } from "./spiffe-id.ts";

export interface LoadedIdentity extends OwnIdentity {
  /** All intermediate certificates as DER, the leaf's issuer first. Peers receive only those in `intermediates`. */
  readonly allIntermediates: readonly Uint8Array[];
  readonly keyPem: string;
}

interface OwnFiles {
  readonly certificateFile: string;
  /** This cluster's certificate, followed by its issuers. */
  readonly certificatePem: string;
  readonly keyFile: string;
  readonly keyPem: string;
}

interface OwnIdentityOptions extends IdentityScope, OwnFiles {
  readonly cluster?: ClusterId;
}

/**
 * Reads this cluster's certificate and key, and checks them as its peers do. The dates are not checked.
 * @throws DaemonError IDENTITY_INVALID with the path of the invalid file
 */
export function loadOwnIdentity(options: OwnIdentityOptions): LoadedIdentity {
  const chain = parseChain(options);
  const [leaf, ...issuers] = chain;
  const key = parseKey(options, chain);
  const problem = leafProblem(leaf);
  if (problem !== undefined) throw badCertificate(options, problem);
  const named = readClusterId(leaf, options);
  if ("problem" in named) throw badCertificate(options, named.problem);
  const { cluster } = named;
  if (options.cluster !== undefined && cluster !== options.cluster)
    throw badCertificate(options, `is for cluster "${cluster}"; this cluster is "${options.cluster}"`);
  const allIntermediates = intermediatesOf(options, leaf, issuers);
  return {
    cluster,
    leaf: leaf.x509.raw,
    intermediates: sentIntermediates(options, leaf, allIntermediates),
    allIntermediates,
    notBeforeMs: leaf.notBeforeMs,
    notAfterMs: Math.min(leaf.notAfterMs, ...issuers.map(({ notAfterMs }) => notAfterMs)),
    keyPem: key.export({ type: "pkcs8", format: "pem" }),
    sign: (bytes) => sign(digestOf(key), bytes, { key, dsaEncoding: "ieee-p1363" }),
  };
}

function parseChain(files: OwnFiles): readonly [Certificate, ...Certificate[]] {
  const found = parseCertificates(files.certificatePem);
  if (typeof found === "string") throw badCertificate(files, found);
  const [leaf, ...issuers] = found.map(({ raw }) => {
    const certificate = parseCertificate(raw);
    if (typeof certificate === "string") throw badCertificate(files, certificate);
    return certificate;
  });
  return [leaf!, ...issuers];
}

function intermediatesOf(files: OwnFiles, leaf: Certificate, issuers: readonly Certificate[]): Uint8Array[] {
  const intermediates = issuers.filter(({ x509 }) => !x509.checkIssued(x509));
  let child = leaf;
  for (const [below, issuer] of intermediates.entries()) {
    if (!isIssuedBy(child, issuer, below)) {
      const rule = whySignatureRefused(child, issuer, below);
      if (rule !== undefined) throw badCertificate(files, `has a chain that cannot be used: ${rule}`);
      const [subject, next] = [quote(child.x509.subject), quote(issuer.x509.subject)];
      throw badCertificate(
        files,
        `has the wrong chain: ${subject} is not issued by ${next}, which follows it`,
      );
    }
    child = issuer;
  }
  return intermediates.map(({ x509 }) => x509.raw);
}

function sentIntermediates(files: OwnFiles, leaf: Certificate, all: readonly Uint8Array[]): Uint8Array[] {
  const sent = all.slice(0, MAX_INTERMEDIATES);
  const sizeBytes = sent.reduce((sum, { length }) => sum + length, leaf.x509.raw.length);
  if (sizeBytes <= MAX_CHAIN_BYTES) return sent;
  throw badCertificate(
    files,
    `must have at most ${MAX_CHAIN_BYTES} bytes with its intermediate: has ${sizeBytes}`,
  );
}

function parseKey(files: OwnFiles, chain: readonly [Certificate, ...Certificate[]]): KeyObject {
  const key = parsePrivateKey(files.keyPem);
  if (typeof key === "string") throw badKey(files, key);
  if (!isSupportedKey(key)) throw badKey(files, unsupportedKey(key));
  const owner = chain.findIndex(({ x509 }) => x509.checkPrivateKey(key));
  if (owner === 0) return key;
  if (owner < 0) throw badKey(files, `does not belong to the certificate in ${quote(files.certificateFile)}`);
  throw badCertificate(
    files,
    `must begin with this cluster's certificate, which is number ${owner + 1} in the file`,
  );
}

/** The message mentions cert-manager, which creates RSA keys by default. */
function unsupportedKey(key: KeyObject): string {
  return `must be ECDSA P-256 or Ed25519, is ${keyName(key)}; with cert-manager, set in the Certificate: privateKey: {algorithm: ECDSA, size: 256}`;
}

function badCertificate({ certificateFile }: OwnFiles, problem: string): DaemonError {
  return new DaemonError("IDENTITY_INVALID", `Certificate ${JSON.stringify(certificateFile)} ${problem}`);
}

function badKey({ keyFile }: OwnFiles, problem: string): DaemonError {
  return new DaemonError("IDENTITY_INVALID", `Private key ${JSON.stringify(keyFile)} ${problem}`);
}
