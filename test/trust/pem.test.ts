import assert from "node:assert/strict";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { parseCertificates, parsePrivateKey } from "../../src/trust/pem.ts";

const authority = await createAuthority("root");
const [PEM, KEY] = [authority.certificatePem, await authority.exportKey()];
const [BEGIN, END] = ["-----BEGIN CERTIFICATE-----\n", "-----END CERTIFICATE-----\n"];

/** Has three lines. */
function block(label: string, body = "AAAA"): string {
  return `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`;
}

test("parseCertificates accepts what templates and other tools make of a file", () => {
  for (const text of [
    ...["", "\r\n    ", "\\r\\n"].map((lineBreak) => PEM.replaceAll("\n", lineBreak)),
    ...["X509", "TRUSTED"].map((word) => PEM.replaceAll("CERTIFICATE", `${word} CERTIFICATE`)),
    ...["PUBLIC KEY", "EC PARAMETERS", "X509 CRL", "EC PRIVATE KEY"].map((label) => block(label) + PEM),
    `# ${BEGIN}  # ${BEGIN}number #1 ${PEM}`,
    PEM.padEnd(262_144, "x"),
  ])
    assert.equal(String(parseCertificates(text)).trim(), PEM.trim());
});

test("parseCertificates names the damage and its line", () => {
  const before = block("CRL") + block("CRL") + block("CERTIFICATE");
  for (const [text, problem] of [
    [" \n", /^is empty$/],
    ["text", /^has no PEM certificate/],
    ["0\uFFFDa", /found binary data/],
    ["a\0", /found binary data/],
    [block("CRL") + block("CRL") + KEY, /found only CRL, PRIVATE KEY$/],
    [before + BEGIN, /CERTIFICATE 2 \(line 10\) has no END line/],
    [BEGIN + PEM, /CERTIFICATE 1 \(line 1\) has no END line/],
    [before + END, /ends in line 10 has no BEGIN line/],
    [`${BEGIN}-----END CRL-----`, /ends as CRL in line 2/],
    [block("CERTIFICATE", ""), /certificate 1 \(line 1\) is empty$/],
    [before, /certificate 1 \(line 7\) is incomplete or was changed \(.+\)/],
    [block("CERTIFICATE", "A A\nA?"), /character in line 3 that is not Base64/],
    [`${BEGIN.trim()}?${END}`, /character in line 1 /],
    [block("A".repeat(50)), /unknown kind in line 1: "A{40}"$/],
    ...["PRIVATE KEYS", "CRLS", "XCRL"].map((label) => [block(label), /unknown kind/] as const),
  ] as const)
    assert.match(String(parseCertificates(text)), problem);
});

test("parsePrivateKey finds the key after a certificate, and recognises an encrypted or damaged one", () => {
  assert.equal(typeof parsePrivateKey(PEM + KEY), "object");
  for (const [text, problem] of [
    [BEGIN, /has no END line/],
    [block("ENCRYPTED PRIVATE KEY"), /^is encrypted/],
    [block("EC PRIVATE KEY", "Proc-Type: 4,ENCRYPTED"), /^is encrypted/],
    [block("PRIVATE KEY"), /the key in line 1 is incomplete/],
  ] as const)
    assert.match(parsePrivateKey(text) as string, problem);
});
