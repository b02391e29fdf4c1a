import { randomBytes, type X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "pino";
import { createAuthority, openAuthority } from "../../certificates/authority.ts";
import { timestamp } from "../../kubernetes/objects/conditions.ts";
import { CA_KEY_LOST_ADVICE, CA_KEY_LOST_FILE } from "../../model/ca-key-lost.ts";
import { DaemonError } from "../../model/errors.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import { fingerprints } from "../../setup/ca-fingerprints.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import type { Secret } from "../../setup/object-types.ts";
import { usageError } from "../../setup/usage-error.ts";
import { parseCertificates, parsePrivateKey } from "../../trust/pem.ts";
import { ANNOTATIONS, type Annotations, CA_SECRET, CERT_MANAGER_ANNOTATION, TLS_SECRET } from "./secrets.ts";

const DAY_MS = 86_400_000;
const CA_LIFETIME_MS = 3_650 * DAY_MS;
const LIFETIME_MS = 90 * DAY_MS;
const RENEW_BEFORE_MS = 30 * DAY_MS;
/** Certificates are backdated, so that a cluster whose clock is behind accepts them. */
const BACKDATE_MS = 3_600_000;
/** A replaced CA stays trusted for this time, in which the kubelets deliver the new certificate to all replicas. */
export const CA_OVERLAP_MS = 180_000;
const INTERVAL_MS = 5_000;

/**
 * The decoded data of a Secret. The CA's Secret has these keys:
 * - `ca.crt`, `ca.key`: the current CA
 * - `next.crt`, `next.key`: the new CA, during a rotation
 * - `previous.crt`: the old CA after a rotation, until the time in `previous.until`
 * - `discarded`: the fingerprint of a compromised CA that was replaced
 */
type Files = Readonly<Record<string, string | undefined>>;

interface CertificateControllerOptions {
  readonly api: ObjectApi;
  readonly clock: Clock;
  readonly log: Logger;
  readonly namespace: string;
  readonly trustDomain: string;
  readonly clusterset: string;
  readonly cluster: ClusterId;
}

/** Creates and rotates the CA of one cluster, and issues and renews the certificate of its daemon. */
export class CertificateController {
  readonly #options: CertificateControllerOptions;
  #lastProblem: string | undefined;

  constructor(options: CertificateControllerOptions) {
    this.#options = options;
  }

  /** @throws DaemonError CONFIG_INVALID if a Secret belongs to another cluster, or the CA is damaged */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    while (!signal.aborted) {
      const problem = await this.reconcile().catch((error: unknown) => {
        if (error instanceof DaemonError && error.code !== "CONFIG_INVALID") return error.message;
        throw error;
      });
      if (problem !== undefined && problem !== this.#lastProblem)
        log.warn({ problem }, "cannot manage the certificate");
      this.#lastProblem = problem;
      await clock.sleep(INTERVAL_MS, signal);
    }
  }

  /**
   * Stores the CA before it issues a certificate, so that a crash or a second controller cannot leave a certificate without its CA.
   * @returns why the controller cannot renew the certificate, if it cannot
   */
  async reconcile(): Promise<string | undefined> {
    const { api, namespace, cluster } = this.#options;
    // Read the certificate before the CA. If a second controller issues a certificate in between, our write fails with a conflict.
    const tls = await api.get("Secret", TLS_SECRET, namespace);
    const ca = await api.get("Secret", CA_SECRET, namespace);
    for (const { metadata } of [ca, tls].filter((secret) => secret !== undefined)) {
      const owner = metadata.annotations?.[ANNOTATIONS.cluster];
      if (owner === undefined) return `Secret ${metadata.name} is from another issuer and stays as it is`;
      if (owner !== cluster)
        throw usageError(`Secret ${metadata.name} belongs to cluster "${owner}", not to "${cluster}"`);
    }
    const authority =
      ca === undefined ? await this.#firstAuthority(decode(tls)) : await this.#nextAuthority(ca, tls);
    await this.#save(CA_SECRET, ca, authority, describeAuthority(authority));
    const canIssue = authority["ca.key"] !== undefined;
    const isRequested = tls?.metadata.annotations?.[ANNOTATIONS.request] === "renew";
    const isDue = isRequested || !this.#isCurrent(decode(tls), authority);
    const files = isDue && canIssue ? await this.#issue(authority, decode(tls)) : decode(tls);
    const problem = canIssue ? undefined : CA_KEY_LOST_ADVICE;
    // Saving removes the request annotation. A renewal that is impossible stays pending.
    const pending = isRequested && !canIssue ? { [ANNOTATIONS.request]: "renew" } : {};
    await this.#saveCertificate(tls, { ...files, [CA_KEY_LOST_FILE]: problem }, authority, pending);
    return problem;
  }

  /** Creates the CA. If the CA's Secret was lost, peers still trust the old CA, so the new one is introduced by a rotation. */
  async #firstAuthority(tls: Files): Promise<Files> {
    const lost = firstCertificate(tls["ca.crt"]);
    if (lost === undefined) return this.#createAuthority("ca");
    return { "ca.crt": lost.toString(), ...(await this.#createAuthority("next")) };
  }

  async #nextAuthority(secret: Secret, tls: Secret | undefined): Promise<Files> {
    const nowMs = this.#options.clock.wall();
    const files = decode(secret);
    const request = secret.metadata.annotations?.[ANNOTATIONS.request];
    if (request === "replace")
      return {
        ...(await this.#createAuthority("ca")),
        discarded: secret.metadata.annotations?.[ANNOTATIONS.fingerprint],
      };
    checkAuthority(files);
    const hasNext = files["next.crt"] !== undefined;
    // Without the old key and the certificate, no pod of the daemon could start until the rotation is finished.
    if (hasNext && files["ca.key"] === undefined && tls === undefined)
      return { "ca.crt": files["next.crt"], "ca.key": files["next.key"] };
    if (request === "rotate" && !hasNext) return { ...files, ...(await this.#createAuthority("next")) };
    if (request === "finish" && hasNext)
      return {
        "ca.crt": files["next.crt"],
        "ca.key": files["next.key"],
        "previous.crt": files["ca.crt"],
        "previous.until": timestamp(nowMs + CA_OVERLAP_MS),
      };
    if (nowMs < Date.parse(files["previous.until"] ?? "")) return files;
    return { ...files, "previous.crt": undefined, "previous.until": undefined };
  }

  async #createAuthority(name: "ca" | "next"): Promise<Files> {
    const { clock, cluster } = this.#options;
    // OpenSSL finds a CA by its subject, so the name must be unique. A common name has at most 64 characters.
    const authority = await createAuthority(
      `causeway ${cluster.slice(0, 46)} ${randomBytes(4).toString("hex")}`,
      {
        pathLength: 0,
        notBeforeMs: clock.wall() - BACKDATE_MS,
        notAfterMs: clock.wall() + CA_LIFETIME_MS,
      },
    );
    return { [`${name}.crt`]: authority.certificatePem, [`${name}.key`]: await authority.exportKey() };
  }

  #isCurrent(tls: Files, authority: Files): boolean {
    const { clock, trustDomain, clusterset, cluster } = this.#options;
    const leaf = firstCertificate(tls["tls.crt"]);
    const issuer = firstCertificate(authority["ca.crt"]);
    if (leaf === undefined || issuer === undefined) return false;
    return (
      leaf.verify(issuer.publicKey) &&
      isKeyOf(leaf, tls["tls.key"]) &&
      leaf.subjectAltName === `URI:spiffe://${trustDomain}/clusterset/${clusterset}/cluster/${cluster}` &&
      clock.wall() >= leaf.validFromDate.getTime() &&
      clock.wall() < leaf.validToDate.getTime() - RENEW_BEFORE_MS
    );
  }

  async #issue(authority: Files, before: Files): Promise<Files> {
    const { clock, trustDomain, clusterset, cluster } = this.#options;
    const nowMs = clock.wall();
    const issuer = await openAuthority({
      certificatePem: authority["ca.crt"] ?? "",
      keyPem: authority["ca.key"] ?? "",
    });
    // `notBefore` must be later than in the old certificate, so that `certificatesNotBefore` can refuse only the old one.
    const earliestMs = (firstCertificate(before["tls.crt"])?.validFromDate.getTime() ?? 0) + 1_000;
    const { certificatePem, keyPem } = await issuer.issueCluster({
      trustDomain,
      clusterset,
      cluster,
      hosts: [],
      notBeforeMs: Math.min(Math.max(nowMs - BACKDATE_MS, earliestMs), nowMs),
      notAfterMs: nowMs + LIFETIME_MS,
    });
    return { ...before, "tls.crt": certificatePem, "tls.key": keyPem };
  }

  async #saveCertificate(
    before: Secret | undefined,
    files: Files,
    authority: Files,
    pending: Annotations,
  ): Promise<void> {
    const leaf = firstCertificate(files["tls.crt"]);
    if (leaf === undefined) return;
    const bundle = [authority["ca.crt"], authority["next.crt"], authority["previous.crt"]].join("");
    await this.#save(
      TLS_SECRET,
      before,
      { ...files, "ca.crt": bundle },
      {
        ...pending,
        [ANNOTATIONS.notBefore]: timestamp(leaf.validFromDate.getTime()),
        [ANNOTATIONS.notAfter]: timestamp(leaf.validToDate.getTime()),
      },
    );
  }

  async #save(name: string, before: Secret | undefined, files: Files, status: Annotations): Promise<void> {
    const { api, log, namespace, cluster } = this.#options;
    // After a change to cert-manager is rolled back, its annotation would name the wrong issuer.
    const replaced: readonly string[] = [...Object.values(ANNOTATIONS), CERT_MANAGER_ANNOTATION];
    const foreign = Object.entries(before?.metadata.annotations ?? {}).filter(
      ([key]) => !replaced.includes(key),
    );
    const annotations = { ...Object.fromEntries(foreign), ...status, [ANNOTATIONS.cluster]: cluster };
    const metadata = { ...before?.metadata, name, namespace, annotations };
    const secret = { ...before, apiVersion: "v1", kind: "Secret", metadata, data: encode(files) };
    if (isDeepStrictEqual(secret, before)) return;
    await api.save(secret);
    log.info({ secret: name, ...status }, "Secret written");
  }
}

