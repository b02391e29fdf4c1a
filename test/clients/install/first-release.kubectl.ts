/** One `install` upgrades the first release, which was installed with manifests and with certificates of the user's own CA. */
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { queryDns } from "../../../src/dns/dns-client.ts";
import { parseState } from "../../../src/embedded-kubernetes/api/stored-state.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import type { ConfigMap } from "../../../src/setup/object-types.ts";
import { fields, text } from "../../../src/text/json.ts";
import { readSecret } from "../../cli/install/empty-api.ts";
import { EXPORTS, IMPORTS, type ServiceImport } from "../../daemon/kinds.ts";
import { addressesOf, SERVICES } from "../../daemon/upgrade/observe.ts";
import { readRecorded } from "../../released/recorded.ts";
import { RELEASES, releasedObjects, releasedState } from "../../released/released.ts";
import { eventually } from "../../support/eventually.ts";
import { readManifests } from "../../support/manifests.ts";
import {
  CORE,
  COREDNS,
  COREFILE,
  DEPLOYMENT,
  type EmptyCluster,
  useEmptyClusters,
} from "./empty-clusters.ts";
import { ok } from "./expect-task.ts";

const [FIRST] = RELEASES;
const CRDS = "customresourcedefinitions.apiextensions.k8s.io";
const OLD_IMAGE = "registry.example/causeway:0.1.0";
/** The files of that release, by their paths below `deploy/`. Its CRDs and permissions are among its recorded objects. */
const FILES = readRecorded<Readonly<Record<string, string>>>(FIRST, "manifests");

const { east, west } = await useEmptyClusters((id) => parseState(JSON.parse(releasedState(FIRST, id))));
const authority = await createAuthority("Common CA");

/** Takes the steps of the first release's README. Its daemon does not run: the recorded objects are its work. */
async function installFirstRelease(cluster: EmptyCluster, peer: EmptyCluster): Promise<void> {
  cluster.missingImage = OLD_IMAGE;
  const pair = await authority.issueCluster({
    trustDomain: "causeway.dev",
    clusterset: "default",
    cluster: parseClusterId(cluster.id),
  });
  const keys = { "tls.crt": pair.certificatePem, "tls.key": pair.keyPem, "ca.crt": authority.certificatePem };
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: NAMESPACE, name: "causeway-tls" },
    data: Object.fromEntries(Object.entries(keys).map(([name, pem]) => [name, btoa(pem)])),
  };
  const daemon = FILES["daemon.yaml"]!.replaceAll("REGISTRY/causeway:0.1.0", OLD_IMAGE)
    .replaceAll("CLUSTER_ID", cluster.id)
    .replaceAll("ADDRESS_OF_THIS_CLUSTER", cluster.host)
    .replaceAll("ADDRESS_OF_ANOTHER_CLUSTER", peer.host);
  const input = [daemon, FILES["replicas.yaml"], FILES["dns/service.yaml"], JSON.stringify(secret)].join(
    "\n---\n",
  );
  await (await Kubectl.open(cluster.id)).run(["apply", "--filename=-"], input);
  const { clusterIPs } = cluster.server.storage.get(SERVICES, {
    namespace: NAMESPACE,
    name: "causeway-dns",
  })!.spec;
  const block = FILES["dns/coredns.Corefile"]!.replace(
    "forward . CAUSEWAY_DNS_IP",
    `forward . ${clusterIPs![0]}`,
  );
  await cluster.api.patch(COREDNS, { data: { Corefile: COREFILE + block } });
}

/** What the upgrade must keep. */
async function readKept({ api, server: { storage } }: EmptyCluster): Promise<unknown> {
  return {
    addresses: addressesOf(storage.list(IMPORTS), storage.list(SERVICES)),
    keys: await readSecret(api, "causeway-tls"),
    settings: parse((await api.get<ConfigMap>(`${CORE}/configmaps/causeway`))!.data!["daemon.yaml"]!),
  };
}

async function resolve({ host }: EmptyCluster, name: string): Promise<readonly string[]> {
  const query = {
    name: `${name}.shop.svc.clusterset.local`,
    type: "A",
    transport: "udp",
    timeoutMs: 10_000,
  } as const;
  return (await queryDns({ ...query, server: { host, port: 1053 } })).answers.map((answer) =>
    text(fields(answer).address),
  );
}

test("install upgrades the first release in one step, and keeps its settings, keys, imports and addresses", async () => {
  await installFirstRelease(east, west);
  await installFirstRelease(west, east);
  for (const cluster of [east, west]) {
    const kept = await readKept(cluster);
    await ok(`install --context=${cluster.id} --image=registry.example/causeway:new`);
    assert.partialDeepStrictEqual(await readKept(cluster), kept);
    assert.equal(await cluster.api.get(`${DEPLOYMENT}-certificate`), undefined, "the user stays the issuer");
    for (const { metadata, spec } of releasedObjects(FIRST, cluster.id, IMPORTS) as readonly ServiceImport[])
      if (spec?.type === "ClusterSetIP")
        await eventually(async () => assert.deepEqual(await resolve(cluster, metadata.name), [spec.ips![0]]));
  }

  // Disconnected daemons keep their answers too, so only a change shows that the set works.
  const orders = { namespace: "shop", name: "orders" };
  east.server.storage.patch(EXPORTS, orders, { spec: { exportedLabels: { step: "upgraded" } } });
  await eventually(
    "west imports the change",
    () => west.server.storage.get(IMPORTS, orders)?.metadata.labels?.step === "upgraded",
  );
});

test("the upgrade has replaced the older CRDs of Causeway, which would drop the newer fields of objects", () => {
  for (const file of globSync("deploy/crds/causeway.dev_*.yaml"))
    for (const { metadata, spec } of readManifests(file))
      for (const { server } of [east, west])
        assert.partialDeepStrictEqual(server.storage.get(CRDS, { name: metadata.name }), { spec }, file);
});
