import assert from "node:assert/strict";
import { test } from "node:test";
import { SLICE_MANAGED_BY, SLICE_MANAGED_BY_LABEL } from "../../../src/model/well-known-labels.ts";
import { likelyCauses, NOTHING_TO_DO, stepsOf } from "../../../src/setup/cluster-dns/dns-plan.ts";
import { applyDnsPlan } from "../../../src/setup/cluster-dns/forwarding.ts";
import { removeForwarding } from "../../../src/setup/cluster-dns/remove-forwarding.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import { type ApiTransport, ObjectApi } from "../../../src/setup/object-api.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import {
  CLUSTER_DNS,
  configMap,
  coreDns,
  DAEMON,
  DnsObjects,
  daemonSettings,
  kubeDns,
  mainBlock,
  NODE_CACHE,
  nodeCache,
  PLATFORMS,
  RECONCILE,
  service,
} from "./platforms.ts";

const OLD_DAEMON = service("causeway-dns", "10.96.0.99", {}, NAMESPACE);
const OWN_NODE = {
  apiVersion: "v1",
  kind: "Node",
  metadata: { name: "a" },
  spec: { podCIDRs: ["10.1.3.0/24"] },
};

function platform(name: string): readonly KubeObject[] {
  return PLATFORMS.find((each) => each.name === name)!.objects;
}

async function stepsFor(objects: readonly KubeObject[], resolver?: string): Promise<string> {
  return stepsOf(await new DnsObjects(objects).plan(resolver)).join("\n");
}

async function installed(objects: readonly KubeObject[]): Promise<string> {
  const cluster = new DnsObjects(objects);
  await cluster.install();
  return cluster.filesOf("coredns").Corefile!;
}

for (const { name, objects, changed } of PLATFORMS)
  test(`planClusterDns changes ${changed} once for ${name}, and removeForwarding restores it`, async () => {
    const cluster = new DnsObjects(objects);
    const before = { ...cluster.filesOf(changed) };
    const { changes, missingZones } = await cluster.install();
    assert.deepEqual(
      changes.map((change) => change.configMap.metadata.name),
      [changed],
    );
    assert.deepEqual(missingZones, ["clusterset.local"]);
    assert.deepEqual((await cluster.plan()).changes, []);
    await removeForwarding(cluster.api, NAMESPACE);
    assert.deepEqual(cluster.filesOf(changed), before);
  });

test("planClusterDns uses the newer block only if CoreDNS is known to accept it, also after an upgrade", async () => {
  const older = await installed(coreDns(mainBlock()));
  for (const corefile of [mainBlock(), older])
    for (const [tag, isNewer] of Object.entries({
      "1.9.4": false,
      "v1.14.3": false,
      latest: false,
      "2025.3.1": false,
      "v1.14.4-build.1": true,
      "1.14.10": true,
    }))
      assert.equal((await installed(coreDns(corefile, { tag }))).includes("verify 500ms"), isNewer, tag);
});

