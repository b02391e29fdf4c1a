import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { Joiner } from "../../../src/controllers/joiner/joiner.ts";
import { ManagementCluster } from "../../../src/controllers/joiner/management-cluster.ts";
import { seedCrds } from "../../../src/demo/seed.ts";
import type { Member } from "../../../src/setup/members.ts";
import { startEmptyApi } from "../../cli/install/empty-api.ts";
import { schemalessCrd } from "../../support/manifests.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const CLUSTERS = "/apis/cluster.x-k8s.io/v1beta2/namespaces/default/clusters";
const MEMBERS = "/apis/causeway.dev/v1alpha1/clustersetmembers";
const SECRETS = "/api/v1/namespaces/default/secrets";
const CLUSTER_CRD = schemalessCrd("cluster.x-k8s.io/v1beta2", "Cluster", "clusters");

type Api = Awaited<ReturnType<typeof startEmptyApi>>;

/** Writes what a daemon publishes about its own cluster. */
async function publish({ api }: Api, name: string, trustBundle: string): Promise<void> {
  if (!(await api.get(`${MEMBERS}/${name}`))) await createMember({ api }, name, {});
  await api.patch(`${MEMBERS}/${name}/status`, {
    status: { trustBundle, addresses: [`${name}.example:7300`] },
  });
}

function createMember({ api }: Pick<Api, "api">, name: string, spec: object): Promise<void> {
  return api.save(`${MEMBERS}/${name}`, {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "ClusterSetMember",
    metadata: { name },
    spec,
  });
}

