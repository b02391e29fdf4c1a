import "reflect-metadata"; // @peculiar/x509 needs it loaded first.
import assert from "node:assert/strict";
import { createPublicKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { test } from "node:test";
import * as x509 from "@peculiar/x509";
import { createAuthority, type KeyPair, type LeafTemplate } from "../../src/certificates/authority.ts";
import { DaemonError } from "../../src/model/errors.ts";
import { parseClusterId } from "../../src/model/names.ts";
import {
  createVerifier,
  MAX_CHAIN_BYTES,
  type TrustAnchor,
  verifySignature,
} from "../../src/trust/identity.ts";
import { loadOwnIdentity } from "../../src/trust/own-identity.ts";
import * as fc from "../support/fast-check.ts";

const DAY_MS = 86_400_000;
const NOW_MS = Date.UTC(2027, 0, 1);
const LIFE = { notBeforeMs: NOW_MS - 10 * DAY_MS, notAfterMs: NOW_MS + 10 * DAY_MS };
const naming = { trustDomain: "causeway.dev", clusterset: "shop" };
const ownFiles = { ...naming, certificateFile: "tls.crt", keyFile: "tls.key" };
const [east, west] = [parseClusterId("east"), parseClusterId("west")];
const EAST_URI = "spiffe://causeway.dev/clusterset/shop/cluster/east";

const root = await createAuthority("root", LIFE);
const other = await createAuthority("other", LIFE);
const impostor = await createAuthority("root", LIFE);
const intermediate = await root.issueAuthority("intermediate", LIFE);
const second = await intermediate.issueAuthority("second", LIFE);
const narrow = await createAuthority("narrow", { ...LIFE, pathLength: 0 });
const belowNarrow = await narrow.issueAuthority("below narrow", LIFE);
const expiredCa = await createAuthority("expired CA", { ...LIFE, notAfterMs: NOW_MS - DAY_MS });
const good = await root.issueCluster({ ...naming, ...LIFE, cluster: east });
const viaIntermediate = await intermediate.issueCluster({ ...naming, ...LIFE, cluster: east });

const verifier = createVerifier({
  ...naming,
  anchors: [anchor([root, narrow, expiredCa], "*"), anchor([other], west)],
});

function anchor(
  authorities: readonly { certificatePem: string }[],
  ...clusters: TrustAnchor["clusters"]
): TrustAnchor {
  return {
    caFile: "ca.crt",
    certificates: authorities.map(({ certificatePem }) => new X509Certificate(certificatePem)),
    clusters,
  };
}

function ders({ certificatePem }: { readonly certificatePem: string }): [Uint8Array, ...Uint8Array[]] {
  const [leaf, ...rest] = certificatePem
    .split(/(?<=-----END CERTIFICATE-----)\n/)
    .filter((pem) => pem !== "")
    .map((pem) => new X509Certificate(pem).raw);
  assert(leaf);
  return [leaf, ...rest];
}

function identify(pair: { readonly certificatePem: string }, nowMs = NOW_MS) {
  const [leaf, ...intermediates] = ders(pair);
  return verifier.identify(leaf, intermediates, nowMs);
}

function leafOf(template: Partial<LeafTemplate>): Promise<KeyPair> {
  return root.issue({ commonName: "leaf", uris: [EAST_URI], ...LIFE, ...template });
}

/** @param hex value of the extension basicConstraints */
function leafWithConstraints(hex: string): Promise<KeyPair> {
  const value = Uint8Array.from(Buffer.from(hex, "hex"));
  return leafOf({ bare: true, extensions: [new x509.Extension("2.5.29.19", true, value)] });
}

test("identify accepts basicConstraints with an explicit CA:FALSE", async () => {
  assert.equal(identify(await leafWithConstraints("3003010100")).kind, "identity");
});

test("identify returns the cluster of a certificate from a trusted CA", () => {
  const answer = identify(good);
  assert(answer.kind === "identity");
  const [leaf] = ders(good);
  assert.equal(answer.identity.cluster, "east");
  assert.equal(answer.identity.notBeforeMs, LIFE.notBeforeMs);
  assert.equal(answer.identity.notAfterMs, LIFE.notAfterMs);
  assert(answer.identity.publicKey.equals(new X509Certificate(leaf).publicKey));
});

test("identify accepts an Ed25519 key", async () => {
  const answer = identify(await root.issueCluster({ ...naming, ...LIFE, cluster: east, key: "Ed25519" }));
  assert(answer.kind === "identity");
  assert.equal(answer.identity.publicKey.asymmetricKeyType, "ed25519");
});

test("identify accepts one intermediate CA", () => {
  assert.equal(identify(viaIntermediate).kind, "identity");
  const [leaf] = ders(viaIntermediate);
  const alone = verifier.identify(leaf, [], NOW_MS);
  assert(alone.kind === "refused");
  assert.equal(alone.reason, "UntrustedAuthority");
  assert.match(alone.message, /an intermediate is missing/);
});

test("identify uses the earliest expiry date of the chain", async () => {
  const short = await root.issueAuthority("short", { ...LIFE, notAfterMs: NOW_MS + DAY_MS });
  const answer = identify(await short.issueCluster({ ...naming, ...LIFE, cluster: east }));
  assert(answer.kind === "identity");
  assert.equal(answer.identity.notAfterMs, NOW_MS + DAY_MS);
  assert.equal(answer.identity.notBeforeMs, LIFE.notBeforeMs);
});

test("identify checks each CA only for its own clusters", async () => {
  const pair = await other.issueCluster({ ...naming, ...LIFE, cluster: west });
  assert.equal(identify(pair).kind, "identity");
});

/** Creates several CA certificates for the same key, and a leaf certificate that names `issuer`. */
async function handMade(options: {
  readonly cas: readonly { readonly name?: string; readonly notAfterMs?: number; readonly ca?: boolean }[];
  readonly issuer?: string;
  readonly hash?: string;
}): Promise<{ readonly cas: readonly X509Certificate[]; readonly leaf: X509Certificate }> {
  const keys = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, [
    "sign",
    "verify",
  ]);
  const life = { notBefore: new Date(LIFE.notBeforeMs), notAfter: new Date(LIFE.notAfterMs) };
  const cas = options.cas.map(async ({ name = "CN=CA", notAfterMs = LIFE.notAfterMs, ca = true }) =>
    x509.X509CertificateGenerator.createSelfSigned({
      ...life,
      name,
      keys,
      notAfter: new Date(notAfterMs),
      extensions: ca ? [new x509.BasicConstraintsExtension(true, undefined, true)] : [],
    }),
  );
  const leaf = await x509.X509CertificateGenerator.create({
    ...life,
    subject: "CN=leaf",
    issuer: options.issuer ?? "CN=CA",
    publicKey: keys.publicKey,
    signingKey: keys.privateKey,
    signingAlgorithm: { name: "ECDSA", hash: options.hash ?? "SHA-256" },
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: "url", value: EAST_URI }])],
  });
  const parse = ({ rawData }: x509.X509Certificate) => new X509Certificate(Buffer.from(rawData));
  return { cas: (await Promise.all(cas)).map(parse), leaf: parse(leaf) };
}

