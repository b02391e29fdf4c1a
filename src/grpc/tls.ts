import { constants, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type Server, type TLSSocket } from "node:tls";
import type { LinkPeer } from "../gossip/context/link.ts";
import type { ClusterId } from "../model/names.ts";
import { type IdentityRefusal, identifyChain, type ProvenIdentity } from "../trust/identity.ts";
import type { Credentials } from "./tls-credentials.ts";

/** ALPN protocol of HTTP/2 (RFC 9113, section 3.2). */
export const ALPN_PROTOCOLS = ["h2"];
/** Maximum number of issuer certificates that are read for a peer. */
const MAX_ISSUERS = 8;

export interface VerifiedPeer extends ProvenIdentity {
  /** The peer's certificate, in DER. */
  readonly leaf: Uint8Array;
}

export interface PeerRefusal {
  readonly kind: "refused";
  readonly reason: IdentityRefusal | "NoCertificate" | "NoHttp2";
  readonly message: string;
  /** Set if the refused certificate still proves which cluster the peer is. */
  readonly cluster?: ClusterId;
}

const contexts = new WeakMap<Credentials, SecureContext>();

/** TLS settings for dialed and accepted connections. They are cached, because creating them takes longer than a dial. */
export function secureContextOf(credentials: Credentials): SecureContext {
  let context = contexts.get(credentials);
  if (context === undefined) {
    context = createContext(credentials);
    contexts.set(credentials, context);
  }
  return context;
}

function createContext({ identity, authoritiesPem }: Credentials): SecureContext {
  return createSecureContext({
    cert: [identity.leaf, ...identity.intermediates]
      .map((der) => new X509Certificate(der).toString())
      .join(""),
    key: identity.keyPem,
    ca: [...authoritiesPem],
    minVersion: "TLSv1.3",
    honorCipherOrder: true,
    // Many issuers deliver only their issuing CA, and not the root.
    allowPartialTrustChain: true,
    // Disables session resumption: a resumed session skips the verification of the certificate, even if its CA was removed.
    secureOptions: constants.SSL_OP_NO_TICKET,
    sessionIdContext: "causeway", // OpenSSL requires it for client certificates.
  });
}

/**
 * Makes a server use the credentials for new connections. `tls.Server.setSecureContext` ignores `allowPartialTrustChain`, so
 * the context is assigned to the private field of the server.
 */
export function useCredentials(server: Server, credentials: Credentials): void {
  Object.assign(server, { _sharedCreds: secureContextOf(credentials) });
}

/**
 * Verifies the peer's identity after the handshake. Call it before reading any data. OpenSSL checks the certificate against
 * all trusted CAs. The verifier checks it against the CAs of the cluster that the certificate names. Both must accept it.
 * @param nowMs wall clock
 */
export function identifyPeer(
  socket: TLSSocket,
  credentials: Credentials,
  nowMs: number,
): VerifiedPeer | PeerRefusal {
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return refused("NoCertificate", "Peer sent no certificate");
  const result = identifyChain(credentials.verifier, leaf.raw, issuersOf(leaf), nowMs);
  if (result.kind === "refused") return result;
  if (!socket.authorized) {
    const code = String(socket.authorizationError);
    return refused(
      "BadCertificate",
      `OpenSSL refuses the certificate of cluster "${result.identity.cluster}": ${code}`,
    );
  }
  if (socket.alpnProtocol !== "h2")
    return refused("NoHttp2", "Peer did not request HTTP/2 (ALPN protocol h2)");
  return { ...result, leaf: leaf.raw };
}

/** @param ownLeaf certificate that this cluster used in the handshake */
export function linkPeerOf(
  { identity, leaf }: VerifiedPeer,
  ownLeaf: Uint8Array,
  remoteAddress: string,
): LinkPeer {
  const { cluster, notBeforeMs, notAfterMs } = identity;
  return { cluster, leaf, notBeforeMs, notAfterMs, ownLeaf, remoteAddress };
}

/** The issuers of the leaf without the root: those that the peer sent, and those that OpenSSL adds from the trusted CAs. */
function issuersOf(leaf: X509Certificate): Uint8Array[] {
  const issuers: Uint8Array[] = [];
  let issuer = leaf.issuerCertificate;
  while (issuer !== undefined && issuers.length < MAX_ISSUERS && !issuer.checkIssued(issuer)) {
    issuers.push(issuer.raw);
    issuer = issuer.issuerCertificate;
  }
  return issuers;
}

function refused(reason: PeerRefusal["reason"], message: string): PeerRefusal {
  return { kind: "refused", reason, message };
}

const NO_TLS_13 = "it does not support TLS 1.3";
const NO_TLS = "it does not use TLS: check the port";
const NO_HTTP2 = "it does not support HTTP/2";
const CERTIFICATE_REFUSED = "it refuses this cluster's certificate: its log has the reason";

/** What the errors of the system and of OpenSSL mean for a connection to or from a peer. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  ECONNREFUSED:
    "no daemon listens at this address (ECONNREFUSED): check that it runs, and the address and port",
  EHOSTUNREACH: "there is no route to this address (EHOSTUNREACH): check the network between the clusters",
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "it sent no certificate",
  ERR_SSL_NO_SHARED_CIPHER: "it supports no cipher that this cluster supports",
  ERR_SSL_UNSUPPORTED_PROTOCOL: NO_TLS_13,
  ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION: NO_TLS_13,
  ERR_SSL_HTTP_REQUEST: "it sent plain HTTP instead of TLS",
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
  ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL: NO_HTTP2,
  ERR_SSL_NO_APPLICATION_PROTOCOL: NO_HTTP2,
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: "it requires a certificate and received none",
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA:
    "it does not trust the CA of this cluster's certificate: add that CA to `trust` there",
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: CERTIFICATE_REFUSED,
  ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: "it does not support this cluster's type of certificate",
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_REVOKED: "this cluster's certificate is revoked there",
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    "this cluster's certificate has expired by its clock: renew the certificate or correct the clock",
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN: CERTIFICATE_REFUSED,
  ERR_SSL_TLSV1_ALERT_ACCESS_DENIED: CERTIFICATE_REFUSED,
};
const CERTIFICATE_ALERT = /_ALERT_.*(CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED)/;

/** Describes an error of a connection, as the end of a sentence about the peer. */
export function describeConnectionError(error: Error): string {
  return DESCRIPTIONS[codeOf(error)] ?? error.message.trim();
}

/** Whether the peer ended the handshake because of this cluster's certificate. */
export function isCertificateRefused(error: Error): boolean {
  return CERTIFICATE_ALERT.test(codeOf(error));
}

function codeOf(error: Error): string {
  return "code" in error && typeof error.code === "string" ? error.code : "";
}
