import type { X509Certificate } from "node:crypto";
import { open } from "node:fs/promises";
import { DaemonError } from "../model/errors.ts";
import type { ClusterId } from "../model/names.ts";
import { decodeText, unreadable } from "../text/text-file.ts";
import { createVerifier, type Verifier } from "../trust/identity.ts";
import { type LoadedIdentity, loadOwnIdentity } from "../trust/own-identity.ts";
import { parseCertificates } from "../trust/pem.ts";

export interface CredentialFiles {
  readonly certificateFile: string;
  readonly keyFile: string;
  readonly trust: readonly {
    /** PEM, one or more CA certificates. */
    readonly caFile: string;
    readonly clusters: readonly (ClusterId | "*")[];
  }[];
  /** PEM, the CAs that issue this cluster's certificates. They are trusted for this cluster only. */
  readonly caFile?: string;
  /** CAs from the ClusterSetMembers. For a cluster that is listed here, the CAs in `trust` are ignored. */
  readonly memberAuthorities?: MemberAuthorities;
  readonly trustDomain: string;
  readonly clusterset: string;
  /** Id of this cluster; default: the id in the certificate. */
  readonly cluster?: ClusterId;
}

/** This cluster's certificate with its key. */
export interface CertificatePair {
  readonly identity: LoadedIdentity;
  /** The certificate chain, with the leaf first. */
  readonly certificatePem: string;
  readonly keyPem: string;
}

export type MemberAuthorities = ReadonlyMap<ClusterId, readonly X509Certificate[]>;

export interface TrustedAuthorities {
  /** The CAs of all clusters. */
  readonly authoritiesPem: readonly string[];
  readonly verifier: Verifier;
  /** The CAs in `caFile`, as PEM; empty without one. */
  readonly ownBundle: string;
  /** Contents of the CA files. */
  readonly texts: readonly string[];
  readonly memberAuthorities: MemberAuthorities | undefined;
}

type ErrorCode = "IDENTITY_INVALID" | "CONFIG_INVALID";

const MAX_FILE_BYTES = 262_144;

/**
 * @param before returned if the files have not changed
 * @throws DaemonError IDENTITY_INVALID
 */
export async function readPair(files: CredentialFiles, before?: CertificatePair): Promise<CertificatePair> {
  const [certificatePem, keyPem] = await allOrErrors([
    readText("Certificate", files.certificateFile, "IDENTITY_INVALID"),
    readText("Private key", files.keyFile, "IDENTITY_INVALID"),
  ]);
  if (certificatePem === before?.certificatePem && keyPem === before.keyPem) return before;
  return { certificatePem, keyPem, identity: loadOwnIdentity({ ...files, certificatePem, keyPem }) };
}

/**
 * @param before the previous result. It is returned if the files have not changed, so that its verifier keeps its cache.
 * @throws DaemonError CONFIG_INVALID
 */
export async function readTrust(
  files: CredentialFiles,
  before?: TrustedAuthorities,
): Promise<TrustedAuthorities> {
  const { caFile: ownCaFile, cluster, memberAuthorities, trust } = files;
  const entries = [
    ...trust,
    ...(ownCaFile !== undefined && cluster !== undefined ? [{ caFile: ownCaFile, clusters: [cluster] }] : []),
  ];
  const texts = await allOrErrors(entries.map(({ caFile }) => readText("CA file", caFile, "CONFIG_INVALID")));
  const isSame =
    memberAuthorities === before?.memberAuthorities &&
    texts.every((text, index) => text === before?.texts[index]);
  if (before !== undefined && isSame) return before;
  const configured = entries.map(({ caFile, clusters }, index) => ({
    caFile,
    certificates: parseAuthorities(caFile, texts[index]!),
    clusters,
  }));
  const anchors = [
    ...configured,
    ...[...(memberAuthorities ?? [])].map(([member, certificates]) => ({
      caFile: `spec.trustBundle of ClusterSetMember ${member}`,
      certificates,
      clusters: [member],
      isExclusive: true,
    })),
  ];
  const own = configured.find(({ caFile }) => caFile === ownCaFile)?.certificates ?? [];
  return {
    texts,
    memberAuthorities,
    ownBundle: own.map(String).join(""),
    authoritiesPem: anchors.flatMap(({ certificates }) => certificates.map(String)),
    verifier: createVerifier({ ...files, anchors }),
  };
}

/** Like `Promise.all`, but one error lists all failures, so that a user can correct them together. */
export async function allOrErrors<const T extends readonly unknown[]>(
  promises: { readonly [Index in keyof T]: Promise<T[Index]> },
): Promise<T> {
  const results = await Promise.allSettled(promises);
  const errors = results.flatMap((result) =>
    result.status === "rejected" ? [result.reason as unknown] : [],
  );
  if (errors.length === 0) return await Promise.all(promises);
  const [first, ...others] = errors;
  if (others.length === 0 || !errors.every((error) => error instanceof DaemonError)) throw first;
  const text = errors.map(({ message }) => message).join("\n");
  throw new DaemonError("IDENTITY_INVALID", text, { cause: first });
}

function parseAuthorities(caFile: string, text: string): readonly X509Certificate[] {
  const certificates = parseCertificates(text);
  if (typeof certificates !== "string") return certificates;
  throw new DaemonError("CONFIG_INVALID", `CA file ${JSON.stringify(caFile)} ${certificates}`);
}

async function readText(description: string, path: string, code: ErrorCode): Promise<string> {
  try {
    await using file = await open(path);
    const buffer = Buffer.alloc(MAX_FILE_BYTES + 1);
    const { bytesRead } = await file.read(buffer, 0, buffer.length, 0);
    if (bytesRead <= MAX_FILE_BYTES) return decodeText(buffer.subarray(0, bytesRead));
  } catch (cause) {
    throw new DaemonError(code, unreadable(description, path, cause), { cause });
  }
  throw new DaemonError(
    code,
    `${description} ${JSON.stringify(path)} must have at most ${MAX_FILE_BYTES} bytes`,
  );
}
