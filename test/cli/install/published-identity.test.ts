import assert from "node:assert/strict";
import { test } from "node:test";
import type { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { readExpectedAddresses } from "../../../src/cli/install/identity/published-identity.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { STATUS_URLS_ANNOTATION } from "../../../src/demo/cli-annotations.ts";
import { FORBIDDEN, NOT_FOUND } from "../common/fake-api.ts";
import { NEW_CA, OLD_CA, secretWith } from "./authorities.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const OWN = "ClusterSetMember/east";
const status = { trustBundle: OLD_CA.pem, addresses: ["east.example:7300"] };
const FINGERPRINT = [
  `east  ${OLD_CA.hash}`,
  "Next, the other administrator…",
  "causeway identity --filename FILE",
];

test("identity waits for the daemon, prints its member, and warns if that has no address", async (t) => {
  const east = new MemoryCluster(t);
  east.whileWaiting = [() => east.put(OWN, { status })];
  assert.partialDeepStrictEqual(await east.json("identity", ...FINGERPRINT), {
    items: [{ metadata: { name: "east" }, spec: status }],
  });
  assert.deepEqual(east.waits, ["the daemon in east to publish its identity (20 s)"]);
  east.put(OWN, { status: { addresses: null } });
  east.refusals.set("/secrets/", FORBIDDEN);
  await east.json(
    "identity",
    "- east: you may not read Secret …/causeway-ca, so …",
    "- east: you may not read Secret …/causeway-tls, so …",
    "! The identity has no address…: causeway check --context east",
    ...FINGERPRINT,
  );
});

test("identity says why a cluster has none", async (t) => {
  const east = new MemoryCluster(t);
  await east.expect("identity", 2, 'No daemon runs in context "east"…');
  east.put("Secret/causeway-ca", secretWith({ fingerprint: OLD_CA.hash }));
  east.put(OWN, { status: { sequencer: "one" } });
  east.put("Namespace/causeway-system", {
    metadata: { annotations: { [STATUS_URLS_ANNOTATION]: "one=http://127.0.0.1:1" } },
  });
  await east.expect("identity", 2, "The clusters of this demo … --separate");
  const containers = [{ name: "causeway", ports: [{ name: "gossip" }] }];
  east.put("Pod/one", {
    metadata: { labels: { "app.kubernetes.io/name": "causeway" } },
    spec: { containers },
  });
  await east.expect("identity", 2, "… publishes no CA…");
  east.refusals.set("/pods", FORBIDDEN);
  await east.expect("identity", 2, "- east: you may not list pods …", "… publishes no CA…");
  east.refusals.set("/clustersetmembers", NOT_FOUND);
  await east.expect("identity", 2, "No daemon runs …");
  east.refusals.set("/clustersetmembers", "timeout");
  await east.expect("identity", 1, "Cannot list clustersetmembers: timeout");
});

for (const [key, changes, reason] of [
  ["ConfigMap/causeway", { data: { "daemon.yaml": "clusterId: new" } }, 'id is now "new"'],
  ["ConfigMap/causeway-cluster-id", { data: { clusterId: "new" } }, 'id is now "new"'],
  ["Secret/causeway-ca", secretWith({ cluster: "new" }), 'id is now "new"'],
  ["Secret/causeway-ca", secretWith({ fingerprint: NEW_CA.hash }), "CA is now SHA256:"],
  [OWN, { status: { verdict: "left" } }, "Causeway was uninstalled"],
] as const)
  test(`identity refuses a former member if ${key} shows: ${reason}`, async (t) => {
    const east = new MemoryCluster(t);
    east.put("ClusterSetMember/new");
    east.put(OWN, { status });
    east.put(key, changes);
    await east.expect("identity", 2, `… from a former installation: …${reason}…`, "Run causeway install…");
    assert.equal(east.waits.length, 1);
  });

test("identity chooses the member with the installed id, and ignores the CA of a former issuer", async (t) => {
  const east = new MemoryCluster(t);
  east.put("ClusterSetMember/former", { status });
  east.put(OWN, { status });
  east.put("Secret/causeway-ca", secretWith({ cluster: "east", fingerprint: OLD_CA.hash }));
  await east.json("identity", ...FINGERPRINT);
  east.put("Secret/causeway-ca", secretWith({ cluster: "former", fingerprint: NEW_CA.hash }));
  east.put("Secret/causeway-tls");
  east.put("ConfigMap/causeway-cluster-id");
  east.put("ConfigMap/causeway", { data: { "daemon.yaml": "clusterId: east" } });
  await east.json("identity", ...FINGERPRINT);
});

test("readExpectedAddresses replaces auto by the addresses of a load balancer", async (t) => {
  const east = new MemoryCluster(t);
  const daemon = { kubectl: new Kubectl("east"), namespace: "causeway-system" } as DaemonClient;
  const read = (...advertise: readonly string[]) => readExpectedAddresses(daemon, advertise);
  assert.deepEqual(await read("auto"), []);
  east.put("Service/causeway-gossip", { spec: { type: "LoadBalancer", ports: [{ port: 7 }] } });
  assert.deepEqual([await read("auto", "a:1"), await read("a:1")], [undefined, ["a:1"]]);
  east.put("Service/causeway-gossip", {
    status: { loadBalancer: { ingress: [{ ip: "2001:db8::1" }, { hostname: "b" }] } },
  });
  assert.deepEqual(await read("auto", "a:1"), ["[2001:db8::1]:7", "b:7", "a:1"]);
  east.put("Service/causeway-gossip", { spec: { type: "NodePort" } });
  assert.deepEqual(await read("auto"), []);
});

test("identity does not advise to install a daemon that is installed", async (t) => {
  const east = new MemoryCluster(t);
  east.put("Deployment/causeway");
  await east.expect(
    "identity",
    2,
    "… is installed, but has published no identity…causeway check --context east",
  );
});
