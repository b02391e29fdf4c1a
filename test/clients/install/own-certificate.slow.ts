/** A daemon becomes ready with a certificate that its peers will refuse. The commands must report what it has found. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createAuthority, type KeyPair, type Validity } from "../../../src/certificates/authority.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import { awaitCommand } from "../../cli/common/expect-command.ts";
import { CORE, type EmptyCluster, useEmptyClusters } from "./empty-clusters.ts";
import { ok } from "./expect-task.ts";

const HOUR_MS = 3_600_000;
const SECRET = `${CORE}/secrets/causeway-tls`;
const INSTALL = "install --image=registry.example/causeway:1 --no-dns";
const { east, west, startThird } = await useEmptyClusters();

interface Issued extends KeyPair {
  readonly caPem: string;
}

/** Issues the certificate of a cluster through an intermediate CA. */
async function issue({ id }: EmptyCluster, ofRoot: Validity = {}, ofLeaf: Validity = {}): Promise<Issued> {
  const root = await createAuthority(`root of ${id}`, ofRoot);
  const intermediate = await root.issueAuthority(`intermediate of ${id}`);
  const names = { trustDomain: "causeway.dev", clusterset: "default", cluster: parseClusterId(id) };
  return { ...(await intermediate.issueCluster({ ...names, ...ofLeaf })), caPem: root.certificatePem };
}

function secretDataOf({ certificatePem, keyPem, caPem }: Issued): Readonly<Record<string, string>> {
  return { "tls.crt": btoa(certificatePem), "tls.key": btoa(keyPem), "ca.crt": btoa(caPem) };
}

/** Installs a daemon with a certificate, and asserts that `certificate` and `install` fail, and name its fault. */
async function assertReported(cluster: EmptyCluster, issued: Issued, fault: RegExp): Promise<void> {
  const context = `--context=${cluster.id}`;
  const data = secretDataOf(issued);
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "causeway-tls" }, data };
  await cluster.api.save(CORE, { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } });
  await cluster.api.save(SECRET, secret);
  // `install` waits for a correction. Without this step, its short time limit would include the start of the daemon.
  await ok(`${INSTALL} ${context} --no-wait`);
  assert.doesNotMatch(await awaitCommand(`certificate ${context}`, 1, /^✗ /m, fault), /is valid until/);
  const failure = /✗ The daemon cannot use its certificate/;
  const output = await awaitCommand(`${INSTALL} ${context} --timeout=1s`, 1, failure, fault);
  assert.match(output, /✓ the daemon is ready/);
  assert.doesNotMatch(output, /✓ certificate/);
}

test("install and certificate report a missing intermediate CA, until the Secret has it", async () => {
  const issued = await issue(east);
  const [leafPem] = issued.certificatePem.split(/(?=-----BEGIN)/);
  await assertReported(east, { ...issued, certificatePem: leafPem! }, /an intermediate is missing/);
  await east.api.patch(SECRET, { data: secretDataOf(issued) });
  assert.match(await ok(`${INSTALL} --context=east`), /✓ certificate issued by CA/);
  assert.match(await ok("certificate --context=east"), /"east" is valid until/);
});

test("install and certificate report a certificate that has expired", async () => {
  const expired = { notBeforeMs: Date.now() - 48 * HOUR_MS, notAfterMs: Date.now() - 24 * HOUR_MS };
  await assertReported(west, await issue(west, {}, expired), /tls\.crt", .* has expired/);
});

test("install and certificate report a CA that is not valid yet", async () => {
  const third = await startThird();
  const issued = await issue(third, { notBeforeMs: Date.now() + 7 * HOUR_MS });
  await assertReported(third, issued, /A CA certificate above .* is not valid yet/);
});