function identifyWith(certificates: readonly X509Certificate[], leaf: X509Certificate) {
  return createVerifier({
    ...naming,
    anchors: [{ caFile: "ca.crt", certificates, clusters: ["*"] }],
  }).identify(leaf.raw, [], NOW_MS);
}

test("identify uses the CA certificate that expires last after a renewal with the same key", async () => {
  const ends = [NOW_MS - DAY_MS, NOW_MS + DAY_MS, NOW_MS + 2 * DAY_MS];
  const { cas, leaf } = await handMade({ cas: ends.map((notAfterMs) => ({ notAfterMs })) });
  const answer = identifyWith(cas, leaf);
  assert(answer.kind === "identity");
  assert.equal(answer.identity.notAfterMs, NOW_MS + 2 * DAY_MS);
});

test("identify refuses a CA with the right key and a different name", async () => {
  const { cas, leaf } = await handMade({ cas: [{}, { name: "CN=other" }] });
  assert.deepEqual(
    cas.map((ca) => identifyWith([ca], leaf).kind),
    ["identity", "refused"],
  );
});

test("identify refuses a signature with SHA-1", async () => {
  const kinds = ["SHA-256", "SHA-1"].map(async (hash) => {
    const { cas, leaf } = await handMade({ cas: [{}], hash });
    return identifyWith(cas, leaf).kind;
  });
  assert.deepEqual(await Promise.all(kinds), ["identity", "refused"]);
});

