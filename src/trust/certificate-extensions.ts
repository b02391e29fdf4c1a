import { AsnParser } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";
import { type AsnType, Constructed, fromBER, ObjectIdentifier } from "asn1js";

/** The extensions of a certificate that decide whether it is accepted (RFC 5280, section 4.2). */
export interface Extensions {
  readonly uris: readonly string[];
  /** basicConstraints: whether the certificate may issue others. */
  readonly ca: boolean;
  /** basicConstraints: maximum number of intermediate CAs below this one. Absent: no limit. */
  readonly pathLength?: number;
  /** Absent: every use of the key is allowed. */
  readonly keyUsage?: { readonly digitalSignature: boolean; readonly keyCertSign: boolean };
  /** Whether extKeyUsage is absent or allows both client and server authentication. */
  readonly clientAndServer: boolean;
  /** OIDs of critical extensions that this module does not support. */
  readonly unknownCritical: readonly string[];
  /** The hash of a signature with RSASSA-PSS. Absent for other signatures, and for the default hash, which is SHA-1. */
  readonly pssHashOid?: string | undefined;
}

const SUPPORTED = [
  x509.id_ce_keyUsage,
  x509.id_ce_subjectAltName,
  x509.id_ce_basicConstraints,
  x509.id_ce_extKeyUsage,
];
const RSASSA_PSS = "1.2.840.113549.1.1.10";
const PATH_LENGTH_MAX = 127;
/**
 * Maximum number of ASN.1 elements in a certificate; a usual one has fewer than 100. Any client can send a certificate, and
 * without this limit, parsing one could take 90 ms.
 */
const NODES_MAX_COUNT = 256;

/**
 * Reads what `node:crypto` does not provide: path lengths, critical extensions, and the URIs as a list.
 * @param certificate DER that `X509Certificate` has accepted
 * @throws Error for an invalid encoding, and for an extension that occurs twice
 */
export function readExtensions(certificate: Uint8Array): Extensions {
  const { extensions = [], signature } = parse(certificate, x509.Certificate).tbsCertificate;
  const values = new Map<string, ArrayBuffer>();
  const unknownCritical: string[] = [];
  for (const { extnID, extnValue, critical } of extensions) {
    if (values.has(extnID)) throw new RangeError(`Extension ${extnID} occurs twice`);
    values.set(extnID, extnValue.buffer);
    if (critical && !SUPPORTED.includes(extnID)) unknownCritical.push(extnID);
  }
  const read = <T>(oid: string, type: new () => T): T | undefined => {
    const value = values.get(oid);
    return value && parse(value, type);
  };
  const names = read(x509.id_ce_subjectAltName, x509.SubjectAlternativeName) ?? [];
  const usage = read(x509.id_ce_keyUsage, x509.KeyUsage)?.toNumber();
  const purposes = read(x509.id_ce_extKeyUsage, x509.ExtendedKeyUsage);
  return {
    uris: [...names].flatMap((name) => name.uniformResourceIdentifier ?? []),
    ...constraintsOf(read(x509.id_ce_basicConstraints, x509.BasicConstraints)),
    ...(usage !== undefined && {
      keyUsage: {
        digitalSignature: (usage & x509.KeyUsageFlags.digitalSignature) !== 0,
        keyCertSign: (usage & x509.KeyUsageFlags.keyCertSign) !== 0,
      },
    }),
    clientAndServer:
      purposes === undefined ||
      purposes.includes(x509.anyExtendedKeyUsage) ||
      (purposes.includes(x509.id_kp_clientAuth) && purposes.includes(x509.id_kp_serverAuth)),
    unknownCritical,
    ...(signature.algorithm === RSASSA_PSS && { pssHashOid: pssHashOf(signature) }),
  };
}

/** The parameters begin with `[0] AlgorithmIdentifier` for the hash (RFC 4055, section 3.1). */
function pssHashOf({ parameters }: x509.AlgorithmIdentifier): string | undefined {
  if (!parameters) return undefined;
  const firstOf = (element: AsnType | undefined) =>
    element instanceof Constructed ? element.valueBlock.value[0] : undefined;
  const hash = firstOf(fromBER(parameters, { maxNodes: NODES_MAX_COUNT }).result);
  const oid = hash?.idBlock.tagNumber === 0 ? firstOf(firstOf(hash)) : undefined;
  return oid instanceof ObjectIdentifier ? oid.getValue() : undefined;
}

function constraintsOf(constraints = new x509.BasicConstraints()): Pick<Extensions, "ca" | "pathLength"> {
  const { cA: ca, pathLenConstraint: pathLength } = constraints;
  if (pathLength === undefined) return { ca };
  // `pathLength` can be a string: the library returns integers of four bytes or more as strings.
  if (Number.isInteger(pathLength) && pathLength >= 0 && pathLength <= PATH_LENGTH_MAX)
    return { ca, pathLength };
  throw new RangeError(`Path length is not from 0 to ${PATH_LENGTH_MAX}`);
}

/** Unlike `AsnParser.parse`, refuses an indefinite length and bytes after the element. */
function parse<T>(bytes: Uint8Array | ArrayBuffer, type: new () => T): T {
  const { offset, result } = fromBER(bytes, { maxNodes: NODES_MAX_COUNT });
  if (result.error !== "") throw new RangeError(result.error);
  if (offset !== bytes.byteLength) throw new RangeError("Expected exactly one element");
  if (result.lenBlock.isIndefiniteForm) throw new RangeError("Length has an unsupported form");
  // The library parses implicitly tagged fields a second time, so the limit is needed here too.
  return AsnParser.fromASN(result, type, { berOptions: { maxNodes: NODES_MAX_COUNT, parseEmbedded: false } });
}
