import assert from "node:assert/strict";
import { createPublicKey, verify } from "node:crypto";
import { test } from "node:test";
import { parseClusterId } from "../../src/model/names.ts";
import type { Verifier } from "../../src/trust/identity.ts";
import { HeadVerifier, signHead, signLoss, signProbe } from "../../src/trust/signatures.ts";
import { sha256 } from "../../src/wire/binary.ts";
import type { Head, VerifiedHead } from "../../src/wire/heads.ts";
import { testIdentity, testVerifier } from "../support/test-identities.ts";

const EAST = parseClusterId("east");
const WEST = parseClusterId("west");
const HEAD: Omit<Head, "leafSha256"> = {
  clusterset: "set",
  cluster: EAST,
  instanceUid: "uid",
  scope: "",
  mark: { epoch: 1n, nonce: "00".repeat(16), seq: 1n, beacon: 1n },
  count: 0,
  root: sha256(Buffer.from("root")),
  phase: "complete",
  drainSeconds: 0,
};

function verifierOf(verifier: Verifier = testVerifier): HeadVerifier {
  const heads = new HeadVerifier({ clusterset: "set", verifier });
  for (const cluster of [EAST, WEST]) {
    const { leaf, intermediates } = testIdentity(cluster);
    heads.learn({ leaf, intermediates }, 0);
  }
  return heads;
}

test("signHead signs the prefix, a zero byte and the encoded head", () => {
  const { signed } = signHead(testIdentity(EAST), HEAD);
  const found = testVerifier.identify(testIdentity(EAST).leaf, [], 0);
  assert.ok(found.kind === "identity");
  const text = Buffer.concat([Buffer.from("causeway/head/v1\0", "latin1"), signed.head]);
  assert.ok(
    verify(
      null,
      text,
      createPublicKey(found.identity.publicKey.export({ format: "pem", type: "spki" })),
      signed.signature,
    ),
  );
});

test("HeadVerifier.verify accepts a head that its origin signed", () => {
  const { signed, head } = signHead(testIdentity(EAST), HEAD);
  const verdict = verifierOf().verify(signed, 0);
  assert.ok(verdict.kind === "verified");
  assert.deepEqual(verdict.head.head, head);
  assert.equal(verdict.identity.cluster, EAST);
});

test("HeadVerifier.verify copies the head out of the received frame", () => {
  const { signed } = signHead(testIdentity(EAST), HEAD);
  const verdict = verifierOf().verify(
    { head: Buffer.from(signed.head), signature: Buffer.from(signed.signature) },
    0,
  );
  assert.ok(verdict.kind === "verified");
  for (const bytes of Object.values(verdict.head.signed)) assert.equal(bytes.buffer.byteLength, bytes.length);
});

const FORGERIES: readonly {
  readonly name: string;
  readonly signed: ReturnType<typeof signHead>["signed"];
  readonly reason: string;
}[] = [
  {
    name: "with one bit of it changed",
    signed: flip(signHead(testIdentity(EAST), HEAD).signed),
    reason: "BadSignature",
  },
  {
    name: "under the signature of another head",
    signed: {
      ...signHead(testIdentity(EAST), HEAD).signed,
      signature: signHead(testIdentity(EAST), { ...HEAD, count: 9 }).signed.signature,
    },
    reason: "BadSignature",
  },
  {
    name: "that another member signed",
    signed: signHead(testIdentity(WEST), HEAD).signed,
    reason: "WrongCluster",
  },
  {
    name: "under a certificate that was not shown",
    signed: signHead(testIdentity(EAST, 2), HEAD).signed,
    reason: "CertificateUnknown",
  },
  {
    name: "of another clusterset",
    signed: signHead(testIdentity(EAST), { ...HEAD, clusterset: "other" }).signed,
    reason: "WrongClusterset",
  },
  {
    name: "that is no head",
    signed: { head: Uint8Array.of(1, 2, 3), signature: new Uint8Array(64) },
    reason: "HeadInvalid",
  },
];

function flip(signed: ReturnType<typeof signHead>["signed"]): typeof signed {
  const head = Buffer.from(signed.head);
  head[head.length - 1]! ^= 1;
  return { ...signed, head };
}

for (const { name, signed, reason } of FORGERIES) {
  test(`HeadVerifier.verify refuses a head ${name}`, () => {
    const verdict = verifierOf().verify(signed, 0);
    assert.equal(verdict.kind === "refused" && verdict.reason, reason);
    assert.ok(verdict.kind === "refused" && verdict.signer === undefined);
    assert.match(verdict.message, /head/i);
  });
}

/** Refuses all certificates as expired, unless dates are ignored. */
const expired: Verifier = {
  identify: (leaf, intermediates, nowMs, options) =>
    options?.ignoreDates
      ? testVerifier.identify(leaf, intermediates, nowMs)
      : { kind: "refused", reason: "CertificateExpired", message: "expired" },
};

test("HeadVerifier.verify checks the dates of a cached signature", () => {
  let isExpired = false;
  const heads = verifierOf({
    identify: (...question) => (isExpired ? expired : testVerifier).identify(...question),
  });
  const { signed } = signHead(testIdentity(EAST), HEAD);
  assert.equal(heads.verify(signed, 0).kind, "verified");
  isExpired = true;
  const late = heads.verify(signed, 0);
  assert.equal(late.kind === "refused" && late.reason, "CertificateExpired");
  assert.equal(heads.verify(signed, 0, { ignoreDates: true }).kind, "verified");
});