const refusals = [
  { what: "two URI names", pair: leafOf({ uris: [EAST_URI, EAST_URI] }), reason: "WrongClusterset" },
  { what: "no URI name", pair: leafOf({ uris: [] }), reason: "WrongClusterset" },
  {
    what: "a DNS name that looks like an identity",
    pair: leafOf({ uris: [], hosts: ["east"] }),
    reason: "WrongClusterset",
  },
  {
    what: "another trust domain",
    pair: leafOf({ uris: [EAST_URI.replace("causeway.dev", "causeway.dev.evil")] }),
    reason: "WrongClusterset",
  },
  {
    what: "another clusterset",
    pair: leafOf({ uris: [EAST_URI.replace("shop", "bank")] }),
    reason: "WrongClusterset",
  },
  { what: "a longer path", pair: leafOf({ uris: [`${EAST_URI}/x`] }), reason: "WrongClusterset" },
  { what: "a URI with a query", pair: leafOf({ uris: [`${EAST_URI}?a`] }), reason: "WrongClusterset" },
  {
    what: "a percent-encoded id",
    pair: leafOf({ uris: [EAST_URI.replace("east", "%65ast")] }),
    reason: "WrongClusterset",
  },
  {
    what: "an id in upper case",
    pair: leafOf({ uris: [EAST_URI.replace("east", "EAST")] }),
    reason: "WrongClusterset",
  },
  { what: "an empty id", pair: leafOf({ uris: [EAST_URI.slice(0, -4)] }), reason: "WrongClusterset" },
  { what: "an RSA key", pair: leafOf({ key: "RSA" }), reason: "BadCertificate", message: /has RSA 2048/ },
  { what: "client use only", pair: leafOf({ purposes: ["client"] }), reason: "BadCertificate" },
  { what: "server use only", pair: leafOf({ purposes: ["server"] }), reason: "BadCertificate" },
  { what: "a leaf that is marked as a CA", pair: leafOf({ ca: true }), reason: "BadCertificate" },
  {
    what: "an unknown critical extension",
    pair: leafOf({ extensions: [new x509.Extension("1.2.3.4", true, new Uint8Array([5, 0]))] }),
    reason: "BadCertificate",
    message: /critical extension/,
  },
  {
    what: "a second list of names",
    pair: leafOf({ extensions: [new x509.SubjectAlternativeNameExtension([{ type: "dns", value: "x" }])] }),
    reason: "BadCertificate",
    message: /occurs twice/,
  },
  {
    what: "a path length of 128",
    pair: leafWithConstraints("30070101ff02020080"),
    reason: "BadCertificate",
    message: /Path length/,
  },
  {
    what: "a negative path length",
    pair: leafWithConstraints("30060101ff0201ff"),
    reason: "BadCertificate",
    message: /Path length/,
  },
  {
    what: "bytes after an extension's value",
    pair: leafWithConstraints("30000500"),
    reason: "BadCertificate",
    message: /exactly one element/,
  },
  {
    what: "an indefinite length",
    pair: leafWithConstraints("30800101000000"),
    reason: "BadCertificate",
    message: /unsupported form/,
  },
  {
    what: "too many ASN.1 elements",
    pair: leafOf({ hosts: Array.from({ length: 300 }, () => "a") }),
    reason: "BadCertificate",
    message: /node count/,
  },
  {
    what: "an expiry date in the past",
    pair: leafOf({ notAfterMs: NOW_MS - 1000 }),
    reason: "CertificateExpired",
    message: /expired at 2026-12-31T23:59:59Z; the time here is 2027-01-01T00:00:00Z/,
  },
  {
    what: "a start date in the future",
    pair: leafOf({ notBeforeMs: NOW_MS + 1000 }),
    reason: "CertificateNotYetValid",
  },
  {
    what: "an expired CA",
    pair: expiredCa.issueCluster({ ...naming, ...LIFE, cluster: east }),
    reason: "CertificateExpired",
  },
  {
    what: "a CA that only has the name of a trusted one",
    pair: impostor.issueCluster({ ...naming, ...LIFE, cluster: east }),
    reason: "UntrustedAuthority",
  },
  {
    what: "a CA that is trusted for other clusters",
    pair: other.issueCluster({ ...naming, ...LIFE, cluster: east }),
    reason: "UntrustedAuthority",
    message: /trusted for other clusters only/,
  },
  { what: "an issuer that is another cluster", pair: issuedByLeaf({}), reason: "UntrustedAuthority" },
  {
    what: "an issuer without basicConstraints",
    pair: issuedByLeaf({ bare: true }),
    reason: "UntrustedAuthority",
  },
  {
    what: "an intermediate below a CA with path length 0",
    pair: belowNarrow.issueCluster({ ...naming, ...LIFE, cluster: east }),
    reason: "UntrustedAuthority",
  },
  {
    what: "two intermediates",
    pair: second.issueCluster({ ...naming, ...LIFE, cluster: east }),
    reason: "BadCertificate",
    message: /has 2 and/,
  },
  {
    what: "more bytes than a chain may have",
    pair: leafOf({ hosts: Array.from({ length: 300 }, (_, n) => `host-${n}.a-long-domain.example`) }),
    reason: "BadCertificate",
    message: new RegExp(`${MAX_CHAIN_BYTES} bytes`),
  },
];

