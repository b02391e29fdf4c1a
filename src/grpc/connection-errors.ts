const NO_TLS_13 = "it does not support TLS 1.3";
const NO_TLS = "it does not use TLS: check the port";
const NO_HTTP2 = "it does not support HTTP/2";
const CERTIFICATE_REFUSED = "it refuses this cluster's certificate: its log has the reason";

/** What the errors of the system and of OpenSSL mean for a connection to or from a peer. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  ECONNREFUSED:
    "no daemon listens at this address (ECONNREFUSED): check that it runs, and the address and port",
  EHOSTUNREACH: "there is no route to this address (EHOSTUNREACH): check the network between the clusters",
  ERR_IP_BLOCKED:
    "the name that it announces leads to a loopback, link-local or metadata address: correct its gossip.advertise",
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
