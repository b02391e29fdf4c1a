import { type KeyObject, X509Certificate } from "node:crypto";
import { id_ce_nameConstraints } from "@peculiar/asn1-x509";
import { messageOf } from "../model/errors.ts";
import { quoteValue } from "../text/printable.ts";
import { type Extensions, readExtensions } from "./certificate-extensions.ts";

export interface Certificate {
  readonly x509: X509Certificate;
  readonly publicKey: KeyObject;
  readonly extensions: Extensions;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

const SIGNATURE_ALGORITHMS: ReadonlySet<string> = new Set([
  "1.2.840.10045.4.3.2", // ecdsa-with-SHA256
  "1.2.840.10045.4.3.3", // ecdsa-with-SHA384
  "1.2.840.10045.4.3.4", // ecdsa-with-SHA512
  "1.3.101.112", // Ed25519
  "1.2.840.113549.1.1.11", // sha256WithRSAEncryption
  "1.2.840.113549.1.1.12", // sha384WithRSAEncryption
  "1.2.840.113549.1.1.13", // sha512WithRSAEncryption
]);
/** The hashes that a signature with RSASSA-PSS may use. */
const PSS_HASHES: ReadonlySet<string> = new Set([
  "2.16.840.1.101.3.4.2.1", // SHA-256
  "2.16.840.1.101.3.4.2.2", // SHA-384
  "2.16.840.1.101.3.4.2.3", // SHA-512
]);
const RSA_MIN_BITS = 2048;

/**
 * @param der one certificate, without any other bytes
 * @returns the certificate, or a problem text that follows the certificate's name, such as "has no readable dates"
 */
export function parseCertificate(der: Uint8Array): Certificate | string {
  try {
    const x509 = new X509Certificate(der);
    if (!x509.raw.equals(der)) return "is not exactly one certificate in DER";
    const notBeforeMs = x509.validFromDate.getTime();
    const notAfterMs = x509.validToDate.getTime();
    if (Number.isNaN(notBeforeMs + notAfterMs)) return "has no readable dates";
    return { x509, publicKey: x509.publicKey, extensions: readExtensions(x509.raw), notBeforeMs, notAfterMs };
  } catch (cause) {
    return `cannot be read: ${messageOf(cause)}`;
  }
}

/** @param below number of intermediate CAs between the issuer and the leaf */
export function isIssuedBy(child: Certificate, issuer: Certificate, below: number): boolean {
  return (
    brokenRule(child, issuer, below) === undefined &&
    child.x509.checkIssued(issuer.x509) &&
    isSignedBy(child.x509, issuer.publicKey)
  );
}

/** Returns why {@link isIssuedBy} is false although this issuer has signed the certificate. Undefined for any other issuer. */
export function whySignatureRefused(
  child: Certificate,
  issuer: Certificate,
  below: number,
): string | undefined {
  const rule = brokenRule(child, issuer, below);
  const isSigner = () =>
    child.x509.issuer === issuer.x509.subject && isSignedBy(child.x509, issuer.publicKey);
  return rule !== undefined && isSigner() ? rule : undefined;
}

function brokenRule(
  { x509, extensions }: Certificate,
  issuer: Certificate,
  below: number,
): string | undefined {
  const ofIssuer = issuerProblem(issuer) ?? pathLengthProblem(issuer, below);
  if (ofIssuer !== undefined) return `${quote(issuer.x509.subject)} ${ofIssuer}`;
  const oid = x509.signatureAlgorithmOid ?? "";
  if (SIGNATURE_ALGORITHMS.has(oid) || PSS_HASHES.has(extensions.pssHashOid ?? "")) return undefined;
  return `${quote(x509.subject)} has an unsupported signature (${x509.signatureAlgorithm ?? oid}): use Ed25519, or ECDSA or RSA with SHA-256, SHA-384 or SHA-512`;
}

function pathLengthProblem({ extensions: { pathLength } }: Certificate, below: number): string | undefined {
  if (pathLength === undefined || pathLength >= below) return undefined;
  return `allows ${pathLength} intermediate CAs below it (basicConstraints pathLenConstraint), and the chain has ${below}`;
}

/** @returns why a certificate must not issue others. The text follows the certificate's name in a message */
export function issuerProblem({ publicKey, extensions }: Certificate): string | undefined {
  if (!extensions.ca) return "is not a CA certificate (basicConstraints CA:TRUE)";
  if (extensions.keyUsage?.keyCertSign === false) return "may not sign certificates (keyUsage keyCertSign)";
  if (!extensions.clientAndServer)
    return "does not allow both client and server authentication (extKeyUsage)";
  const bits = publicKey.asymmetricKeyDetails?.modulusLength ?? RSA_MIN_BITS;
  if (bits < RSA_MIN_BITS) return `has an RSA key of ${bits} bits: at least ${RSA_MIN_BITS} are needed`;
  return criticalProblem(extensions);
}

/** A certificate with an unknown critical extension must be rejected (RFC 5280, section 4.2). */
function criticalProblem({ unknownCritical }: Extensions): string | undefined {
  const [oid] = unknownCritical;
  if (oid === undefined) return undefined;
  const name = oid === id_ce_nameConstraints ? "nameConstraints" : `OID ${oid}`;
  return `has a critical extension that is not supported: ${name}`;
}

/** @returns why a certificate cannot identify a cluster. The text follows the certificate's name in a message */
export function leafProblem({ publicKey, extensions }: Certificate): string | undefined {
  if (!isSupportedKey(publicKey)) return `must have an ECDSA P-256 or Ed25519 key, has ${keyName(publicKey)}`;
  if (extensions.ca) return "is a CA certificate: a cluster needs one that cannot issue others";
  if (extensions.keyUsage?.digitalSignature === false) return "may not sign (keyUsage digitalSignature)";
  if (!extensions.clientAndServer) return "must allow both client and server authentication (extKeyUsage)";
  return criticalProblem(extensions);
}

/** OpenSSL throws if the type of the key does not match the signature. The result is then false. */
function isSignedBy(child: X509Certificate, key: KeyObject): boolean {
  try {
    return child.verify(key);
  } catch {
    return false;
  }
}

/** Whether a cluster may have a key of this type. Signatures of both supported types have 64 bytes. */
export function isSupportedKey(key: KeyObject): boolean {
  return (
    key.asymmetricKeyType === "ed25519" ||
    (key.asymmetricKeyType === "ec" && key.asymmetricKeyDetails?.namedCurve === "prime256v1")
  );
}

/** @returns for example "RSA 2048" */
export function keyName(key: KeyObject): string {
  const { modulusLength, namedCurve } = key.asymmetricKeyDetails ?? {};
  return [key.asymmetricKeyType?.toUpperCase() ?? "an unknown one", namedCurve ?? modulusLength]
    .filter((part) => part !== undefined)
    .join(" ");
}

/** Quotes text of a certificate for a message, shortened and with control characters escaped. */
export function quote(text: string): string {
  return quoteValue(text, 120);
}
