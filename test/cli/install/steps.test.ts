/** The steps of `install` that decide from objects alone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Document } from "yaml";
import type { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { Printer } from "../../../src/cli/common/printer.ts";
import { Session, type SessionOptions } from "../../../src/cli/common/session.ts";
import { chooseClusterId } from "../../../src/cli/install/identity/cluster-id.ts";
import type { Installation } from "../../../src/cli/install/installation.ts";
import { forecastLoss } from "../../../src/cli/install/loss-forecast.ts";
import {
  applyServiceOptions,
  type GossipServiceOptions,
} from "../../../src/cli/install/objects/gossip-service.ts";
import { loadBalancerLines } from "../../../src/cli/install/objects/load-balancer.ts";
import { findPullSecretFault, parsePullSecret } from "../../../src/cli/install/objects/pull-secret.ts";
import { findSharedCrds } from "../../../src/cli/install/objects/shared-crds.ts";
import { leftLines } from "../../../src/cli/install/rejoin.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { Member } from "../../../src/setup/members.ts";
import { FIELD_MANAGER } from "../../../src/setup/object-api.ts";
import type { KubeObject, Service } from "../../../src/setup/object-types.ts";
import { apiWith, type Reply } from "../common/fake-api.ts";

const session = new Session(
  { signal: new AbortController().signal, statusPort: 8310 } as SessionOptions,
  new Printer("wide"),
);
const AWS = "service.beta.kubernetes.io/aws-load-balancer-";

/** @param replies the objects of the cluster, by name */
function daemonWith(replies: Readonly<Record<string, Reply>> = {}): DaemonClient {
  return { context: "east", namespace: "ns", kubectl: { api: apiWith(replies) } } as DaemonClient;
}

function installation(
  objects: Readonly<Record<string, object>>,
  more: Partial<Installation> = {},
): Installation {
  const none = new Set<string>();
  const empty = {
    kubernetesVersion: "v1.34.3",
    crds: none,
    secrets: none,
    propertyId: "",
    hasOneNode: false,
    ownMembers: [],
  };
  return { ...empty, objects: new Map(Object.entries(objects as Record<string, KubeObject>)), ...more };
}

/** @param aws annotations, without their prefix */
function service(aws: Readonly<Record<string, string>> = {}, spec: object = {}, hostname = ""): Service {
  const annotations = Object.fromEntries(Object.entries(aws).map(([key, value]) => [AWS + key, value]));
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "causeway-gossip", annotations },
    spec: { type: "LoadBalancer", ports: [{ port: 7300 }], ...spec },
    status: { loadBalancer: { ingress: [{ hostname }] } },
  };
}

test("loadBalancerLines says when AWS needs a new Service, and when the address changes", () => {
  const [classic, network] = ["a.eu-west-1.elb.amazonaws.com", "a.elb.eu-west-1.amazonaws.com"];
  const [internal, nlb, external] = [{ internal: "true" }, { type: "nlb" }, { type: "external" }];
  const ofController = { loadBalancerClass: "service.k8s.aws/nlb" };
  const replace =
    /^! AWS cannot.*\n +kubectl --context east -n ns get service causeway-gossip -o yaml \| .* replace --force -f -$/;
  const [rejoin, nothing] = [/^- repeat join when/, /^$/];
  for (const [before, applied, expected] of [
    [undefined, service(internal), nothing],
    [service({}, {}, classic), service({}, { type: "NodePort" }), nothing],
    [service({}, {}, "a.example.com"), service(internal), rejoin],
    [service(internal, {}, classic), service(internal), replace],
    [service({}, {}, classic), service({ internal: "false" }), nothing],
    [service(internal, {}, `internal-${classic}`), service(internal), nothing],
    [service(internal, {}, `internal-${classic}`), service({ scheme: "internet-facing" }), replace],
    [service({}, {}, classic), service(nlb), replace],
    [service(nlb, {}, network), service({ ...nlb, ...internal }), replace],
    [service(external, {}, network), service({ ...external, ...internal }), rejoin],
    [service({}, ofController, network), service({ ...nlb, ...internal }), rejoin],
  ] as const) {
    const lines = loadBalancerLines(session, daemonWith(), before, applied);
    assert.match(lines.join("\n"), expected, JSON.stringify({ before, applied, lines }));
  }
});

test("applyServiceOptions keeps the fields of the installed Service that its new type allows", () => {
  const specAfter = (spec: object, options: GossipServiceOptions): unknown => {
    const document = new Document({ spec: { ports: [{}] } });
    applyServiceOptions(document, options, installation({ "Service/causeway-gossip": service({}, spec) }));
    return document.toJS().spec;
  };
  const kept = { loadBalancerClass: "a", loadBalancerIP: "192.0.2.1", allocateLoadBalancerNodePorts: false };
  const before = { ...kept, sessionAffinity: "None", ports: [{ targetPort: 1, nodePort: 31_000 }] };
  assert.deepEqual(specAfter(before, {}), { type: "LoadBalancer", ...kept, ports: [{ targetPort: 1 }] });
  for (const [port, nodePort] of [
    [29_999, 31_000],
    [30_000, 30_000],
    [32_767, 32_767],
    [32_768, 31_000],
  ])
    assert.deepEqual(specAfter(before, { serviceType: "NodePort", advertise: [`[2001:db8::1]:${port}`] }), {
      type: "NodePort",
      ports: [{ targetPort: 1, nodePort }],
    });
  assert.deepEqual(specAfter({ type: "NodePort" }, { serviceType: "LoadBalancer" }), {
    type: "LoadBalancer",
    externalTrafficPolicy: "Local",
    ports: [{}],
  });
});

