import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { readConfig } from "../../../src/config/read-config.ts";
import { INSTALL_FILES } from "../../../src/setup/deploy-files.ts";
import {
  type Manifest,
  parseManifests,
  readManifests,
  validateAgainstCrds,
} from "../../support/manifests.ts";
import { useKubectl } from "../cluster.ts";
import { readManual } from "../install/manual.ts";
import { fieldOf, findHelm, idOf, objectOf, render } from "./helm.ts";

const programs = [await findHelm(3), await findHelm(4)] as const;
const kubectl = await useKubectl();
const helm3 = kubectl.withProgram(programs[0]);
const helm = kubectl.withProgram(programs[1]);

const CRDS = { chart: "deploy/charts/causeway-crds" };
const NO_HOOKS = { flags: ["--no-hooks"] };
const PLAIN = readManifests(...INSTALL_FILES.map((file) => `deploy/${file}`));
const ALL_VALUES: unknown = parse(readFileSync("test/clients/charts/all-values.yaml", "utf8"));
const TOOL_METADATA =
  /^(helm\.sh|checksum|argocd\.argoproj\.io|kustomize\.toolkit\.fluxcd\.io)\/|^app\.kubernetes\.io\/(instance|managed-by|version)$/;

/** Indexes objects, without the labels and annotations of deployment tools, and with the configuration file parsed. */
function comparable(objects: readonly Manifest[]): unknown {
  const byId = Object.fromEntries(objects.map((object) => [idOf(object), object]));
  return JSON.parse(JSON.stringify(byId), (key, value) => {
    if (TOOL_METADATA.test(key)) return undefined;
    if ((key === "labels" || key === "annotations") && Object.keys(value).length === 0) return undefined;
    return key === "daemon.yaml" ? parse(value) : value;
  });
}

test("the charts have the objects of the plain manifests, except the Namespace", async () => {
  const rendered = [...(await render(helm, {}, CRDS)), ...(await render(helm, {}, NO_HOOKS))];
  assert.deepEqual(comparable(rendered), comparable(PLAIN.filter(({ kind }) => kind !== "Namespace")));
});

test("the kustomization has the objects of the plain manifests, and protects CRDs and Namespace from pruning", async () => {
  const built = parseManifests(await kubectl.ok("kustomize deploy"));
  assert.deepEqual(comparable(built), comparable(PLAIN));
  for (const { kind, metadata } of built) {
    const isKept = metadata.annotations?.["kustomize.toolkit.fluxcd.io/prune"] === "disabled";
    assert.equal(isKept, kind === "CustomResourceDefinition" || kind === "Namespace");
  }
});

test("the overlay of the manual, with all components, has the same optional objects as the chart", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-overlay-`);
  symlinkSync(resolve("."), `${folder.path}/causeway`);
  const page = readManual("topics/install-options", "kustomize");
  const files = new Map<string, object>();
  for (const [, name = "", text = ""] of page.matchAll(/```yaml\n# east\/(\S+)\n(.*?)```/gs))
    files.set(name, { ...files.get(name), ...parse(text.replaceAll("../", "")) });
  for (const [name, content] of files) writeFileSync(`${folder.path}/${name}`, JSON.stringify(content));
  const built = parseManifests(await kubectl.ok("kustomize", [folder.path]));
  const values = {
    clusterId: "east",
    service: { internal: true },
    admissionPolicy: { enabled: true },
    certificate: { mode: "certManager" },
    config: { clusterProperties: "keep" },
    nodeAgent: { enabled: true },
    witnesses: { enabled: true },
    networkPolicy: { allPods: true },
    image: { repository: "registry.example/causeway" },
    podMonitor: { enabled: true },
    prometheusRule: { enabled: true },
    dashboards: { enabled: true },
  };
  const rendered = await render(helm, values, NO_HOOKS);
  // The overlay and the chart pass the cluster id and the setting to the daemon in different ways. network-policies.helm.ts compares
  // the daemon's NetworkPolicy.
  const isShared = (object: Manifest): boolean =>
    !/^(CustomResourceDefinition|Namespace|ClusterProperty)\/|^(Deployment|ConfigMap|NetworkPolicy)\/causeway(-cluster-id)?$/.test(
      idOf(object),
    );
  assert.deepEqual(comparable(rendered.filter(isShared)), comparable(built.filter(isShared)));
  const container = fieldOf(objectOf(built, "Deployment/causeway"), "spec.template.spec.containers.0");
  assert.match(String(fieldOf(container, "image")), /^registry\.example\/causeway:/);
  assert.equal(fieldOf(container, "args.2"), "--cluster-properties=keep");
  assert.equal(fieldOf(container, "args.3"), "--node-agent-namespace=causeway-node-agent");
});

