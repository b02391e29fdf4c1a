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

export function secretPath(name: string, namespace: string): string {
  return `/api/v1/namespaces/${namespace}/secrets/${name}`;
}
