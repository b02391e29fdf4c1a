import { createPrivateKey, randomBytes, X509Certificate } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { type Authority, createAuthority, type KeyPair } from "../certificates/authority.ts";
import type { ClusterId } from "../model/names.ts";
import { DEMO_HOST } from "./ports.ts";

export interface Credentials {
  readonly caPem: string;
  /** Certificate of the API server. */
  readonly api: KeyPair;
  /** Certificate of the daemon. */
  readonly daemon: KeyPair;
  /** An expired certificate of the daemon, for `causeway game-day`. Absent in a state that an older version saved. */
  readonly expired?: KeyPair;
  /** Bearer token of the administrator. */
  readonly token: string;
}

const NAMES = { trustDomain: "causeway.dev", clusterset: "demo" };
/** Minimum remaining validity. Certificates that expire sooner are replaced. */
const MIN_VALIDITY_MS = 24 * 3_600_000;
const EXPIRED_FOR_MS = 30 * 60_000;

export function credentialFiles(home: string) {
  return {
    ca: `${home}/ca.crt`,
    certificate: `${home}/tls.crt`,
    key: `${home}/tls.key`,
    expiredCertificate: `${home}/expired.crt`,
    expiredKey: `${home}/expired.key`,
    apiCertificate: `${home}/api.crt`,
    apiKey: `${home}/api.key`,
    token: `${home}/token`,
  };
}

/**
 * Creates credentials for each cluster. The private keys of the CAs are not stored.
 * @param isSeparate whether each cluster has its own CA
 */
export async function createCredentials(
  clusters: readonly ClusterId[],
  isSeparate = false,
): Promise<readonly Credentials[]> {
  const common = await createAuthority("Causeway demo");
  return Promise.all(
    clusters.map(async (cluster) =>
      createFor(cluster, isSeparate ? await createAuthority(`Causeway demo ${cluster}`) : common),
    ),
  );
}

async function createFor(cluster: ClusterId, authority: Authority): Promise<Credentials> {
  return {
    caPem: authority.certificatePem,
    api: await authority.issueServer({ hosts: [DEMO_HOST, "localhost"] }),
    daemon: await authority.issueCluster({ ...NAMES, cluster, hosts: [DEMO_HOST] }),
    expired: await authority.issueCluster({ ...NAMES, cluster, notAfterMs: Date.now() - EXPIRED_FOR_MS }),
    token: randomBytes(24).toString("base64url"),
  };
}

export function writeCredentials(home: string, { caPem, api, daemon, expired, token }: Credentials): void {
  const files = credentialFiles(home);
  const secret = { mode: 0o600 };
  writeFileSync(files.ca, caPem);
  writeFileSync(files.certificate, daemon.certificatePem);
  writeFileSync(files.key, daemon.keyPem, secret);
  writeFileSync(files.apiCertificate, api.certificatePem);
  writeFileSync(files.apiKey, api.keyPem, secret);
  writeFileSync(files.token, token, secret);
  if (expired === undefined) return;
  writeFileSync(files.expiredCertificate, expired.certificatePem);
  writeFileSync(files.expiredKey, expired.keyPem, secret);
}

/** @returns undefined if the credentials of any cluster are missing, invalid or expire soon, or if the CAs differ */
export function readCredentials(homes: readonly string[], nowMs: number): readonly Credentials[] | undefined {
  const found = homes.flatMap((home) => readFrom(home) ?? []);
  const isComplete = found.length === homes.length && new Set(found.map(({ caPem }) => caPem)).size === 1;
  return isComplete && found.every((credentials) => isValid(credentials, nowMs)) ? found : undefined;
}

function readFrom(home: string): Credentials | undefined {
  const files = credentialFiles(home);
  const read = (file: string) => readFileSync(file, "utf8");
  try {
    return {
      caPem: read(files.ca),
      api: { certificatePem: read(files.apiCertificate), keyPem: read(files.apiKey) },
      daemon: { certificatePem: read(files.certificate), keyPem: read(files.key) },
      ...(existsSync(files.expiredKey) && {
        expired: { certificatePem: read(files.expiredCertificate), keyPem: read(files.expiredKey) },
      }),
      token: read(files.token).trim(),
    };
  } catch {
    return undefined;
  }
}

function isValid({ caPem, api, daemon, token }: Credentials, nowMs: number): boolean {
  try {
    const ca = new X509Certificate(caPem);
    return token !== "" && [api, daemon].every((pair) => isValidPair(pair, ca, nowMs));
  } catch {
    return false; // One of the texts is not a certificate or key.
  }
}

function isValidPair({ certificatePem, keyPem }: KeyPair, ca: X509Certificate, nowMs: number): boolean {
  const certificate = new X509Certificate(certificatePem);
  const isLasting = certificate.validToDate.getTime() - nowMs >= MIN_VALIDITY_MS;
  return (
    isLasting && certificate.verify(ca.publicKey) && certificate.checkPrivateKey(createPrivateKey(keyPem))
  );
}
