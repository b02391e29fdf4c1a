import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { DEFAULTS_ANNOTATION } from "../../../src/cli/install/user-changes.ts";
import { coreDns, DAEMON, mainBlock } from "../../setup/cluster-dns/platforms.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const INSTALL = "install --image=causeway:1 --no-wait";
const REVERSE_ZONE = "1.10.in-addr.arpa";

function withSettings(t: TestContext, settings: string): MemoryCluster {
  const east = new MemoryCluster(t);
  east.put("Service/causeway-dns", { spec: { clusterIP: DAEMON } });
  east.put("ConfigMap/causeway", { data: { "daemon.yaml": settings } });
  for (const object of coreDns(mainBlock())) east.apply(object);
  return east;
}

function hasReverseZone(east: MemoryCluster): boolean {
  return JSON.stringify(east.objects.get("ConfigMap/coredns")).includes(REVERSE_ZONE);
}

test("install reads and replaces reverse ranges whose key is written with a dot", async (t) => {
  const east = withSettings(t, "dns.reverseRanges: [10.1.0.0/16]\ndns.zones: null");
  await east.expect(INSTALL, 0, "…");
  assert.ok(hasReverseZone(east));
  await east.expect(`${INSTALL} --reverse-ranges=none`, 0, "…");
  assert.ok(!hasReverseZone(east));
});

test("install reports a group of settings that is not a map, and keeps the zones in CoreDNS", async (t) => {
  const east = withSettings(t, "dns: {reverseRanges: [10.1.0.0/16]}");
  await east.expect(INSTALL, 0, "…");
  east.put("ConfigMap/causeway", { data: { "daemon.yaml": "dns:\n- reverseRanges: [10.1.0.0/16]" } });
  const fault = '! dns in ConfigMap causeway must be a map of keys: got [{"reverseRanges":["10.1.0.0/16"]}]';
  await east.expect(INSTALL, 0, "…", `${fault}. Correct it, and repeat the command`, "…");
  assert.ok(hasReverseZone(east));
  await east.expect(
    `${INSTALL} --reverse-ranges=10.2.0.0/16`,
    0,
    "…",
    `${fault}. This value is replaced`,
    "…",
  );
});

test("install warns if it cannot read the recorded defaults of an object", async (t) => {
  const east = withSettings(t, "clusterId: east");
  await east.expect(INSTALL, 0, "…");
  east.put("Deployment/causeway", { metadata: { annotations: { [DEFAULTS_ANNOTATION]: "{" } } });
  await east.expect(INSTALL, 0, "…", "! Annotation … of Deployment causeway is not a JSON object, so …", "…");
  assert.doesNotMatch(await east.expect(INSTALL, 0, "…"), /^!/m);
});