/** A chain in which a member's own certificate, which is no CA, has issued the leaf. */
async function issuedByLeaf(template: Partial<LeafTemplate>): Promise<{ readonly certificatePem: string }> {
  const algorithm = { name: "ECDSA", namedCurve: "P-256" };
  const keys = await crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const member = await root.issue({ commonName: "member", uris: [EAST_URI], ...LIFE, ...template });
  const signingKey = await crypto.subtle.importKey(
    "pkcs8",
    x509.PemConverter.decodeFirst(member.keyPem),
    algorithm,
    true,
    ["sign"],
  );
  const forged = await x509.X509CertificateGenerator.create({
    subject: "CN=forged",
    issuer: new x509.X509Certificate(ders(member)[0]).subject,
    publicKey: keys.publicKey,
    signingKey,
    notBefore: new Date(LIFE.notBeforeMs),
    notAfter: new Date(LIFE.notAfterMs),
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: "url", value: EAST_URI }])],
  });
  return { certificatePem: `${forged.toString("pem")}\n${member.certificatePem}` };
}

for (const { what, pair, reason, message } of refusals) {
  test(`identify refuses ${what}`, async () => {
    const answer = identify(await pair);
    assert(answer.kind === "refused", `accepted a certificate with ${what}`);
    assert.equal(answer.reason, reason);
    if (message !== undefined) assert.match(answer.message, message);
  });
}

test("identify accepts an expired chain only with ignoreDates", async () => {
  const [leaf] = ders(good);
  const lateMs = LIFE.notAfterMs + DAY_MS;
  assert.equal(verifier.identify(leaf, [], lateMs).kind, "refused");
  assert.equal(verifier.identify(leaf, [], lateMs, { ignoreDates: true }).kind, "identity");
  const forged = ders(await impostor.issueCluster({ ...naming, ...LIFE, cluster: east }))[0];
  assert.equal(verifier.identify(forged, [], lateMs, { ignoreDates: true }).kind, "refused");
});

