import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { type InstallOptions, planInstallation } from "../../../src/cli/install/install-plan.ts";
import { CERTIFICATE_CRD, type Installation } from "../../../src/cli/install/installation.ts";
import { readSettings } from "../../../src/cli/install/settings-file.ts";
import { readManifests } from "../../../src/setup/deploy-files.ts";
import type { ConfigMap, Deployment, KubeObject } from "../../../src/setup/object-types.ts";
import { fields } from "../../../src/text/json.ts";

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
function plainObjects(image?: string): Map<string, KubeObject> {
  return new Map(
    readManifests("daemon.yaml", image).map((each) => [`${each.kind}/${each.metadata.name}`, each]),
  );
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
  const sameImage = plainObjects("causeway:1");
  containerOf(sameImage).startupProbe = containerOf(objects).startupProbe;
  assert.deepEqual(containerOf(plan({}, { objects: sameImage })).startupProbe, { failureThreshold: 9 });
});

function settingsOf(text: string): InstallOptions["settings"] {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-settings-`);
  writeFileSync(`${folder.path}/settings.yaml`, text);
  return readSettings([`${folder.path}/settings.yaml`]).settings;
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

test("planInstallation replaces the pods exactly if the settings change", () => {
  const checksums = (objects: Map<string, KubeObject>) =>
    [...objects.values()].flatMap(
      ({ spec }) =>
        fields(fields(fields(fields(spec).template).metadata).annotations)["checksum/config"] ?? [],
    );
  const objects = plan({});
  assert.equal(checksums(objects).length, 2);
  assert.deepEqual(checksums(plan({}, { objects })), checksums(objects));
  assert.notDeepEqual(checksums(plan({ region: "eu" }, { objects })), checksums(objects));
});

test("planInstallation changes nothing in the manifests that no option or platform needs", () => {
  const objects = plan({ reverseRanges: [] });
  for (const [key, { spec }] of plainObjects("causeway:1"))
    assert.partialDeepStrictEqual(objects.get(key)?.spec, spec);
  assert.doesNotMatch(JSON.stringify([...objects]), /imagePullSecrets|nonroot-v2|nodePort/);
  assert.equal(objects.get("ConfigMap/causeway")?.metadata.annotations, undefined);
  assert.throws(() => plan({ namespace: "mcs" }, { objects }), /is installed in namespace/);
});

test("planInstallation keeps the issuer that a cluster has", () => {
  const secrets = new Set(["causeway-tls"]);
  assert.ok(plan({}, { secrets: new Set([...secrets, "causeway-ca"]) }).has(CONTROLLER));
  assert.ok(plan({}, { secrets, objects: plan({}) }).has(CONTROLLER));
  assert.throws(() => plan({ issuer: "own" }, { crds, secrets }), /has another issuer/);
  const objects = plan({ issuer: "own" }, { crds });
  assert.partialDeepStrictEqual(
    plan({ issuer: "own" }, { crds, secrets, objects }).get("Certificate/causeway")?.spec,
    { issuerRef: {} },
  );
});

test("planInstallation expects the advertised addresses of the settings, unless the pods override them", () => {
  const objects = plainObjects();
  const options = { clusterId: "east", namespace: "causeway-system" };
  const advertised = () => planInstallation(options, { ...EMPTY, objects }).advertise;
  Object.assign(objects.get("ConfigMap/causeway")!, {
    data: { "daemon.yaml": "gossip: {advertise: 'a:30001,b:2', nonsense: 1}\ndns:" },
  });
  assert.deepEqual(advertised(), ["a:30001", "b:2"]);
  assert.doesNotMatch(JSON.stringify([...plan({ serviceType: "NodePort" }, { objects })]), /nodePort/);
  assert.match(
    JSON.stringify(
      plan({ advertise: ["c:3"], reverseRanges: ["10.0.0.0/8"] }, { objects }).get("ConfigMap/causeway"),
    ),
    /c:3.*nonsense.*reverseRanges/,
  );
  assert.throws(() => plan({ settings: new Map() }, { objects }), /--config is invalid/);
  Object.assign((objects.get("Deployment/causeway") as Deployment).spec.template.spec.containers[0]!, {
    env: [{ name: "CAUSEWAY_GOSSIP_ADVERTISE" }],
  });
  assert.equal(advertised(), undefined);
});

test("planInstallation keeps changes of the Services and the budget, but no annotation of kubectl", () => {
  const objects = plan({});
  const changes = {
    "Service/causeway-gossip": { externalTrafficPolicy: "Cluster" },
    "PodDisruptionBudget/causeway": { minAvailable: 2 },
  };
  for (const [key, spec] of Object.entries(changes)) Object.assign(objects.get(key)!.spec as object, spec);
  const daemon = { template: { spec: { imagePullSecrets: [{ name: "login" }] } } };
  Object.assign((objects.get(CONTROLLER) as Deployment).spec.template.spec, daemon.template.spec);
  Object.assign(objects.get("Service/causeway-gossip")!.metadata.annotations!, {
    "kubectl.kubernetes.io/a": "outdated",
    "install.causeway.dev/defaults": "outdated",
  });
  const next = plan({}, { objects });
  for (const [key, spec] of Object.entries({ ...changes, [CONTROLLER]: daemon }))
    assert.partialDeepStrictEqual(next.get(key)?.spec, spec);
  assert.doesNotMatch(JSON.stringify([...next]), /outdated/);
});