test("HeadVerifier.learn refuses a certificate without a cluster id", () => {
  const heads = new HeadVerifier({ clusterset: "set", verifier: testVerifier });
  const identity = { ...testIdentity(EAST), leaf: Buffer.from("made up") };
  assert.equal(heads.learn({ leaf: identity.leaf, intermediates: [] }, 0)?.reason, "BadCertificate");
  const verdict = heads.verify(signHead(identity, HEAD).signed, 0);
  assert.equal(verdict.kind === "refused" && verdict.reason, "CertificateUnknown");
});

test("HeadVerifier.verify checks each signature once", () => {
  const known = new Map<string, VerifiedHead>();
  const heads = new HeadVerifier({ clusterset: "set", verifier: testVerifier, known });
  const { leaf, intermediates } = testIdentity(EAST);
  heads.learn({ leaf, intermediates }, 0);
  const { signed } = signHead(testIdentity(EAST), HEAD);
  const [one, other] = [signed, { ...signed }].map((each) => heads.verify(each, 0));
  assert.deepEqual([one!.kind, known.size], ["verified", 1]);
  assert.equal(one!.kind === "verified" && other!.kind === "verified" && one!.head === other!.head, true);
  heads.verify(flip(signed), 0);
  assert.equal(known.size, 1, "a bad one is not remembered");
});

test("HeadVerifier.verify accepts a relayed certificate that arrived before its CA was trusted", () => {
  let isTrusted = false;
  const heads = verifierOf({
    identify: (...chain) =>
      isTrusted
        ? testVerifier.identify(...chain)
        : { kind: "refused", reason: "UntrustedAuthority", message: "" },
  });
  const { signed } = signHead(testIdentity(EAST), HEAD);
  assert.partialDeepStrictEqual(heads.verify(signed, 0), {
    reason: "CertificateUnknown",
    origin: EAST,
    signer: { cluster: EAST, reason: "UntrustedAuthority" },
  });
  isTrusted = true;
  assert.partialDeepStrictEqual(heads.verify(signed, 0, { mayCheck: () => false }), {
    reason: "CertificateUnknown",
  });
  assert.equal(heads.verify(signed, 0).kind, "verified");
});

const QUESTION = { asker: WEST, nonce: Buffer.from("nonce") };
const LOSS = { cluster: WEST, reporter: EAST, epoch: 1n, beacon: 2n };

test("signProbe and signLoss sign the bytes that other versions verify", () => {
  const echo = { ...testIdentity(EAST), sign: (bytes: Uint8Array) => bytes };
  const statement = "\0west\0east\0\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02";
  assert.equal(String(signProbe(echo, QUESTION).signature), "causeway/probe/v1\0west\0nonce");
  assert.equal(String(signLoss(echo, LOSS).signature), `causeway/loss/v1${statement}`);
  assert.equal(String(signLoss(echo, LOSS, "failedHosts").signature), `causeway/host/v1${statement}`);
});

test("HeadVerifier accepts signatures only with a known, valid and new enough certificate of the signer", () => {
  const heads = new HeadVerifier({ clusterset: "set", verifier: testVerifier, notBeforeMsOf: () => 2 });
  const [valid, old] = [testIdentity(EAST, 2), testIdentity(EAST, 1)];
  const known = [valid, old, testIdentity(WEST, 2), testIdentity(EAST, 3, { notBeforeMs: 3, notAfterMs: 4 })];
  for (const identity of known) assert.equal(heads.learn(identity, 5), undefined);
  for (const identity of [...known, testIdentity(EAST, 4)]) {
    assert.equal(heads.isProbeSigned(EAST, QUESTION, signProbe(identity, QUESTION), 5), identity === valid);
    assert.equal(heads.isLossSigned({ ...LOSS, ...signLoss(identity, LOSS) }, 5), identity === valid);
  }
  const verdict = heads.verify(signHead(old, HEAD).signed, 5);
  assert.partialDeepStrictEqual(verdict, { signer: { cluster: EAST, reason: "CertificateTooOld" } });
  assert.match(JSON.stringify(verdict), /was issued at .* spec.certificatesNotBefore/);
});

test("HeadVerifier needs the quota only for new certificates and heads", () => {
  const heads = verifierOf();
  const mayCheck = () => false;
  const { signed } = signHead(testIdentity(EAST), HEAD);
  assert.equal(heads.learn(testIdentity(EAST), 0, mayCheck), undefined);
  assert.match(
    JSON.stringify(heads.learn(testIdentity(EAST, 2), 0, mayCheck)),
    /NotChecked.*many certificates/,
  );
  assert.match(JSON.stringify(heads.verify(signed, 0, { mayCheck })), /NotChecked.*many signatures/);
  heads.verify(signed, 0);
  assert.equal(heads.verify(signed, 0, { mayCheck }).kind, "verified");
});

test("HeadVerifier checks a refused chain again only if its CA was not trusted", () => {
  for (const reason of ["UntrustedAuthority", "BadCertificate"] as const) {
    const checked: Uint8Array[] = [];
    const heads = verifierOf({
      identify(_leaf, intermediates) {
        checked.push(...intermediates);
        return { kind: "refused", reason, message: "" };
      },
    });
    const identity = { ...testIdentity(EAST), intermediates: [Uint8Array.of(7)] };
    heads.learn(identity, 0);
    heads.verify(signHead(identity, HEAD).signed, 0);
    assert.equal(checked.join(), reason === "BadCertificate" ? "7" : "7,7");
  }
});