test("identify checks the dates of a cached chain", () => {
  assert.equal(identify(good, LIFE.notAfterMs).kind, "identity");
  assert.equal(identify(good, LIFE.notAfterMs + 1).kind, "refused");
  assert.equal(identify(good, LIFE.notBeforeMs - 1).kind, "refused");
  assert.equal(identify(good).kind, "identity");
});

test("identify refuses any bytes that differ from a certificate", async () => {
  const [leaf] = ders(good);
  const changed = fc
    .array(fc.tuple(fc.nat(leaf.length - 1), fc.integer({ min: 1, max: 255 })), {
      minLength: 1,
      maxLength: 4,
    })
    .map((changes) => {
      const bytes = Uint8Array.from(leaf);
      for (const [at, mask] of changes) bytes[at] = bytes[at]! ^ mask;
      return bytes;
    })
    .filter((bytes) => !Buffer.from(bytes).equals(leaf));
  const cut = fc.nat(leaf.length - 1).map((length) => leaf.subarray(0, length));
  const longer = fc.uint8Array({ minLength: 1, maxLength: 64 }).map((tail) => Buffer.concat([leaf, tail]));
  const pem = fc.constant(Buffer.from(good.certificatePem));
  await fc.assert(
    fc.property(fc.oneof(changed, cut, longer, pem, fc.uint8Array({ maxLength: 600 })), (bytes) => {
      assert.equal(verifier.identify(bytes, [], NOW_MS).kind, "refused");
      verifier.identify(leaf, [bytes], NOW_MS);
    }),
    { numRuns: 300 },
  );
});

test("createVerifier trusts only the exclusive anchors for a cluster, and does not trust them for others", async () => {
  const exclusive = createVerifier({
    ...naming,
    anchors: [anchor([root], "*"), { ...anchor([other], east), isExclusive: true }],
  });
  const kindOf = ({ certificatePem }: KeyPair) => {
    const [leaf, ...intermediates] = ders({ certificatePem });
    return exclusive.identify(leaf, intermediates, NOW_MS).kind;
  };
  const issue = (authority: typeof root, cluster: typeof east) =>
    authority.issueCluster({ ...naming, ...LIFE, cluster });
  assert.equal(kindOf(await issue(other, east)), "identity");
  assert.equal(kindOf(await issue(root, east)), "refused");
  assert.equal(kindOf(await issue(root, west)), "identity");
  assert.equal(kindOf(await issue(other, west)), "refused");
});

test("createVerifier refuses an anchor that is not a CA certificate", () => {
  assert.throws(
    () => createVerifier({ ...naming, anchors: [anchor([good], "*")] }),
    hasCode("CONFIG_INVALID", /is not a CA certificate/),
  );
});

test("createVerifier refuses an anchor with name constraints", async () => {
  const nameConstraints = new x509.Extension("2.5.29.30", true, new Uint8Array([0x30, 0]));
  const constrained = await createAuthority("constrained", { extensions: [nameConstraints] });
  assert.throws(
    () => createVerifier({ ...naming, anchors: [anchor([constrained], "*")] }),
    hasCode("CONFIG_INVALID", /nameConstraints/),
  );
});

test("verifySignature accepts signatures of both kinds of keys", async () => {
  for (const key of ["P-256", "Ed25519"] as const) {
    const pair = await root.issueCluster({ ...naming, ...LIFE, cluster: east, key });
    const own = loadOwnIdentity({ ...ownFiles, ...pair, cluster: east });
    const answer = verifier.identify(own.leaf, own.intermediates, NOW_MS);
    assert(answer.kind === "identity");
    const bytes = Buffer.from("head");
    const signature = own.sign(bytes);
    assert.equal(signature.length, 64);
    assert.equal(verifySignature(answer.identity.publicKey, bytes, signature), true);
    assert.equal(verifySignature(answer.identity.publicKey, Buffer.from("heaD"), signature), false);
    signature[10] = signature[10]! ^ 1;
    assert.equal(verifySignature(answer.identity.publicKey, bytes, signature), false);
  }
});

