import { constants, X509Certificate } from "node:crypto";
import {
  createSecureContext,
  getCACertificates,
  type SecureContext,
  type Server,
  setDefaultCACertificates,
  type TLSSocket,
} from "node:tls";
import type { LinkPeer } from "../gossip/context/transport.ts";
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

/**
 * With the option `ca`, Node sends the names of all CAs to any client, and those names contain the members' ids. It sends no
 * names of the default CAs, which a context copies when it is created. So the members' CAs are the default for that moment.
 * OpenSSL's `SSL_OP_DISABLE_TLSEXT_CA_NAMES` would send an empty list instead, which RFC 8446 forbids in section 4.2.4.
 */
function createContext({ identity, authoritiesPem }: Credentials): SecureContext {
  const defaults = getCACertificates();
  setDefaultCACertificates(authoritiesPem);
  try {
    return createWithDefaultAuthorities(identity);
  } finally {
    setDefaultCACertificates(defaults);
  }
}

function createWithDefaultAuthorities(identity: Credentials["identity"]): SecureContext {
  return createSecureContext({
    cert: [identity.leaf, ...identity.intermediates]
      .map((der) => new X509Certificate(der).toString())
      .join(""),
    key: identity.keyPem,
    minVersion: "TLSv1.3",
    honorCipherOrder: true,
    // Trust an intermediate CA without its root, because many issuers do not provide the root.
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
 * Verifies the peer's identity after the handshake. Call it before reading any data. The certificate must pass two checks:
 * OpenSSL checks it against all trusted CAs, and `credentials.verifier` against the CAs of the cluster that it names.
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