test("planClusterDns recognises its block after a tool has rewritten the Corefile", async () => {
  const written = await installed([OLD_DAEMON, ...coreDns(mainBlock())]);
  for (const rewritten of [
    written.replaceAll(/^#.*\n/gm, ""),
    written.replaceAll("\n", "\r\n"),
    written.replaceAll(/^(?=.)/gm, "  "),
  ]) {
    const cluster = new DnsObjects(coreDns(rewritten));
    assert.deepEqual((await cluster.install()).missingZones, ["clusterset.local"]);
    assert.equal(cluster.filesOf("coredns").Corefile, rewritten.replace("10.96.0.99", DAEMON));
    assert.deepEqual(await removeForwarding(cluster.api, NAMESPACE), []);
    assert.doesNotMatch(cluster.filesOf("coredns").Corefile!, /clusterset|causeway/);
  }
});

test("planClusterDns follows dns.zones, and keeps the administrator's edits of the block", async () => {
  const edited = (await installed(coreDns(mainBlock())))
    .replace("serve_stale 1h", "serve_stale 5m")
    .replace("loadbalance", "log\n    loadbalance");
  const settings = daemonSettings({ zones: ["clusterset.local", "Mesh.Example."] });
  const twoZones = await installed([...coreDns(edited, { tag: "v1.15.0" }), settings]);
  assert.equal(twoZones, edited.replace("clusterset.local:53", "clusterset.local:53 mesh.example:53"));
  assert.equal(await installed(coreDns(twoZones)), edited);
});

test("planClusterDns moves a block of an earlier release to the server's port, and adds loadbalance", async () => {
  const current = await installed(coreDns(mainBlock(".:8053"), { port: 8053 }));
  const released = current
    .replace("clusterset.local:8053", "clusterset.local:53")
    .replace("    loadbalance\n", "");
  assert.equal(await installed(coreDns(released, { port: 8053 })), current);
});

test("planClusterDns and removeForwarding leave a copy of the block for another zone and server", async () => {
  const copy =
    "corp.example:53 {\n    forward . 10.0.0.2 {\n        force_tcp\n        expire 9s\n    }\n}\n";
  const cluster = new DnsObjects(coreDns(copy + mainBlock()));
  await cluster.install();
  await removeForwarding(cluster.api, NAMESPACE);
  assert.equal(cluster.filesOf("coredns").Corefile, copy + mainBlock());
});

test("planClusterDns and removeForwarding keep a block that the administrator has added to Causeway's file", async () => {
  const added = "corp.example:53 {\n    forward . 10.0.0.2\n}\n";
  const cluster = new DnsObjects(platform("AKS"));
  await cluster.install();
  const files = cluster.filesOf("coredns-custom");
  files["causeway.server"] = added + files["causeway.server"];
  assert.deepEqual((await cluster.plan()).changes, []);
  await removeForwarding(cluster.api, NAMESPACE);
  assert.equal(cluster.filesOf("coredns-custom")["causeway.server"], added);
});

test("planClusterDns keeps a copy of its block for another port of the server", async () => {
  const written = await installed(coreDns(mainBlock()));
  const copy = written.replaceAll(":53 {", ":5353 {").replaceAll(/^#.*\n/gm, "");
  assert.equal(await installed(coreDns(copy + written)), copy + written);
});

test("removeForwarding keeps the administrator's file when it becomes empty, because CoreDNS may import it by name", async () => {
  const block = (await installed(coreDns(mainBlock()))).replace(mainBlock(), "");
  const cluster = new DnsObjects([
    ...coreDns(`${mainBlock()}import custom/mesh.server\n`, { hasCustom: true }),
    configMap("coredns-custom", { "mesh.server": block }),
  ]);
  await removeForwarding(cluster.api, NAMESPACE);
  assert.deepEqual(cluster.filesOf("coredns-custom"), { "mesh.server": "" });
});

test("planClusterDns gives instructions where a change would be reverted or would stop CoreDNS", async () => {
  const other = "ClusterSet.Local.:53 {\n    forward . 10.96.0.5\n}\n";
  const openShift = { apiVersion: "operator.openshift.io/v1", kind: "DNS", metadata: { name: "default" } };
  for (const [objects, expected] of [
    [
      coreDns(mainBlock(), { labels: { "eks.amazonaws.com/component": "coredns" } }),
      /^EKS.*forward \. 10\.96\.0\.53 /s,
    ],
    [
      kubeDns({ "corp.example": [DAEMON], "clusterset.local": ["10.96.0.5"] }),
      /stubDomains.*\["10\.96\.0\.53"\]/s,
    ],
    [[openShift], /spec\.servers.*"upstreams":\["10\.96\.0\.53"\]/s],
    [[], /is unknown/],
    [coreDns(mainBlock(), { tag: "v1.9.3" }), /too old/],
    [coreDns(`${mainBlock()}}`), /invalid \(line 11: unexpected \}\)/],
    [coreDns("import Corefile\n"), /invalid \(more than \d+ imports\)/],
    [coreDns(mainBlock() + other), /another server block/],
    [[...platform("k3s"), configMap("coredns-custom", { "other.server": other })], /another server block/],
  ] as const) {
    const { changes, instructions, missingZones } = await new DnsObjects(objects).plan();
    assert.deepEqual([changes, missingZones], [[], ["clusterset.local"]]);
    assert.match(instructions.join(), expected);
  }
});

test("planClusterDns reports a block that takes the names of all services from the zone", async () => {
  const other = "svc.clusterset.local {\n    forward . 10.96.0.5\n}\n";
  assert.match(
    await stepsFor(coreDns(mainBlock() + other)),
    /Queries for svc\.clusterset\.local do not reach the daemon, because of a server block/,
  );
});

test("planClusterDns accepts forwarding that the administrator has set up, and removeForwarding leaves it", async () => {
  const withKubeDns = kubeDns({ "clusterset.local": [DAEMON] });
  const corefile = `${mainBlock()}dns://clusterset.local {\n    forward . ${DAEMON}:53\n}\n`;
  const servers = [{ zones: ["clusterset.local"], forwardPlugin: { upstreams: [`${DAEMON}:53`] } }];
  for (const objects of [
    coreDns(corefile),
    coreDns(mainBlock(".:53", `forward clusterset.local ${DAEMON}`)),
    withKubeDns,
    [
      {
        apiVersion: "operator.openshift.io/v1",
        kind: "DNS",
        metadata: { name: "default" },
        spec: { servers },
      },
    ],
  ])
    assert.deepEqual(await new DnsObjects(objects).plan(), {
      ...NOTHING_TO_DO,
      isDnsmasqUncached: objects === withKubeDns,
      unknownResolver: undefined,
    });
  assert.match(
    (await removeForwarding(new DnsObjects(coreDns(corefile)).api, NAMESPACE)).join(),
    /they stay/,
  );
});

test("planClusterDns says what each platform needs after the change", async () => {
  assert.equal(await stepsFor(platform("kubeadm")), "");
  assert.equal(await stepsFor(platform("AKS")), "");
  assert.match(
    await stepsFor(platform("vcluster")),
    / kubectl --context east -n kube-system rollout restart deployment coredns$/,
  );
  assert.match(await stepsFor(platform("Gardener")), /NetworkPolicies.*1053/);
  assert.match(await stepsFor(coreDns(mainBlock(), { labels: RECONCILE })), /add-on manager.*may revert/);
  assert.match(
    await stepsFor(platform("Kubespray"), NODE_CACHE),
    /^nodelocaldns_external_zones:.*10\.96\.0\.53.*^coredns_external_zones:.*clusterset\.local/ms,
  );
});

const GARDENER = { "resources.gardener.cloud/managed-by": "gardener" };

test("planClusterDns gives Gardener the block for an old CoreDNS, which its node cache can load, and corrects a newer one", async () => {
  const server = (labels: Record<string, string>) =>
    coreDns(`${mainBlock()}import custom/*.server\n`, { tag: "v1.15.0", hasCustom: true, labels });
  const blockAfter = async (objects: readonly KubeObject[]) => {
    const cluster = new DnsObjects(objects);
    await cluster.install();
    return cluster.filesOf("coredns-custom");
  };
  const newer = await blockAfter(server({}));
  assert.match(newer["causeway.server"]!, /serve_stale 1h verify 500ms\n/);
  for (const existing of [[], [configMap("coredns-custom", newer)]])
    assert.match(
      (await blockAfter([...server(GARDENER), ...existing]))["causeway.server"]!,
      /serve_stale 1h verify\n/,
    );
});

test("planClusterDns asks for Gardener's setting only if the node cache does not take over custom blocks", async () => {
  const stepsWith = (more: string) =>
    stepsFor(
      [...platform("Gardener"), ...nodeCache("node-local-dns", { more, labels: GARDENER })],
      NODE_CACHE,
    );
  assert.match(await stepsWith(""), /disableForwardToUpstreamDNS/);
  assert.doesNotMatch(await stepsWith("import generated-config/custom-server-block.server\n"), /node cache/);
});

test("planClusterDns asks for a block in a node cache only if pods query it and it bypasses CoreDNS", async () => {
  const withCache = (options = {}) => [...coreDns(mainBlock()), ...nodeCache("node-local-dns", options)];
  assert.match(
    await stepsFor(withCache(), NODE_CACHE),
    /^NodeLocal DNSCache: add.*bind 169\.254\.20\.10\n.*10\.96\.0\.53/s,
  );
  assert.match(await stepsFor(withCache()), /^NodeLocal DNSCache: add/);
  assert.equal(await stepsFor(withCache(), CLUSTER_DNS), "");
  assert.equal(await stepsFor(withCache({ upstream: "__PILLAR__CLUSTER__DNS__" }), NODE_CACHE), "");
  assert.match(
    await stepsFor(withCache({ more: "clusterset.local:53 {\n    forward . 10.96.0.99\n}\n" })),
    /make the block/,
  );
});

test("planClusterDns asks only for the stub domain with kube-dns and a node cache", async () => {
  const stub = kubeDns({ "clusterset.local": [DAEMON] });
  const more = `clusterset.local:53 {\n    forward . ${DAEMON}\n}\n`;
  assert.match(
    await stepsFor([...kubeDns(), ...nodeCache("node-local-dns")], NODE_CACHE),
    /^kube-dns: .*\n.*$/,
  );
  assert.equal(await stepsFor([...stub, ...nodeCache("node-local-dns")], NODE_CACHE), "");
  assert.match(
    await stepsFor([...stub, ...nodeCache("node-local-dns", { more })], NODE_CACHE),
    /remove the block/,
  );
});

test("planClusterDns changes the server at the pods' resolver address, whatever its name", async () => {
  const used = coreDns(mainBlock(), { name: "resolver", namespace: "network", address: "10.96.0.11" });
  const cluster = new DnsObjects([...coreDns(mainBlock()), ...used]);
  await cluster.install("10.96.0.11");
  assert.match(cluster.filesOf("resolver").Corefile!, /clusterset\.local/);
  assert.equal(cluster.filesOf("coredns").Corefile, mainBlock());
  await removeForwarding(cluster.api, NAMESPACE);
  assert.equal(cluster.filesOf("resolver").Corefile, mainBlock());
  assert.match(likelyCauses(await cluster.plan("192.0.2.53")).join(), /Pods query 192\.0\.2\.53/);
});

test("planClusterDns and removeForwarding use the usual names if they may not list objects", async () => {
  const cluster = new DnsObjects(platform("k3s"));
  cluster.forbidden = /\/(services|deployments|daemonsets|configmaps)$/;
  cluster.objects.push(...new DnsObjects([configMap("coredns-custom", {})]).objects);
  await cluster.install(CLUSTER_DNS);
  assert.deepEqual(Object.keys(cluster.filesOf("coredns-custom")), ["causeway.server"]);
  cluster.forbidden = /\/(configmaps|causeway|causeway-dns)$/;
  assert.deepEqual(await removeForwarding(cluster.api, NAMESPACE), []);
  assert.deepEqual(cluster.filesOf("coredns-custom"), {});
});

test("planClusterDns adds the reverse zones to its server block, and leaves the main block", async () => {
  const settings = daemonSettings({ reverseRanges: ["10.1.2.0/23", "fd00:1::/32"] });
  const plain = await installed(coreDns(mainBlock()));
  const zones = "2.1.10.in-addr.arpa:53 3.1.10.in-addr.arpa:53 1.0.0.0.0.0.d.f.ip6.arpa:53";
  const expected = plain.replace("clusterset.local:53", `clusterset.local:53 ${zones}`);
  for (const corefile of [mainBlock(), plain])
    assert.equal(await installed([settings, ...coreDns(corefile)]), expected);
  assert.equal(await installed(coreDns(expected)), plain);
});

test("planClusterDns does not count a forward behind the kubernetes plugin for a reverse zone", async () => {
  const corefile = mainBlock(".:53", `forward 2.10.in-addr.arpa ${DAEMON}`);
  const cluster = new DnsObjects([daemonSettings({ reverseRanges: ["10.2.0.0/16"] }), ...coreDns(corefile)]);
  assert.deepEqual((await cluster.install()).missingZones, ["clusterset.local", "2.10.in-addr.arpa"]);
  assert.deepEqual((await cluster.plan()).missingZones, []);
  await removeForwarding(cluster.api, NAMESPACE);
  assert.equal(cluster.filesOf("coredns").Corefile, corefile);
});

test("planClusterDns forwards no range with own pods", async () => {
  const own = [OWN_NODE, daemonSettings({ reverseRanges: ["10.1.0.0/16", "10.2.0.0/16"] })];
  for (const name of ["kubeadm", "AKS"]) {
    const cluster = new DnsObjects([...own, ...platform(name)]);
    const { instructions, changes } = await cluster.install();
    assert.match(instructions.join(), /^Reverse names of 10\.1\.0\.0\/16 .* uses 10\.1\.3\.0\/24/);
    assert.match(changes[0]!.after, /^clusterset\.local:53 2\.10\.in-addr\.arpa:53 \{/m);
    assert.deepEqual((await cluster.plan()).missingZones, ["1.10.in-addr.arpa"]);
  }
  assert.match(
    await stepsFor([...own, ...kubeDns()]),
    /\n\{"clusterset.local":[^,]*,"2\.10\.in-addr\.arpa":[^,]*\}\nReverse/,
  );
  const cache = nodeCache("node-local-dns", { more: "10.in-addr.arpa:53 {\n    forward . 10.0.0.2\n}\n" });
  assert.match(
    await stepsFor([...own, ...coreDns(mainBlock()), ...cache], NODE_CACHE),
    /^clusterset\.local:53 2\.10\.in-addr\.arpa:53 \{/m,
  );
});

test("planClusterDns counts the endpoints of own pods as own addresses, but not imported endpoints", async () => {
  const stepsWithSliceOf = (manager: string) => {
    const slice = {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { name: "db", namespace: "shop", labels: { [SLICE_MANAGED_BY_LABEL]: manager } },
      endpoints: [{ addresses: ["10.2.0.7"] }],
    };
    return stepsFor([slice, daemonSettings({ reverseRanges: ["10.2.0.0/16"] }), ...coreDns(mainBlock())]);
  };
  assert.match(await stepsWithSliceOf("endpointslice-controller.k8s.io"), /uses 10\.2\.0\.7\/32/);
  assert.equal(await stepsWithSliceOf(SLICE_MANAGED_BY), "");
});

function refusingApi(status: number, message: string): ObjectApi {
  const request = async (_request: unknown): Promise<object> => ({ status, body: { message } });
  return new ObjectApi({ request } as ApiTransport);
}

test("applyDnsPlan turns a denied write into a step with its cause, and fails for other errors", async () => {
  const plan = await new DnsObjects(platform("AKS")).plan();
  for (const status of [403, 422]) {
    const result = await applyDnsPlan(refusingApi(status, "managed namespace"), plan);
    assert.deepEqual(result.changes, []);
    assert.match(
      stepsOf(result).join("\n"),
      /managed namespace\n.*kube-system\/coredns-custom to this text:\n.*10\.96\.0\.53/s,
    );
  }
  await assert.rejects(applyDnsPlan(refusingApi(409, "changed"), plan), /HTTP 409/);
});

test("unlessForbidden goes by the status of a response, not by its text", async () => {
  const read = (api: ObjectApi) => api.unlessForbidden(api.list("Service"), "it is skipped");
  assert.equal(await read(refusingApi(403, "no")), undefined);
  await assert.rejects(read(refusingApi(500, "the webhook got HTTP 403")));
});

test("planClusterDns prints the override for the LocalDNS of AKS, also after the forwarding is in place", async () => {
  const cluster = new DnsObjects(platform("AKS"));
  await cluster.install();
  assert.deepEqual(stepsOf(await cluster.plan(CLUSTER_DNS)), []);
  assert.match(
    stepsOf(await cluster.plan("169.254.10.11")).join(),
    /kubeDNSOverrides.*reimage every node.*\n\{"clusterset\.local":.*"serveStale":"Verify"/,
  );
});

test("planClusterDns edits no Corefile of GKE's kube-dns", async () => {
  const plan = await new DnsObjects(coreDns(mainBlock(), { name: "kube-dns", tag: "v1.13.1-gke.2" })).plan();
  assert.deepEqual(plan.changes, []);
  assert.match(plan.instructions.join(), /^kube-dns: set stubDomains/);
});
