import assert from "node:assert/strict";
import { test } from "node:test";
import { at, refusedFields } from "./requester.ts";
import { useSuite } from "./suite.ts";

const suite = useSuite();
const path = () => suite.path("services");
const PORTS = [{ port: 80 }];
const IPV4 = /^\d+\.\d+\.\d+\.\d+$/;
const IPV6 = /^[0-9a-f:]+:[0-9a-f:]*$/;
const NODE_PORT = /^3[0-2]\d{3}$/;

let created = 0;
async function create(spec: object) {
  created += 1;
  return suite.api.post(path(), { metadata: { name: `service-${created}` }, spec });
}

function matches(spec: unknown, wanted: Readonly<Record<string, unknown>>): void {
  for (const [field, value] of Object.entries(wanted)) {
    if (value instanceof RegExp) assert.match(String(at(spec, field)), value, field);
    else assert.deepEqual(at(spec, field), value, field);
  }
}

for (const { spec, gives } of [
  {
    spec: { ports: PORTS },
    gives: {
      type: "ClusterIP",
      sessionAffinity: "None",
      internalTrafficPolicy: "Cluster",
      ipFamilies: ["IPv4"],
      ipFamilyPolicy: "SingleStack",
      ports: [{ port: 80, protocol: "TCP", targetPort: 80 }],
      clusterIP: IPV4,
      "clusterIPs.1": undefined,
    },
  },
  { spec: { ipFamilies: ["IPv6"], ports: PORTS }, gives: { ipFamilies: ["IPv6"], clusterIP: IPV6 } },
  {
    spec: { ipFamilyPolicy: "PreferDualStack", ports: PORTS },
    gives: { ipFamilies: ["IPv4", "IPv6"], "clusterIPs.0": IPV4, "clusterIPs.1": IPV6 },
  },
  {
    spec: { clusterIP: "None", ports: PORTS },
    gives: { clusterIPs: ["None"], ipFamilies: ["IPv4", "IPv6"], ipFamilyPolicy: "RequireDualStack" },
  },
  {
    spec: { clusterIP: "None", selector: { a: "b" } },
    gives: { clusterIPs: ["None"], ipFamilies: ["IPv4"], ipFamilyPolicy: "SingleStack" },
  },
  {
    spec: { sessionAffinity: "ClientIP", ports: PORTS },
    gives: { sessionAffinityConfig: { clientIP: { timeoutSeconds: 10_800 } } },
  },
  {
    spec: { type: "NodePort", ports: PORTS },
    gives: { externalTrafficPolicy: "Cluster", "ports.0.nodePort": NODE_PORT },
  },
  {
    spec: { type: "LoadBalancer", ports: PORTS },
    gives: { allocateLoadBalancerNodePorts: true, "ports.0.nodePort": NODE_PORT },
  },
  {
    spec: { type: "ExternalName", externalName: "a.example.com" },
    gives: { clusterIP: undefined, ipFamilies: undefined, internalTrafficPolicy: undefined },
  },
])
  test(`create sets the defaults of a Service with spec ${JSON.stringify(spec)}`, async () => {
    const { code, body } = await create(spec);
    assert.equal(code, 201, String(at(body, "message")));
    matches(at(body, "spec"), gives);
  });

for (const { spec, fields } of [
  { spec: {}, fields: ["spec.ports"] },
  { spec: { ports: [{ port: 70_000, targetPort: 1 }] }, fields: ["spec.ports[0].port"] },
  { spec: { ports: [{ name: "a", port: 80 }, { port: 82 }] }, fields: ["spec.ports[1].name"] },
  { spec: { ports: [{ port: 80, protocol: "HTTP" }] }, fields: ["spec.ports[0].protocol"] },
  { spec: { type: "Other", ports: PORTS }, fields: ["spec.type"] },
  { spec: { trafficDistribution: "Anywhere", ports: PORTS }, fields: ["spec.trafficDistribution"] },
  { spec: { clusterIP: "10.96.0.300", ports: PORTS }, fields: ["spec.clusterIPs[0]"] },
  { spec: { clusterIP: "10.1.2.3", ports: PORTS }, fields: ["spec.clusterIPs"] },
  { spec: { clusterIP: "10.96.0.1", ports: PORTS }, fields: ["spec.clusterIPs"] },
  {
    spec: { ipFamilies: ["IPv4", "IPv6"], ipFamilyPolicy: "SingleStack", ports: PORTS },
    fields: ["spec.ipFamilyPolicy"],
  },
  { spec: { type: "NodePort", ports: [{ port: 80, nodePort: 80 }] }, fields: ["spec.ports[0].nodePort"] },
])
  test(`create rejects a Service with spec ${JSON.stringify(spec)}`, async () => {
    const answer = await create(spec);
    assert.deepEqual([answer.code, refusedFields(answer)], [422, fields]);
  });

test("update keeps allocated addresses and ports, and rejects another ClusterIP", async () => {
  const { body } = await create({ type: "NodePort", ports: PORTS, ipFamilyPolicy: "PreferDualStack" });
  const { clusterIPs, ports } = at(body, "spec") as {
    readonly clusterIPs: readonly string[];
    readonly ports: unknown;
  };
  const url = `${path()}/${String(at(body, "metadata.name"))}`;
  const replaced = await suite.api.put(url, {
    metadata: { name: at(body, "metadata.name"), resourceVersion: at(body, "metadata.resourceVersion") },
    spec: { type: "NodePort", ports: PORTS, selector: { a: "b" } },
  });
  matches(at(replaced.body, "spec"), { clusterIPs, ports, selector: { a: "b" } });
  const patch = (spec: object) => suite.api.patch(url, "merge", { spec });
  const other = await patch({ clusterIP: "10.96.9.9", clusterIPs: ["10.96.9.9", clusterIPs[1]] });
  assert.deepEqual([other.code, refusedFields(other)], [422, ["spec.clusterIPs[0]"]]);
  assert.equal((await patch({ clusterIP: "None" })).code, 422);
  const single = await patch({ ipFamilyPolicy: "SingleStack" });
  matches(at(single.body, "spec"), { clusterIPs: clusterIPs.slice(0, 1), ipFamilies: ["IPv4"] });
  const inner = await patch({ type: "ClusterIP" });
  matches(at(inner.body, "spec"), { clusterIP: clusterIPs[0], "ports.0.nodePort": undefined });
  const external = await patch({ type: "ExternalName", externalName: "a.example.com" });
  matches(at(external.body, "spec"), { clusterIP: undefined, clusterIPs: undefined });
});

test("update of the status sets ipMode VIP for load balancer addresses", async () => {
  const { body } = await create({ type: "LoadBalancer", ports: PORTS });
  const ingress = [{ ip: "192.0.2.1" }, { ip: "192.0.2.2", ipMode: "Proxy" }, { hostname: "a.example.com" }];
  const url = `${path()}/${String(at(body, "metadata.name"))}/status`;
  const patched = await suite.api.patch(url, "merge", { status: { loadBalancer: { ingress } } });
  const modes = (at(patched.body, "status.loadBalancer.ingress") as readonly unknown[]).map((one) =>
    at(one, "ipMode"),
  );
  assert.deepEqual(modes, ["VIP", "Proxy", undefined]);
});
