import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import {
  CA_OVERLAP_MS,
  CertificateController,
} from "../../../src/controllers/certificate/certificate-controller.ts";
import {
  ANNOTATIONS,
  CA_SECRET,
  hasOtherIssuer,
  type SecretRequest,
  TLS_SECRET,
} from "../../../src/controllers/certificate/secrets.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { fingerprints } from "../../../src/setup/ca-fingerprints.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import { fields, omit, text } from "../../../src/text/json.ts";
import { readSecret, startEmptyApi } from "../../cli/install/empty-api.ts";
import { secretPath } from "../../cli/install/path-api.ts";
import { readInstallation } from "../../released/recorded.ts";
import { RELEASES_WITH_INSTALLATION } from "../../released/released.ts";
import { silentLog } from "../../support/silent-log.ts";
import { until } from "../../support/until.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const DAY_MS = 86_400_000;

async function setUp(t: TestContext, { hasNamespace = true } = {}) {
  const parts = new AsyncDisposableStack();
  t.after(() => parts.disposeAsync());
  const folder = parts.adopt(mkdtempSync(`${tmpdir()}/causeway-certificate-`), (path) =>
    rmSync(path, { recursive: true }),
  );
  const { api } = await startEmptyApi("east", folder, parts);
  const createNamespace = () =>
    api.save(`/api/v1/namespaces/${NAMESPACE}`, {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: NAMESPACE },
    });
  if (hasNamespace) await createNamespace();
  const clock = new VirtualClock();
  const options = {
    api: api.objects,
    clock,
    log: silentLog,
    namespace: NAMESPACE,
    trustDomain: "causeway.dev",
  };
  const controller = (id = "east", clusterset = "default") =>
    new CertificateController({ ...options, clusterset, cluster: parseClusterId(id) });
  const read = async () => {
    const { "tls.crt": leaf = "", "ca.crt": bundle = "", ...rest } = await readSecret(api, TLS_SECRET);
    assert.deepEqual(
      Object.keys(rest).filter((name) => name !== "ca.lost"),
      ["tls.key"],
    );
    const certificate = new X509Certificate(leaf);
    assert.ok(certificate.verify(new X509Certificate(bundle).publicKey));
    return { leaf, key: rest["tls.key"], uri: certificate.subjectAltName, authorities: fingerprints(bundle) };
  };
  const reconcile = async (request?: SecretRequest) => {
    if (request)
      await api.patch(secretPath(request === "renew" ? TLS_SECRET : CA_SECRET, NAMESPACE), {
        metadata: { annotations: { [ANNOTATIONS.request]: request } },
      });
    await controller().reconcile();
    return read();
  };
  return { api, clock, folder, options, controller, read, reconcile, createNamespace };
}

test("CertificateController writes nothing for 60 days, then renews the certificate with the same CA", async (t) => {
  const { api, clock, reconcile } = await setUp(t);
  const first = await reconcile();
  assert.equal(first.uri, "URI:spiffe://causeway.dev/clusterset/default/cluster/east");
  const save = t.mock.method(api.objects, "save");
  await clock.advance(60 * DAY_MS - 1);
  await reconcile();
  assert.equal(save.mock.callCount(), 0);
  await clock.advance(1);
  const second = await reconcile();
  assert.notEqual(second.key, first.key);
  assert.deepEqual(second.authorities, first.authorities);
});

