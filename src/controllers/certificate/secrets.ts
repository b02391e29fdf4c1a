import type { KubeObject } from "../../setup/object-types.ts";

export const CA_SECRET = "causeway-ca";
export const TLS_SECRET = "causeway-tls";

/** The commands and the certificate controller communicate through these annotations of the two Secrets. */
export const ANNOTATIONS = {
  /** The controller writes only Secrets that have its cluster's id here. */
  cluster: "causeway.dev/cluster",
  /** Holds a {@link SecretRequest}. The controller removes the annotation in the same write that fulfils the request. */
  request: "causeway.dev/request",
  fingerprint: "causeway.dev/ca-fingerprint",
  nextFingerprint: "causeway.dev/next-ca-fingerprint",
  discardedFingerprint: "causeway.dev/discarded-ca-fingerprint",
  notBefore: "causeway.dev/not-before",
  notAfter: "causeway.dev/not-after",
} as const;

/** `renew` applies to the daemon's certificate, and the other requests to the CA. */
export type SecretRequest = "renew" | "rotate" | "finish" | "replace";
export type Annotations = Readonly<Record<string, string>>;

/** cert-manager adds this annotation to each Secret that it writes, and keeps the annotations of the controller. */
export const CERT_MANAGER_ANNOTATION = "cert-manager.io/certificate-name";

/** Whether another issuer has written the daemon's Secret. The controller's annotations on both Secrets are then outdated. */
export function hasOtherIssuer(tls: KubeObject | undefined): boolean {
  if (tls === undefined) return false;
  const { annotations = {} } = tls.metadata;
  return CERT_MANAGER_ANNOTATION in annotations || !(ANNOTATIONS.cluster in annotations);
}
