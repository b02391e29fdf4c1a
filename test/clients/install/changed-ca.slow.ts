/** The CA of east changes without a planned rotation. */

import "reflect-metadata";
import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { before, test } from "node:test";
import { X509Certificate, X509CertificateGenerator } from "@peculiar/x509";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { readSecret } from "../../cli/install/empty-api.ts";
import { eventually } from "../../support/eventually.ts";
import { CORE, DEPLOYMENT, MEMBERS, useEmptyClusters } from "./empty-clusters.ts";
import { ok, refused } from "./expect-task.ts";

const { east, west } = await useEmptyClusters();
const BOTH = "--contexts=east,west";
const DAY_MS = 86_400_000;

before(async () => {
  for (const { id } of [east, west])
    await ok(`install --context=${id} --image=registry.example/causeway:1 --no-wait`);
  await join("");
});

async function join(flags: string): Promise<void> {
  await ok(`join ${BOTH} --timeout=2m ${flags}`.trim());
  await awaitCommand(`status ${BOTH}`, 0);
}

/** Gives west an earlier certificate of east's CA, with the same key and cert-manager's default duration. */
async function trustEarlierCertificate(leftMs: number): Promise<void> {
  const { "ca.crt": pem = "", "ca.key": key = "" } = await readSecret(east.api, "causeway-ca");
  const { subject, publicKey, extensions } = new X509Certificate(pem);
  const earlier = await X509CertificateGenerator.create({
    subject,
    issuer: subject,
    publicKey,
    extensions,
    signingKey: createPrivateKey(key).toCryptoKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]),
    notBefore: new Date(Date.now() + leftMs - 90 * DAY_MS),
    notAfter: new Date(Date.now() + leftMs),
  });
  await west.api.patch(`${MEMBERS}/east`, { spec: { trustBundle: earlier.toString("pem") } });
}

test("a CA that was renewed with the same key is reported before and after the peer's copy expires, until join", async () => {
  await trustEarlierCertificate(20 * DAY_MS);
  await awaitCommand("status --context=west", 1, /! TrustBundleExpires +east: .* expires .*causeway join/);
  await expectCommand(
    `check ${BOTH} --only=peers`,
    1,
    /TrustBundleExpires.*\n +Next, join .*\n.*\n +repair: .* join --contexts/,
  );
  assert.match(await west.http("/metrics"), /^causeway_problems\{code="TrustBundleExpires".* 1$/m);
  await trustEarlierCertificate(-1_000);
  const status = await awaitCommand(
    "status --context=west",
    1,
    /! TrustBundleExpires .* expired /,
    /unreachable/,
  );
  assert.doesNotMatch(status, /! CertificateExpired/);
  await awaitCommand("status --context=east", 1, /! RefusedByPeer.*causeway join/);
  await join("");
});

test("after both Secrets are deleted, the clusters disconnect, and both name the cause and join --replace", async () => {
  await Promise.all(["ca", "tls"].map((name) => east.api.delete(`${CORE}/secrets/causeway-${name}`)));
  await awaitCommand("status --context=west", 1, /unreachable/, /! UntrustedAuthority/, /--replace/);
  await awaitCommand("status --context=east", 1, /unreachable/, /! RefusedByPeer.*not trusted.*--replace/);
  await join("--replace");
});

test("after cert-manager has taken over the Secret, join --replace works, and rotate-ca refuses at once", async () => {
  await east.api.delete(`${DEPLOYMENT}-certificate`);
  const authority = await createAuthority("east");
  const { certificatePem, keyPem } = await authority.issueCluster({
    trustDomain: "causeway.dev",
    clusterset: "default",
    cluster: parseClusterId("east"),
  });
  await eventually("the controller has stopped, and east publishes the new CA", async () => {
    await east.api.patch(`${CORE}/secrets/causeway-tls`, {
      metadata: { annotations: { "cert-manager.io/certificate-name": "causeway" } },
      data: {
        "ca.crt": btoa(authority.certificatePem),
        "tls.crt": btoa(certificatePem),
        "tls.key": btoa(keyPem),
      },
    });
    return (await east.member("east"))?.status?.trustBundle === authority.certificatePem;
  });
  await join("--replace");
  for (const command of ["rotate-ca", "certificate --renew"])
    await refused(`${command} --context=east`, /is from another issuer/);
});
