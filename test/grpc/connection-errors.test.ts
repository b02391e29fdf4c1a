import assert from "node:assert/strict";
import { test } from "node:test";
import { describeConnectionError, isCertificateRefused } from "../../src/grpc/connection-errors.ts";

for (const { code, description, isRefused } of [
  { code: "ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", description: /^it does not trust the CA of/, isRefused: true },
  {
    code: "ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED",
    description: /has expired by its clock/,
    isRefused: true,
  },
  {
    code: "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED",
    description: /requires a certificate/,
    isRefused: true,
  },
  {
    code: "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION",
    description: /does not support TLS 1.3$/,
    isRefused: false,
  },
  {
    code: "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE",
    description: /^it sent no certificate$/,
    isRefused: false,
  },
  { code: "ERR_SSL_NEW_IN_SOME_RELEASE", description: /^message of OpenSSL$/, isRefused: false },
  { code: "ECONNRESET", description: /^message of OpenSSL$/, isRefused: false },
  { code: undefined, description: /^message of OpenSSL$/, isRefused: false },
]) {
  test(`describeConnectionError describes ${code ?? "an error without a code"}`, () => {
    const error = Object.assign(new Error("message of OpenSSL\n"), code === undefined ? {} : { code });
    assert.match(describeConnectionError(error), description);
    assert.equal(isCertificateRefused(error), isRefused);
  });
}
