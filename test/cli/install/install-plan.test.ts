import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { type InstallOptions, planInstallation } from "../../../src/cli/install/install-plan.ts";
import { CERTIFICATE_CRD, type Installation } from "../../../src/cli/install/installation.ts";
import { readSettings } from "../../../src/cli/install/settings-file.ts";
import { readManifests } from "../../../src/setup/deploy-files.ts";
import type { ConfigMap, Deployment, KubeObject } from "../../../src/setup/object-types.ts";

const EMPTY: Installation = {
  kubernetesVersion: "v1.34.3",
  hasOneNode: false,
  crds: new Set(),
  secrets: new Set(),
  propertyId: "",
  ownMembers: [],
  objects: new Map(),
};
const CONTROLLER = "Deployment/causeway-certificate";
const crds = new Set([CERTIFICATE_CRD]);

function plan(options: Partial<InstallOptions>, found: Partial<Installation> = {}): Map<string, KubeObject> {
  const { objects } = planInstallation(
    { clusterId: "east", namespace: "causeway-system", image: "causeway:1", ...options },
    { ...EMPTY, ...found },
  );
  return new Map(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}

test("planInstallation keeps what an earlier command or the user has set", () => {
  const objects = plan({
    serviceType: "NodePort",
    advertise: ["[fd00::1]:30730"],
    serviceAnnotations: { internal: "true" },
  });
  const service = objects.get("Service/causeway-gossip");
  assert.partialDeepStrictEqual(service, {
    metadata: { annotations: { internal: "true" } },
    spec: { ports: [{ nodePort: 30_730 }] },
  });
  const settings = "# A comment.\nclusterId: east\nzone: 1.10\nlameduckSeconds: 9\nlog:\n";
  const spec = {
    replicas: 3,
    template: { spec: { containers: [{ name: "causeway", resources: { limits: { memory: "2Gi" } } }] } },
  };
  Object.assign(objects.get("ConfigMap/causeway")!, { data: { "daemon.yaml": settings } });
  const deployment = objects.get("Deployment/causeway") as Deployment;
  Object.assign(deployment.spec, { replicas: spec.replicas });
  Object.assign(deployment.spec.template.spec.containers[0]!, spec.template.spec.containers[0]);
  const next = plan({ region: "no" }, { objects });
  assert.deepEqual(next.get("ConfigMap/causeway")?.data, { "daemon.yaml": `${settings}region: "no"\n` });
  assert.deepEqual(next.get("Service/causeway-gossip"), service);
  assert.partialDeepStrictEqual(next.get("Deployment/causeway")?.spec, spec);
  assert.match(JSON.stringify(next.get("Deployment/causeway")), /"defaultMode":288/, "0440 is octal");
});

test("planInstallation omits the certificate controller if there is another issuer", () => {
  const objects = plan({ issuer: "own", clusterset: "prod", clusterId: "west" }, { crds });
  assert.partialDeepStrictEqual(objects.get("Certificate/causeway")?.spec, {
    uris: ["spiffe://causeway.dev/clusterset/prod/cluster/west"],
  });
  assert.doesNotMatch(JSON.stringify([...objects]), /CLUSTER_ID/);
  const issuer = { kind: "ClusterIssuer", name: "vault" };
  const external = plan({ issuer }, { crds });
  assert.partialDeepStrictEqual(external.get("Certificate/causeway")?.spec, { issuerRef: issuer });
  assert.ok(!external.has("Certificate/causeway-ca"));
  for (const each of [
    objects,
    external,
    plan({}, { crds, objects }),
    plan({}, { secrets: new Set(["causeway-tls"]) }),
  ])
    assert.ok(!each.has(CONTROLLER));
});

test("planInstallation adapts to OpenShift and Kubernetes 1.25", () => {
  const objects = plan(
    {},
    { kubernetesVersion: "v1.25.4+abc", crds: new Set(["securitycontextconstraints.security.openshift.io"]) },
  );
  assert.ok(objects.has("RoleBinding/causeway-nonroot-v2"));
  assert.doesNotMatch(JSON.stringify(objects.get("PodDisruptionBudget/causeway")), /unhealthyPod/);
});

test("planInstallation refuses changes that would break the cluster", () => {
  const objects = plan({});
  assert.throws(() => plan({ clusterset: "other" }, { objects }), /before you change the clusterset/);
  assert.throws(() => plan({ issuer: "own" }, { objects, crds }), /has another issuer/);
  assert.throws(() => plan({ issuer: "own" }), /cert-manager is not installed/);
  assert.throws(() => plan({}, { kubernetesVersion: "v1.24.0" }), /1\.25 or newer/);
});

test("planInstallation keeps the reverse ranges until a command replaces or removes them", () => {
  const settingsOf = (objects: Map<string, KubeObject>) =>
    JSON.stringify(objects.get("ConfigMap/causeway")?.data);
  const objects = plan({ reverseRanges: ["10.20.0.0/16"] });
  assert.match(settingsOf(plan({}, { objects })), /reverseRanges:.*10\.20\.0\.0\/16/);
  assert.doesNotMatch(settingsOf(plan({ reverseRanges: [] }, { objects })), /reverseRanges/);
});

/** The objects of `kubectl apply`, which have no record of their defaults. */
function plainObjects(): Map<string, KubeObject> {
  return new Map(readManifests("daemon.yaml").map((each) => [`${each.kind}/${each.metadata.name}`, each]));
}

test("planInstallation allows a drain with one node or one replica, until there are more", () => {
  const expectBudget = (found: Partial<Installation>, minAvailable: number) =>
    assert.partialDeepStrictEqual(plan({}, found).get("PodDisruptionBudget/causeway")?.spec, {
      minAvailable,
    });
  expectBudget({ hasOneNode: true }, 0);
  expectBudget({ objects: plan({}, { hasOneNode: true }) }, 1);
  for (const objects of [plan({}), plainObjects()]) {
    expectBudget({ objects }, 1);
    expectBudget({ objects, hasOneNode: true }, 0);
    Object.assign((objects.get("Deployment/causeway") as Deployment).spec, { replicas: 1 });
    expectBudget({ objects }, 0);
  }
});

test("planInstallation adds the startup probe to an older Deployment, but no second handler to the user's probe", () => {
  const objects = plainObjects();
  const containerOf = (all: Map<string, KubeObject>): Record<string, unknown> =>
    (all.get("Deployment/causeway") as Deployment).spec.template.spec.containers[0]!;
  delete containerOf(objects).startupProbe;
  assert.partialDeepStrictEqual(containerOf(plan({}, { objects })).startupProbe, {
    httpGet: { path: "/livez" },
    periodSeconds: 1,
    failureThreshold: 300,
  });
  containerOf(objects).startupProbe = { tcpSocket: { port: "http" }, failureThreshold: 9 };
  assert.deepEqual(containerOf(plan({}, { objects })).startupProbe, { failureThreshold: 9 });
});

function settingsOf(text: string): InstallOptions["settings"] {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-settings-`);
  writeFileSync(`${folder.path}/settings.yaml`, text);
  return readSettings([`${folder.path}/settings.yaml`]);
}

test("planInstallation replaces each spelling of a setting, and keeps the meaning of numbers and texts", () => {
  const objects = plan({});
  const installed = "# A comment.\ntls: {certificateFile: a, keyFile: b, caFile: c}\nlog.level: warn\ndns:\n";
  Object.assign(objects.get("ConfigMap/causeway")!, { data: { "daemon.yaml": installed } });
  const settings = settingsOf(
    'zone: 1.10\nregion: "null"\nlog: {level: debug}\ndns.ttlSeconds: 7\nfailover.default: {minReady: 2}',
  );
  const { data } = plan({ settings }, { objects }).get("ConfigMap/causeway") as ConfigMap;
  assert.equal(
    data?.["daemon.yaml"],
    '# A comment.\ntls: {certificateFile: a, keyFile: b, caFile: c}\nzone: 1.10\nregion: "null"\nlog:\n  level: "debug"\n' +
      'dns:\n  ttlSeconds: 7\nfailover:\n  default:\n    minReady: 2\nclusterId: "east"\n',
  );
});

test("planInstallation adds the permissions, grace period and node port that settings need, as the chart does", () => {
  const settings = settingsOf(
    "clusterProperties: keep\nistio.serviceEntries: write\nlameduckSeconds: 30\ngossip.advertise: [node:30731]",
  );
  const objects = plan({ settings, serviceType: "NodePort", namespace: "mcs" });
  for (const each of [objects, plan({ namespace: "mcs" }, { objects })]) {
    for (const role of ["causeway-properties", "causeway-istio"])
      assert.match(JSON.stringify(each.get(`ClusterRoleBinding/${role}`)), /"namespace":"mcs"/);
    assert.match(JSON.stringify(each.get("Deployment/causeway")?.spec), /"terminationGracePeriodSeconds":45/);
    assert.match(JSON.stringify(each.get("Service/causeway-gossip")?.spec), /"nodePort":30731/);
  }
  assert.ok(!plan({}).has("ClusterRole/causeway-istio"));
});