test("chooseClusterId keeps the id that a cluster has, and lists the steps that change it", (t) => {
  t.mock.method(session.output, "error", () => {});
  const choose = (found: Installation, id?: string) => chooseClusterId(session, daemonWith(), id, found);
  const ownMembers = [{ metadata: { name: "old" } } as Member];
  assert.equal(choose(installation({}, { ownMembers })), "east");
  const deleteNamespace = "delete namespace ns --ignore-not-found";
  for (const [found, steps] of [
    [
      installation({ "ConfigMap/causeway": { data: { "daemon.yaml": "clusterId: old" } } }),
      [deleteNamespace],
    ],
    [installation({ "ConfigMap/causeway-cluster-id": { data: { clusterId: "old" } } }), [deleteNamespace]],
    [
      installation({}, { propertyId: "old" }),
      [deleteNamespace, "delete clusterproperties.about.k8s.io cluster.clusterset.k8s.io"],
    ],
    [installation({ "Deployment/causeway": {} }, { ownMembers }), ["uninstall --yes", deleteNamespace]],
  ] as const) {
    assert.deepEqual([choose(found), choose(found, "old")], ["old", "old"]);
    assert.throws(
      () => choose(found, "new"),
      (error: Error) => {
        const text = JSON.stringify([error.message, Object.values(error)]).replaceAll(/ --context \w+/g, "");
        assert.deepEqual(text.match(/(uninstall|delete) (?!them)[^"\\]+/g), [
          ...steps,
          "delete clustersetmembers.causeway.dev old",
        ]);
        return true;
      },
    );
  }
});

test("findPullSecretFault accepts only the types that the kubelet reads, and says how to create the Secret", async () => {
  assert.deepEqual([undefined, "none", "login"].map(parsePullSecret), [undefined, [], ["login"]]);
  assert.throws(() => parsePullSecret("a b"), /must be the name of a Secret/);
  const faultWith = async (replies: Readonly<Record<string, Reply>>) =>
    (await findPullSecretFault(session, daemonWith(replies), "login")).join("\n");
  const secretTable = (type: string) => ({ kind: "Table", rows: [{ cells: ["login", type, 1] }] });
  for (const type of ["dockerconfigjson", "dockercfg"])
    assert.equal(await faultWith({ login: secretTable(`kubernetes.io/${type}`) }), "");
  assert.match(await faultWith({ login: secretTable("Opaque") }), /got Opaque$/);
  assert.match(await faultWith({}), /first:\n.* create namespace ns\n.* create secret/);
  assert.match(
    await faultWith({ ns: {} }),
    /first:\n.* -n ns create secret docker-registry login --docker-server=HOST --docker-username=USER --docker-password=TOKEN$/,
  );
});

test("findSharedCrds finds the CRDs of other projects that another tool has written", async () => {
  const [own, helm] = [{ manager: FIELD_MANAGER }, { manager: "helm" }];
  const writers = new Map<string, readonly object[]>([
    ["own.k8s.io", [own, { manager: "kube-apiserver", subresource: "status" }]],
    ["both.k8s.io", [own, helm]],
    ["unknown.k8s.io", []],
    ["members.causeway.dev", [helm]],
  ]);
  const stored = Object.fromEntries(
    Array.from(writers, ([name, managedFields]) => [name, { metadata: { managedFields } }]),
  );
  const crds = [...writers.keys(), "absent.k8s.io"].map((name) => ({
    apiVersion: "",
    kind: "CustomResourceDefinition",
    metadata: { name },
  }));
  const shared = await findSharedCrds(daemonWith(stored).kubectl, crds, new Set(writers.keys()));
  assert.deepEqual(
    Array.from(shared, ({ metadata }) => metadata.name),
    ["both.k8s.io", "unknown.k8s.io"],
  );
});

test("forecastLoss uses the ServiceImports if there is no daemon", async ({ mock }) => {
  const progress = mock.method(session.output, "progress", () => {});
  const imports = [["west"], ["east", "north", "west"], ["east"]].map((clusters, at) => ({
    service: parseServiceName(`shop/s${at}`),
    clusters,
  }));
  assert.equal(await forecastLoss(session, undefined, imports, ["south"]), undefined);
  assert.deepEqual(await forecastLoss(session, undefined, imports, ["west"]), {
    without: ["west"],
    services: 2,
    nothing: [{ kind: "nothing", service: "shop/s0", before: "west" }],
    lastResort: [],
    moved: [{ kind: "moved", service: "shop/s1", before: "east, north, west", after: "east, north" }],
  });
  assert.match(JSON.stringify(progress.mock.calls[0]!.arguments), /this cluster.*from the ServiceImports/);
});

test("leftLines gives the command that brings a leaving cluster back", () => {
  const textOf = (more: object) =>
    leftLines(session, "east", { metadata: { name: "a" }, ...more } as Member).join("\n");
  assert.equal(textOf({}), "");
  assert.match(
    textOf({ spec: { leave: {} } }),
    /is leaving.*\n.* patch clustersetmembers.causeway.dev a --type merge -p '\{"spec":\{"leave":null\}\}'$/,
  );
  assert.match(textOf({ spec: { leave: {} }, status: { verdict: "left" } }), /has left/);
});
