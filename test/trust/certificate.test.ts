import "reflect-metadata"; // @peculiar/x509 needs it loaded first.
import assert from "node:assert/strict";
import { generateKeyPairSync, type KeyObject, X509Certificate } from "node:crypto";
import { test } from "node:test";
import * as x509 from "@peculiar/x509";
import { createAuthority, type LeafTemplate } from "../../src/certificates/authority.ts";
import {
  type Certificate,
  isIssuedBy,
  issuerProblem,
  leafProblem,
  parseCertificate,
} from "../../src/trust/certificate.ts";
import { createVerifier, identifyChain, parseTrustBundle } from "../../src/trust/identity.ts";
import { loadOwnIdentity } from "../../src/trust/own-identity.ts";

const SCOPE = { trustDomain: "causeway.dev", clusterset: "shop" };
const LEAF = {
  commonName: "leaf",
  uris: ["spiffe://causeway.dev/clusterset/shop/cluster/east"],
  notBeforeMs: 0,
  notAfterMs: 9_000,
};
const root = await createAuthority("root", { notBeforeMs: 2_000, notAfterMs: 8_000, pathLength: 127 });
const good = await root.issue(LEAF);
const unreadable = await root.issue({ ...LEAF, extensions: [new x509.BasicConstraintsExtension(false)] });
const large = await root.issue({ ...LEAF, commonName: "a".repeat(9_000) });

function derOf({ certificatePem }: { readonly certificatePem: string }): Buffer {
  return new X509Certificate(certificatePem).raw;
}

async function parsed(template: Partial<LeafTemplate>): Promise<Certificate> {
  return parseCertificate(derOf(await root.issue({ ...LEAF, ...template }))) as Certificate;
}

function verifierOf(ca: { readonly certificatePem: string }) {
  return createVerifier({
    ...SCOPE,
    anchors: [{ caFile: "ca.crt", certificates: [new X509Certificate(ca.certificatePem)], clusters: ["*"] }],
  });
}

test("leafProblem and issuerProblem check the usage, the purposes and the critical extensions", async () => {
  const problemsWith = async (extension: x509.Extension) => {
    const [leaf, issuer] = await Promise.all(
      [false, true].map((ca) =>
        parsed({ bare: true, purposes: [], extensions: [new x509.BasicConstraintsExtension(ca), extension] }),
      ),
    );
    return `${leafProblem(leaf!) ?? "ok"}; ${issuerProblem(issuer!) ?? "ok"}`;
  };
  for (const [extension, expected] of [
    [new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature), /^ok; may not sign certificates/],
    [new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign), /^may not sign .*; ok$/],
    [new x509.ExtendedKeyUsageExtension(["2.5.29.37.0"], true), /^ok; ok$/],
    [
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.clientAuth]),
      /^must allow both.*; does not allow both/,
    ],
    [new x509.Extension("1.2.3", true, Uint8Array.of(5, 0)), /OID 1\.2\.3; .*OID 1\.2\.3$/],
  ] as const)
    assert.match(await problemsWith(extension), expected);
});

test("leafProblem and issuerProblem name a key that they refuse", () => {
  const withKey = ({ publicKey }: { readonly publicKey: KeyObject }) => ({
    ...(parseCertificate(derOf(root)) as Certificate),
    publicKey,
  });
  assert.match(
    leafProblem(withKey(generateKeyPairSync("ec", { namedCurve: "P-384" })))!,
    /has EC secp384r1$/,
  );
  assert.match(leafProblem(withKey(generateKeyPairSync("ed448")))!, /has ED448$/);
  assert.match(
    issuerProblem(withKey(generateKeyPairSync("rsa", { modulusLength: 512 })))!,
    /RSA key of 512 bits/,
  );
});

test("isIssuedBy accepts ECDSA, Ed25519 and RSA with each hash of SHA-2", async () => {
  for (const [pair, algorithm] of [
    [generateKeyPairSync("ec", { namedCurve: "P-256" }), { name: "ECDSA", namedCurve: "P-256" }],
    [generateKeyPairSync("ed25519"), { name: "Ed25519" }],
    [generateKeyPairSync("rsa", { modulusLength: 2_048 }), { name: "RSASSA-PKCS1-v1_5" }],
  ] as const)
    for (const hash of ["SHA-256", "SHA-384", "SHA-512"]) {
      const signingAlgorithm = { ...algorithm, hash };
      const keys = {
        publicKey: pair.publicKey.toCryptoKey(signingAlgorithm, true, ["verify"]),
        privateKey: pair.privateKey.toCryptoKey(signingAlgorithm, true, ["sign"]),
      };
      const { rawData } = await x509.X509CertificateGenerator.createSelfSigned({
        name: "CN=CA",
        keys,
        signingAlgorithm,
        extensions: [new x509.BasicConstraintsExtension(true)],
      });
      const ca = parseCertificate(new Uint8Array(rawData)) as Certificate;
      assert.ok(isIssuedBy(ca, ca, 0), `${algorithm.name} with ${hash}`);
    }
});