// Each test continues with the state of the previous one. East is also the management cluster.
describe("Joiner.reconcile", () => {
  const parts = new AsyncDisposableStack();
  const clock = new VirtualClock();
  let east: Api;
  let west: Api;
  let joiner: Joiner;

  const westInEast = async () => (await east.api.get<Member>(`${MEMBERS}/west`))?.spec;
  const countEvents = async (pattern: RegExp) =>
    (await east.api.objects.list("Event")).filter(({ message }) => pattern.test(String(message))).length;
  const change = async (path: string, patch: object) => {
    await east.api.patch(path, patch);
    await joiner.reconcile();
  };
  const secretOf = (kubeconfig: object) => ({ data: { value: btoa(JSON.stringify(kubeconfig)) } });
  const addCluster = async (name: string, { server }: Api) => {
    const metadata = { name, labels: { set: "a" }, finalizers: ["cluster.x-k8s.io/test"] };
    const spec = { clusterNetwork: { pods: { cidrBlocks: ["10.20.0.0/16"] } } };
    await east.api.save(`${CLUSTERS}/${name}`, {
      apiVersion: "cluster.x-k8s.io/v1beta2",
      kind: "Cluster",
      metadata,
      spec,
    });
    const secret = `${name}-kubeconfig`;
    await east.api.delete(`${SECRETS}/${secret}`);
    await east.api.save(`${SECRETS}/${secret}`, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: secret },
      ...secretOf(server.kubeconfig(name)),
    });
    await joiner.reconcile();
  };

  before(async () => {
    const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-joiner-`)).path;
    [east, west] = [await startEmptyApi("east", folder, parts), await startEmptyApi("west", folder, parts)];
    const options = { selector: "set=a", namespaces: ["shop"], isPodCidrsOnly: true, withDns: false };
    joiner = new Joiner(new ManagementCluster(east.api.objects, "default", clock, silentLog), clock, options);
  });
  after(() => parts.disposeAsync());

  test("fails without Cluster API", () => assert.rejects(joiner.reconcile(), /Cluster API is not installed/));

  test("waits for the CRDs, and then sets the cluster id", async () => {
    await east.api.save(
      `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${CLUSTER_CRD.metadata.name}`,
      CLUSTER_CRD,
    );
    await addCluster("east", east);
    await addCluster("west", west);
    assert.equal(await countEvents(/to install Causeway/), 2);
    for (const { server } of [east, west]) seedCrds(server.storage);
    await joiner.reconcile();
    assert.deepEqual((await west.api.objects.list("ClusterProperty"))[0]?.spec, { value: "west" });
  });

  test("refuses to replace a member of the same name that it did not create", async () => {
    await publish(east, "east", east.caPem);
    await publish(west, "west", west.caPem);
    await createMember(east, "west", { trustBundle: east.caPem });
    await joiner.reconcile();
    assert.deepEqual(await westInEast(), { trustBundle: east.caPem });
    assert.equal(await countEvents(/with another CA/), 1);
    await east.api.delete(`${MEMBERS}/west`);
  });

  test("exchanges members with grants, and then writes nothing", async () => {
    await joiner.reconcile();
    assert.deepEqual(await westInEast(), {
      addresses: ["west.example:7300"],
      trustBundle: west.caPem,
      admittedAt: "2026-01-01T00:00:00Z",
      grants: { namespaces: ["shop"], addresses: ["10.20.0.0/16"] },
    });
    assert.equal((await west.api.get<Member>(`${MEMBERS}/east`))?.spec?.trustBundle, east.caPem);
    const { revision } = east.server.storage;
    await clock.advance(60_000);
    await joiner.reconcile();
    assert.equal(east.server.storage.revision, revision);
  });

  test("keeps a translation, and grants its addresses", async () => {
    const translatedRanges = [{ from: "10.20.0.0/16", to: "10.120.0.0/16" }];
    await east.api.patch(`${MEMBERS}/west`, { spec: { translatedRanges } });
    await clock.advance(3_600_000);
    await joiner.reconcile();
    const spec = await westInEast();
    assert.deepEqual(spec?.translatedRanges, translatedRanges);
    assert.deepEqual(spec?.grants?.addresses, ["10.20.0.0/16", "10.120.0.0/16"]);
  });

  test("keeps the member of a cluster whose kubeconfig or CA it refuses", async () => {
    const kubeconfig = west.server.kubeconfig("west");
    const exec = { apiVersion: "client.authentication.k8s.io/v1", command: "true", interactiveMode: "Never" };
    for (const [at, user] of [{ exec }, { tokenFile: "token" }].entries()) {
      const users = (kubeconfig.users as { name: string }[]).map(({ name }) => ({ name, user }));
      await clock.advance(3_600_000);
      await change(`${SECRETS}/west-kubeconfig`, secretOf({ ...kubeconfig, users }));
      assert.equal(await countEvents(/names a file or a plugin/), at + 1);
    }
    await publish(west, "west", "no certificate");
    await change(`${SECRETS}/west-kubeconfig`, secretOf(kubeconfig));
    assert.equal(await countEvents(/^The trust bundle/), 1);
    assert.equal((await westInEast())?.trustBundle, west.caPem);
  });

  test("follows a new CA, but not while the Cluster is paused", async () => {
    const { certificatePem } = await createAuthority("new");
    await publish(west, "west", certificatePem);
    await change(`${CLUSTERS}/west`, { spec: { paused: true } });
    assert.equal((await westInEast())?.trustBundle, west.caPem);
    await change(`${CLUSTERS}/west`, { spec: { paused: false } });
    assert.equal((await westInEast())?.trustBundle, certificatePem);
    assert.ok((await westInEast())?.certificatesNotBefore);
  });

  test("drains a Cluster that is being deleted, and ends the drain for a new Cluster of the same name", async () => {
    await east.api.delete(`${CLUSTERS}/west`);
    await joiner.reconcile();
    assert.ok((await westInEast())?.drain);
    await east.api.patch(`${CLUSTERS}/west`, { metadata: { finalizers: null } });
    await addCluster("west", west);
    assert.equal((await westInEast())!.drain, undefined);
  });

  test("removes the member of a deleted Cluster without a grace period", async () => {
    await east.api.delete(`${CLUSTERS}/west`);
    await joiner.reconcile();
    await change(`${CLUSTERS}/west`, { metadata: { finalizers: null } });
    assert.equal(await westInEast(), undefined);
    await addCluster("west", west);
  });

  test("removes the member of a missing Cluster after 10 minutes, unless it is revoked or the joiner did not create it", async () => {
    await createMember(east, "partner", {});
    await change(`${CLUSTERS}/west`, { metadata: { labels: null } });
    await clock.advance(599_000);
    await joiner.reconcile();
    assert.ok(await westInEast());
    await clock.advance(1_000);
    await change(`${MEMBERS}/west`, { spec: { revoked: true } });
    assert.equal((await westInEast())?.revoked, true);
    await change(`${MEMBERS}/west`, { spec: { revoked: false } });
    assert.equal(await westInEast(), undefined);
    assert.ok(await east.api.get(`${MEMBERS}/partner`));
  });

  test("refuses a cluster whose id is not the name of its Cluster", async () => {
    await addCluster("north", west);
    assert.equal(await countEvents(/must be the Cluster's name: got "west"/), 1);
    for (const name of ["north", "west"]) assert.equal(await east.api.get(`${MEMBERS}/${name}`), undefined);
  });
});