test("verifySignature refuses other keys and other bytes", async () => {
  const rsa = createPublicKey(generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey);
  const p256 = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey;
  const ed25519 = generateKeyPairSync("ed25519").publicKey;
  await fc.assert(
    fc.property(
      fc.oneof(fc.uint8Array({ maxLength: 80 }), fc.uint8Array({ minLength: 64, maxLength: 64 })),
      (signature) => {
        for (const key of [rsa, p256, ed25519])
          assert.equal(verifySignature(key, Buffer.from("x"), signature), false);
      },
    ),
    { numRuns: 50 },
  );
});

test("loadOwnIdentity removes the root from the chain", () => {
  const own = loadOwnIdentity({
    ...ownFiles,
    certificatePem: viaIntermediate.certificatePem + root.certificatePem,
    keyPem: viaIntermediate.keyPem,
    cluster: east,
  });
  assert.deepEqual([own.leaf, ...own.intermediates], ders(viaIntermediate));
});

test("loadOwnIdentity sends peers one intermediate of a longer chain", async () => {
  const pair = await second.issueCluster({ ...naming, ...LIFE, cluster: east });
  const own = loadOwnIdentity({ ...ownFiles, ...pair, cluster: east });
  const [leaf, ...issuers] = ders(pair);
  assert.equal(issuers.length, 2);
  assert.deepEqual([own.leaf, own.intermediates, own.allIntermediates], [leaf, issuers.slice(0, 1), issuers]);
});

const ownRefusals = [
  {
    what: "a key of another certificate",
    pair: { ...good, keyPem: viaIntermediate.keyPem },
    message: /^Private key "tls.key" does not belong to the certificate in "tls.crt"$/,
  },
  {
    what: "an RSA key",
    pair: leafOf({ key: "RSA" }),
    message: /privateKey: \{algorithm: ECDSA, size: 256\}/,
  },
  { what: "two URI names", pair: leafOf({ uris: [EAST_URI, EAST_URI] }), message: /exactly one URI name/ },
  {
    what: "another cluster's certificate",
    pair: root.issueCluster({ ...naming, ...LIFE, cluster: west }),
    message: /is for cluster "west"; this cluster is "east"/,
  },
  {
    what: "an empty certificate file",
    pair: { ...good, certificatePem: "" },
    message: /^Certificate "tls.crt" is empty$/,
  },
  {
    what: "a damaged certificate file",
    pair: { ...good, certificatePem: good.certificatePem.replace("MII", "MIX") },
    message: /^Certificate "tls.crt" is damaged: certificate 1 \(line 1\)/,
  },
  {
    what: "a key file without a key",
    pair: { ...good, keyPem: "garbage" },
    message: /^Private key "tls.key" has no PEM private key/,
  },
  {
    what: "a chain with a foreign intermediate",
    pair: { ...good, certificatePem: good.certificatePem + intermediate.certificatePem },
    message: /is not issued by/,
  },
  {
    what: "a file of a megabyte",
    pair: { ...good, certificatePem: "x".repeat(1_000_000) },
    message: /got 1000000/,
  },
];

for (const { what, pair, message } of ownRefusals) {
  test(`loadOwnIdentity refuses ${what}`, async () => {
    const { certificatePem, keyPem } = await pair;
    assert.throws(
      () => loadOwnIdentity({ ...ownFiles, certificatePem, keyPem, cluster: east }),
      hasCode("IDENTITY_INVALID", message),
    );
  });
}

test("loadOwnIdentity accepts an expired certificate", async () => {
  const { certificatePem, keyPem } = await leafOf({ notAfterMs: NOW_MS - 1000 });
  const own = loadOwnIdentity({ ...ownFiles, certificatePem, keyPem, cluster: east });
  assert.equal(own.notAfterMs, NOW_MS - 1000);
});

function hasCode(code: string, message: RegExp): (error: unknown) => true {
  return (error) => {
    assert(error instanceof DaemonError);
    assert.equal(error.code, code);
    assert.match(error.message, message);
    return true;
  };
}