test("the node agent keeps its namespace and its user, and gets the pull secrets but not the daemon's nodes", async () => {
  const imagePullSecrets = [{ name: "registry" }];
  const values = {
    nodeAgent: { enabled: true, createNamespace: false, nodeSelector: { clients: "yes" } },
    imagePullSecrets,
    nodeSelector: { pool: "system" },
    securityContext: { runAsUser: 1_000 },
    serviceAccount: { name: "mine" },
  };
  const objects = await render(helm3, values, { namespace: "other" });
  const agent = objectOf(objects, "DaemonSet/causeway-node-agent");
  assert.partialDeepStrictEqual(agent, {
    metadata: { namespace: "causeway-node-agent" },
    spec: { template: { spec: { imagePullSecrets, nodeSelector: { clients: "yes" } } } },
  });
  assert.doesNotMatch(JSON.stringify(agent), /"pool"|1000/);
  assert.deepEqual(objectOf(objects, "RoleBinding/causeway-list-writer").subjects, [
    { kind: "ServiceAccount", name: "mine", namespace: "other" },
  ]);
  assert.match(JSON.stringify(objectOf(objects, "ConfigMap/causeway")), /namespace: causeway-node-agent/);
  assert.ok(objects.every(({ kind }) => kind !== "Namespace"));
  await assert.rejects(render(helm, { config: { nodeAgent: { namespace: "a" } } }), /set nodeAgent\.enabled/);
});

test("witnesses get their own image and the pull secrets, but not the daemon's nodes, and need Kubernetes 1.30", async () => {
  const imagePullSecrets = [{ name: "registry" }];
  const witnesses = { enabled: true, image: "mirror.example/pause:3", resources: { limits: { cpu: "1" } } };
  const values = {
    witnesses,
    imagePullSecrets,
    nodeSelector: { pool: "system" },
    tolerations: [{ key: "pool" }],
  };
  for (const program of [helm3, helm]) {
    const daemonSet = objectOf(
      await render(program, values, { namespace: "other" }),
      "DaemonSet/causeway-witness",
    );
    assert.equal(daemonSet.metadata.namespace, "other");
    assert.partialDeepStrictEqual(fieldOf(daemonSet, "spec.template.spec"), {
      imagePullSecrets,
      containers: [{ image: witnesses.image, resources: { limits: { cpu: "1", memory: "32Mi" } } }],
    });
    assert.doesNotMatch(JSON.stringify(daemonSet), /"pool"/);
  }
  await render(helm, values, { flags: ["--kube-version=v1.30.0-eks-1"] });
  await assert.rejects(render(helm, values, { flags: ["--kube-version=v1.29.9"] }), /needs Kubernetes 1\.30/);
});

test("the packaged charts pass the linter, and render with Helm 3 as the source charts do with Helm 4", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-charts-`);
  const { version } = JSON.parse(readFileSync("package.json", "utf8")) as { version: string };
  for (const [name, values] of Object.entries({ causeway: ALL_VALUES, "causeway-crds": {} })) {
    const chart = `deploy/charts/${name}`;
    const archive = `${folder.path}/${name}-${version}.tgz`;
    await helm.ok(`package ${chart} --destination`, [folder.path]);
    await helm.ok("lint --strict", [archive]);
    assert.deepEqual(await render(helm3, values, { chart: archive }), await render(helm, values, { chart }));
  }
});

test("causeway-crds omits a disabled group, and keeps every CRD", async () => {
  const crds = await render(helm, { multiCluster: { enabled: false } }, CRDS);
  assert.deepEqual(
    crds.map((crd) => fieldOf(crd, "spec.group")),
    ["about.k8s.io", "causeway.dev", "causeway.dev"],
  );
  for (const { metadata } of crds) assert.equal(metadata.annotations?.["helm.sh/resource-policy"], "keep");
});

test("every string in the values appears in an object, and objects use the namespace of the release", async () => {
  const objects = await render(helm, ALL_VALUES, { namespace: "other" });
  const text = JSON.stringify(objects);
  for (const [marker] of JSON.stringify(ALL_VALUES).matchAll(/my-[a-z-]+/g))
    assert.ok(text.includes(marker), marker);
  assert.doesNotMatch(text, /"namespace":"causeway-system"|NAME_OF_HELM_RELEASE|\bCLUSTER_ID|REGISTRY/);
  assert.deepEqual(objectOf(objects, "ClusterRoleBinding/causeway").subjects, [
    { kind: "ServiceAccount", name: "my-account", namespace: "other" },
  ]);
  assert.deepEqual(fieldOf(objectOf(objects, "Service/causeway-gossip"), "spec.ports"), [
    { name: "gossip", port: 443, targetPort: 7300, nodePort: 30730 },
  ]);
  assert.equal(fieldOf(objectOf(objects, "Service/causeway-dns"), "spec.clusterIP"), "10.96.0.53");
  assert.match(text, /"https:\/\/my-wiki\.example\/services\/\w+\.md"/);
  assert.ok(objects.map(idOf).includes("ClusterRole/causeway-istio"));
  const members = objects.filter(({ kind }) => kind === "ClusterSetMember");
  assert.deepEqual(members.map(idOf), ["ClusterSetMember/west"]);
  assert.deepEqual(validateAgainstCrds(members, PLAIN), []);
});

test("config takes precedence, the daemon accepts the result, and a change replaces the pods", async () => {
  const objects = await render(helm, {
    region: "1.10",
    network: "a",
    config: { network: "b", gossip: { advertise: [] } },
  });
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-charts-`);
  const data = objectOf(objects, "ConfigMap/causeway").data as { "daemon.yaml": string };
  writeFileSync(`${folder.path}/daemon.yaml`, data["daemon.yaml"]);
  const command = readConfig(["--config", `${folder.path}/daemon.yaml`], {});
  assert.equal(command.kind, "run");
  const { region, network, gossip } = command.config;
  assert.deepEqual([region, network, gossip.advertise], ["1.10", "b", []]);
  const pods = (all: readonly Manifest[]): unknown =>
    fieldOf(objectOf(all, "Deployment/causeway"), "spec.template");
  assert.notDeepEqual(pods(objects), pods(await render(helm, {})));
});