/** Throws if a CA is damaged. It is not replaced automatically, because peers would not trust a new CA. */
function checkAuthority(files: Files): void {
  for (const name of files["next.crt"] === undefined ? ["ca"] : ["ca", "next"]) {
    const certificate = firstCertificate(files[`${name}.crt`]);
    const key = files[`${name}.key`];
    const isLost = name === "ca" && key === undefined;
    if (
      certificate?.publicKey.asymmetricKeyDetails?.namedCurve !== "prime256v1" ||
      !(isLost || isKeyOf(certificate, key))
    )
      throw usageError(
        `${name}.crt and ${name}.key of Secret ${CA_SECRET} must be a certificate and its ECDSA P-256 key: restore the Secret, or delete it to start a rotation`,
      );
  }
}

function describeAuthority({ "ca.crt": current = "", "next.crt": next, discarded }: Files): Annotations {
  return {
    [ANNOTATIONS.fingerprint]: fingerprints(current).join(),
    ...(discarded !== undefined && { [ANNOTATIONS.discardedFingerprint]: discarded }),
    ...(next !== undefined && { [ANNOTATIONS.nextFingerprint]: fingerprints(next).join() }),
  };
}

function firstCertificate(pem = ""): X509Certificate | undefined {
  const certificates = parseCertificates(pem);
  return typeof certificates === "string" ? undefined : certificates[0];
}

function isKeyOf(certificate: X509Certificate, pem = ""): boolean {
  const key = parsePrivateKey(pem);
  return typeof key !== "string" && certificate.checkPrivateKey(key);
}

function decode(secret: Secret | undefined): Files {
  return Object.fromEntries(Object.entries(secret?.data ?? {}).map(([name, value]) => [name, atob(value)]));
}

function encode(files: Files): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(files).flatMap(([name, text]) => (text === undefined ? [] : [[name, btoa(text)]])),
  );
}