test("CertificateController replaces a certificate that is deleted, damaged or for another clusterset", async (t) => {
  const { api, controller, read, reconcile } = await setUp(t);
  const { authorities } = await reconcile();
  await api.delete(secretPath(TLS_SECRET, NAMESPACE));
  assert.deepEqual((await reconcile()).authorities, authorities);
  await api.patch(secretPath(TLS_SECRET, NAMESPACE), { data: { "tls.key": btoa("damaged") } });
  assert.notEqual((await reconcile()).key, "damaged");
  await controller("east", "other").reconcile();
  assert.match((await read()).uri ?? "", /clusterset\/other\//);
});

test("CertificateController publishes both CAs until all replicas can have the new certificate", async (t) => {
  const { clock, reconcile } = await setUp(t);
  const first = await reconcile();
  const { leaf, authorities } = await reconcile("rotate");
  assert.equal(leaf, first.leaf);
  assert.deepEqual((await reconcile("rotate")).authorities, authorities);
  assert.deepEqual((await reconcile("finish")).authorities, authorities.toReversed());
  await clock.advance(CA_OVERLAP_MS - 1);
  assert.equal((await reconcile()).authorities.length, 2);
  await clock.advance(1);
  assert.deepEqual((await reconcile()).authorities, authorities.slice(1));
});

test("CertificateController discards the next CA together with a compromised one", async (t) => {
  const { reconcile } = await setUp(t);
  await reconcile();
  const stolen = (await reconcile("rotate")).authorities;
  assert.deepEqual(
    (await reconcile("replace")).authorities.map((each) => stolen.includes(each)),
    [false],
  );
});

test("CertificateController keeps the certificate and starts a rotation if the CA is lost", async (t) => {
  const { api, controller, reconcile } = await setUp(t);
  const first = await reconcile();
  await api.delete(secretPath(CA_SECRET, NAMESPACE));
  assert.match((await controller().reconcile()) ?? "", /key of the CA is lost/);
  const { leaf, authorities } = await reconcile();
  assert.equal(leaf, first.leaf);
  assert.equal((await reconcile("finish")).authorities[0], authorities[1]);
});

test("CertificateController reports a lost CA to the daemon, also while a renewal is pending", async (t) => {
  const { api, reconcile } = await setUp(t);
  const path = secretPath(TLS_SECRET, NAMESPACE);
  const read = async () => {
    const { data, metadata } = (await api.get(path))!;
    return [Object.hasOwn(data as object, "ca.lost"), metadata.annotations?.[ANNOTATIONS.request]];
  };
  await reconcile();
  await api.delete(secretPath(CA_SECRET, NAMESPACE));
  await api.patch(path, { metadata: { annotations: { [ANNOTATIONS.request]: "renew" } } });
  await reconcile();
  assert.deepEqual(await read(), [true, "renew"]);
  await reconcile("finish");
  assert.deepEqual(await read(), [false, undefined]);
});

test("CertificateController changes nothing for another cluster, a damaged CA or another issuer", async (t) => {
  const { api, controller, reconcile } = await setUp(t);
  const { key = "" } = await reconcile();
  const save = t.mock.method(api.objects, "save");
  const { signal } = new AbortController();
  await assert.rejects(controller("west").run(signal), /belongs to cluster "east", not to "west"/);
  await api.patch(secretPath(CA_SECRET, NAMESPACE), { data: { "ca.key": btoa(key) } });
  await assert.rejects(controller().run(signal), /must be a certificate and its ECDSA P-256 key/);
  await api.delete(secretPath(CA_SECRET, NAMESPACE));
  await api.patch(secretPath(TLS_SECRET, NAMESPACE), {
    metadata: { annotations: { [ANNOTATIONS.cluster]: null } },
  });
  assert.match((await controller().reconcile()) ?? "", /from another issuer/);
  assert.equal(save.mock.callCount(), 0);
});

test("several CertificateControllers agree on one CA", async (t) => {
  const { api, controller, read } = await setUp(t);
  await Promise.allSettled([1, 2, 3].map(() => controller().reconcile()));
  assert.deepEqual(
    (await read()).authorities,
    fingerprints((await readSecret(api, CA_SECRET))["ca.crt"] ?? ""),
  );
});

test("CertificateController.run repeats a refused write", async (t) => {
  const { api, clock, controller, read, createNamespace } = await setUp(t, { hasNamespace: false });
  const stop = new AbortController();
  const running = controller().run(stop.signal);
  await until("the first attempt has ended", () => clock.sleeperCount === 1);
  assert.deepEqual(await readSecret(api, TLS_SECRET), {});
  await createNamespace();
  await clock.advance(5_000);
  stop.abort();
  await running;
  assert.equal((await read()).authorities.length, 1);
});

for (const release of RELEASES_WITH_INSTALLATION)
  test(`CertificateController keeps the Secrets of ${release}, and finishes a rotation that it began`, async (t) => {
    const { api, read, reconcile } = await setUp(t);
    for (const secret of readInstallation(release).secrets) {
      const metadata = omit(fields(secret.metadata), ["uid", "resourceVersion", "managedFields"]);
      const name = text(metadata.name);
      await api.save(secretPath(name, NAMESPACE), {
        ...secret,
        apiVersion: "v1",
        kind: "Secret",
        metadata: { ...metadata, name },
      });
    }
    const stored = await read();
    assert.equal(stored.authorities.length, 2);
    const save = t.mock.method(api.objects, "save");
    assert.deepEqual(await reconcile(), stored);
    assert.equal(save.mock.callCount(), 0);
    assert.deepEqual((await reconcile("finish")).authorities, stored.authorities.toReversed());
  });

test("CertificateController counts as the issuer again after a change to cert-manager is rolled back", async (t) => {
  const { api, reconcile } = await setUp(t);
  const path = secretPath(TLS_SECRET, NAMESPACE);
  await reconcile();
  await api.patch(path, { metadata: { annotations: { "cert-manager.io/certificate-name": "causeway" } } });
  assert.equal(hasOtherIssuer(await api.get(path)), true);
  await reconcile();
  assert.equal(hasOtherIssuer(await api.get(path)), false);
});

test("CertificateController issues from the new CA if the two Secrets are deleted one after the other", async (t) => {
  const { api, reconcile } = await setUp(t);
  await reconcile();
  await api.delete(secretPath(CA_SECRET, NAMESPACE));
  const [, next] = (await reconcile()).authorities;
  await api.delete(secretPath(TLS_SECRET, NAMESPACE));
  assert.deepEqual((await reconcile()).authorities, [next]);
});