test("the chart omits the objects that the user provides, and the budget of a single replica", async () => {
  const values = { certificate: { mode: "secret" }, serviceAccount: { create: false }, replicaCount: 1 };
  const ids = (await render(helm, values, NO_HOOKS)).map(idOf);
  assert.doesNotMatch(ids.join(), /certificate|ServiceAccount|PodDisruptionBudget/i);
});

test("the chart refuses wrong values, and names them", async () => {
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ clusterID: "east" }, /'clusterID' not allowed/],
    [{ clusterId: "East 1" }, /\/clusterId.*does not match/],
    [{ config: { clusterId: "east" } }, /set the value clusterId/],
    [{ config: { dns: { listen: ":53" } } }, /config.dns.listen is not allowed/],
    [{ service: { type: "NodePort" } }, /auto needs a load balancer/],
    [{ certificate: { mode: "certManager" } }, /certManager needs clusterId/],
  ];
  for (const [values, message] of cases) await assert.rejects(render(helm, values), message);
});

test("dns.reverseRanges becomes the daemon's setting, beside those of config.dns", async () => {
  const reverseRanges = ["10.20.0.0/17", "fd00:20::/48"];
  const objects = await render(helm, { dns: { reverseRanges }, config: { dns: { workers: 2 } } });
  assert.partialDeepStrictEqual(comparable(objects.filter(({ metadata }) => metadata.name === "causeway")), {
    "ConfigMap/causeway": { data: { "daemon.yaml": { dns: { reverseRanges, workers: 2 } } } },
  });
});

test("the chart's budget allows the drain of the only worker node", async () => {
  const install =
    "install causeway deploy/charts/causeway --dry-run=server --disable-openapi-validation --set image.repository=registry.example/causeway";
  const setTaints = (taints: readonly object[]) =>
    kubectl.ok("patch node east-1 --type=merge -p", [JSON.stringify({ spec: { taints } })]);
  await setTaints([{ key: "node-role.kubernetes.io/control-plane", effect: "NoSchedule" }]);
  for (const each of [helm3, helm]) assert.match(await each.ok(install), /minAvailable: 0\n/);
  const tolerating = (key: string) =>
    helm.ok(install, ["--set-json", `tolerations=[{"key":"${key}","operator":"Exists"}]`]);
  assert.match(await tolerating("spot"), /minAvailable: 0\n/);
  for (const key of ["", "node-role.kubernetes.io/control-plane"])
    assert.match(await tolerating(key), /minAvailable: 1\n/);
  await setTaints([]);
  await kubectl.ok("label node east-1 --overwrite kubernetes.io/os=windows");
  assert.match(await helm.ok(install), /minAvailable: 0\n/);
  await kubectl.ok("label node east-1 --overwrite kubernetes.io/os=linux");
  assert.match(await helm.ok(install), /minAvailable: 1\n/);
});

test("the chart and the component request the same internal load balancer", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-overlay-`);
  symlinkSync(resolve("deploy"), `${folder.path}/deploy`);
  writeFileSync(
    `${folder.path}/kustomization.yaml`,
    "{resources: [deploy], components: [deploy/components/internal]}",
  );
  const serviceOf = (objects: readonly Manifest[]) =>
    comparable([objectOf(objects, "Service/causeway-gossip")]);
  const built = serviceOf(parseManifests(await kubectl.ok("kustomize", [folder.path])));
  // Rancher's questions give a text.
  for (const internal of [true, "true"])
    assert.deepEqual(serviceOf(await render(helm, { service: { internal } })), built);
  assert.notDeepEqual(built, serviceOf(PLAIN));
});