test("identifyChain says what is wrong with a chain", async () => {
  const [leaf, ca] = [derOf(good), derOf(root)];
  const issue = async (template: Partial<LeafTemplate>) => derOf(await root.issue({ ...LEAF, ...template }));
  const foreign = derOf(await (await createAuthority("other")).issue(LEAF));
  const verifier = verifierOf(root);
  assert.partialDeepStrictEqual(identifyChain(verifier, leaf, [ca, ca], 2_000), {
    kind: "identity",
    intermediates: [ca],
  });
  for (const [[first, ...issuers], expected] of [
    [[leaf, ca, ca], /^CertificateNotYetValid: Certificate of cluster "east".* valid from \S+02Z; [^;]+$/],
    [[Buffer.from(good.certificatePem)], /^BadCertificate: Certificate is not exactly one/],
    [[leaf, Buffer.alloc(8_192 - leaf.length)], /^BadCertificate: Intermediate certificate cannot be read/],
    [[leaf, Buffer.alloc(8_193 - leaf.length)], /has 1 and 8193$/],
    [[ca], /^BadCertificate: Certificate is a CA certificate/],
    [[await issue({ uris: [], hosts: ["a"] })], /^WrongClusterset: .*has none$/],
    [[await issue({ uris: [] })], /has none$/],
    [[await issue({ uris: ["a:1", "a:2", "a:3", "a:4", "a:5"] })], /has "a:1", "a:2", "a:3", "a:4"$/],
    [[foreign, ca], /issued by "CN=other".* is missing$/],
    [[foreign, ca, ca], /at most 1 intermediate below a trusted CA, and this one has 2$/],
  ] as const) {
    const answer = identifyChain(verifier, first, issuers, 1_999);
    assert.match(answer.kind === "refused" ? `${answer.reason}: ${answer.message}` : "", expected);
  }
});

test("createVerifier checks the signature of a trusted chain once, and caches no other", ({ mock }) => {
  const verify = mock.method(X509Certificate.prototype, "verify");
  const verifier = verifierOf(root);
  const forged = Buffer.from(derOf(good));
  forged[forged.length - 1]! ^= 1;
  const isChecked = [derOf(good), derOf(good), forged, forged].map((leaf) => {
    verify.mock.resetCalls();
    verifier.identify(leaf, [], 2_000);
    return verify.mock.callCount() > 0;
  });
  assert.deepEqual(isChecked, [true, false, true, true]);
});

test("parseTrustBundle and createVerifier name a certificate that cannot be a CA", () => {
  assert.equal(parseTrustBundle(root.certificatePem).length, 1);
  assert.equal(parseTrustBundle(""), "is empty");
  assert.match(
    String(parseTrustBundle(root.certificatePem + good.certificatePem)),
    /"CN=leaf" that is not a CA/,
  );
  assert.match(String(parseTrustBundle(unreadable.certificatePem)), /"CN=leaf" that cannot be read/);
  assert.throws(() => verifierOf(unreadable), /CA file "ca.crt" .* "CN=leaf" cannot be read/);
});

test("loadOwnIdentity expires with its CA, and refuses what its peers would", async () => {
  const load = (changes: object) =>
    loadOwnIdentity({ ...SCOPE, certificateFile: "tls.crt", keyFile: "tls.key", ...good, ...changes });
  assert.partialDeepStrictEqual(load({ certificatePem: good.certificatePem + root.certificatePem }), {
    cluster: "east",
    notAfterMs: 8_000,
  });
  for (const [changes, problem] of [
    [{ certificatePem: root.certificatePem + good.certificatePem }, /which is number 2 in the file/],
    [
      { certificatePem: good.certificatePem + (await root.issueAuthority("next")).certificatePem },
      /"CN=leaf" is not issued by "CN=next"/,
    ],
    [unreadable, /"tls.crt" cannot be read/],
    [await root.issue({ ...LEAF, ca: true }), /is a CA certificate/],
    [large, /at most 8192 bytes/],
    [await (await root.issueAuthority("a".repeat(4_000))).issue(LEAF), /at most 8192 bytes/],
  ] as const)
    assert.throws(() => load(changes), problem);
});
