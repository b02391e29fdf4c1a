import assert from "node:assert/strict";
import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { parse } from "yaml";
import { readInstallation } from "../../released/recorded.ts";
import { RELEASES_WITH_INSTALLATION } from "../../released/released.ts";
import type { Manifest } from "../../support/manifests.ts";
import { useKubectl } from "../cluster.ts";
import { fieldOf, findHelm, idOf, objectOf, render } from "./helm.ts";

const kubectl = await useKubectl();
const helms = { 3: kubectl.withProgram(await findHelm(3)), 4: kubectl.withProgram(await findHelm(4)) };
const helm = helms[4];

const CRDS = { chart: "deploy/charts/causeway-crds" };
const PODS = [
  "Deployment/causeway",
  "Deployment/causeway-certificate",
  "Job/causeway-uninstall",
  "Pod/causeway-test",
];
const AGENT = "DaemonSet/causeway-node-agent";
/** For these values, null removes the default, as in other charts. */
const REMOVABLE =
  /^(resources|podLabels|gossip\.advertise|dashboards\.labels|(auxiliaryPods|nodeAgent)\.resources)$/;

function podOf(objects: readonly Manifest[], id: string): unknown {
  const object = objectOf(objects, id);
  return fieldOf(object, "spec.template") ?? object;
}

/** Returns values in which all keys at one depth are empty. */
function emptyAt(defaults: object, depth: number, prefix = ""): object {
  const entries = Object.entries(defaults).flatMap(([key, value]: [string, unknown]): [string, unknown][] => {
    if (REMOVABLE.test(prefix + key)) return [];
    if (depth === 0) return [[key, null]];
    const isMap = typeof value === "object" && value !== null && !Array.isArray(value);
    return isMap ? [[key, emptyAt(value, depth - 1, `${prefix}${key}.`)]] : [];
  });
  return Object.fromEntries(entries) as object;
}

for (const [major, program] of Object.entries(helms)) {
  test(`an empty key means the default, with Helm ${major}`, async () => {
    for (const chart of ["deploy/charts/causeway", CRDS.chart]) {
      const defaults = parse(readFileSync(`${chart}/values.yaml`, "utf8")) as object;
      const expected = await render(program, {}, { chart });
      for (const depth of chart === CRDS.chart ? [0, 1] : [0, 1, 2])
        assert.deepEqual(
          await render(program, emptyAt(defaults, depth), { chart }),
          expected,
          `${chart}, ${depth}`,
        );
    }
    const config = { dns: null, gossip: null, istio: null, lameduckSeconds: null, trustDomain: null };
    assert.deepEqual(await render(program, { config, members: { west: null } }), await render(program, {}));
  });

  test(`the charts render as subcharts with a condition, with Helm ${major}`, async () => {
    using parent = mkdtempDisposableSync(`${tmpdir()}/causeway-parent-`);
    cpSync("deploy/charts", `${parent.path}/charts`, { recursive: true, dereference: true });
    const dependencies = ["causeway", "causeway-crds"].map((name) => ({
      name,
      version: "*",
      condition: `${name}.enabled`,
    }));
    writeFileSync(
      `${parent.path}/Chart.yaml`,
      JSON.stringify({ apiVersion: "v2", name: "platform", version: "1.0.0", dependencies }),
    );
    const values = {
      global: { team: "a" },
      causeway: { enabled: true, config: null, members: null, service: { annotations: null } },
      "causeway-crds": { enabled: true },
    };
    const ids = (await render(program, values, { chart: parent.path })).map(idOf);
    assert(
      ids.includes("Deployment/causeway") &&
        ids.includes("CustomResourceDefinition/clustersetmembers.causeway.dev"),
    );
  });
}

test("null still removes the default resources, pod labels and advertised address", async () => {
  const objects = await render(helm, {
    resources: { limits: null },
    podLabels: null,
    gossip: { advertise: null },
  });
  const pod = podOf(objects, "Deployment/causeway");
  assert.deepEqual(Object.keys(fieldOf(pod, "spec.containers.0.resources") as object), ["requests"]);
  assert.deepEqual(fieldOf(pod, "metadata.labels"), { "app.kubernetes.io/name": "causeway" });
  assert.doesNotMatch(JSON.stringify(objectOf(objects, "ConfigMap/causeway")), /advertise/);
});

test("the node agent has its default resources with the reused values of 0.7.0, unless null removes them", async () => {
  // With --reuse-values, Helm replaces the values of the new chart by those of the release.
  using chart = mkdtempDisposableSync(`${tmpdir()}/causeway-reused-`);
  cpSync("deploy/charts/causeway", chart.path, { recursive: true, dereference: true });
  writeFileSync(`${chart.path}/values.yaml`, JSON.stringify(readInstallation("76f3d8ab").defaultValues));
  const agentWith = async (values: object, options = {}) =>
    podOf(await render(helm, { nodeAgent: { enabled: true, ...values } }, options), AGENT);
  const values = { createNamespace: false, priorityClassName: "high", nodeSelector: { clients: "yes" } };
  assert.deepEqual(
    fieldOf(await agentWith(values, { chart: chart.path }), "spec"),
    fieldOf(await agentWith(values), "spec"),
  );
  assert.deepEqual(fieldOf(await agentWith({ resources: null }), "spec.containers.0.resources"), {});
});

test("the node agent stays off Fargate and virtual nodes, unless its affinity has other terms", async () => {
  const termsWith = async (affinity: object) => {
    const objects = await render(helm, { nodeAgent: { enabled: true, affinity } });
    return JSON.stringify(fieldOf(podOf(objects, AGENT), "spec.affinity.nodeAffinity"));
  };
  assert.match(await termsWith({}), /"NotIn","values":\["fargate"\].*"NotIn","values":\["virtual-kubelet"\]/);
  const nodeSelectorTerms = [{ matchExpressions: [{ key: "clients", operator: "Exists" }] }];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  assert.equal(await termsWith({ nodeAffinity }), JSON.stringify(nodeAffinity));
});

test("labels and annotations are merged without duplicate keys, and never change a selector", async () => {
  const labels = {
    "app.kubernetes.io/instance": "mine",
    "app.kubernetes.io/version": "7",
    "app.kubernetes.io/name": "other",
  };
  const objects = await render(helm, {
    commonLabels: { team: "a", release: "b", "app.kubernetes.io/name": "other" },
    podLabels: labels,
    podAnnotations: { "checksum/config": "mine" },
    service: { labels },
    dashboards: { enabled: true, labels },
    podMonitor: { enabled: true },
    members: { west: {} },
  });
  const crds = await render(helm, { commonLabels: { team: "a", release: "b" } }, CRDS);
  for (const object of [...objects, ...crds])
    assert.partialDeepStrictEqual(object.metadata.labels, { team: "a", release: "b" }, idOf(object));
  for (const id of PODS) {
    const expected = { ...labels, team: "a", "app.kubernetes.io/name": id.split("/")[1] };
    assert.partialDeepStrictEqual(fieldOf(podOf(objects, id), "metadata.labels"), expected, id);
  }
});

test("the values that cluster policies require reach every pod", async () => {
  const settings = (name: string) => ({
    podAnnotations: { "linkerd.io/inject": name },
    priorityClassName: name,
    affinity: { nodeAffinity: { name } },
    resources: { limits: { cpu: name } },
  });
  const objects = await render(helm, {
    ...settings("daemon"),
    auxiliaryPods: settings("auxiliary"),
    nodeSelector: { pool: "system" },
    podSecurityContext: { runAsUser: 1_000, fsGroup: 2_000 },
    securityContext: { runAsGroup: 3_000 },
  });
  for (const id of PODS) {
    const { podAnnotations, resources, ...scheduling } = settings(id === PODS[0] ? "daemon" : "auxiliary");
    const expected = {
      metadata: { annotations: podAnnotations },
      spec: {
        ...scheduling,
        nodeSelector: { "kubernetes.io/os": "linux", pool: "system" },
        securityContext: { runAsNonRoot: true, runAsUser: 1_000, fsGroup: 2_000 },
        containers: [{ resources, securityContext: { readOnlyRootFilesystem: true, runAsGroup: 3_000 } }],
      },
    };
    assert.partialDeepStrictEqual(podOf(objects, id), expected, id);
  }
});

test("the gossip Service takes its IP families, traffic policy and address from the values", async () => {
  const service = {
    ipFamilyPolicy: "PreferDualStack",
    ipFamilies: ["IPv6", "IPv4"],
    externalTrafficPolicy: "Cluster",
    loadBalancerIP: "198.51.100.4",
  };
  assert.partialDeepStrictEqual(
    objectOf(await render(helm, { service }), "Service/causeway-gossip").spec,
    service,
  );
});

test("the chart refuses a tag in image.repository, and wrong settings in config", async () => {
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ image: { repository: "registry.example:5000/causeway:0.2.0" } }, /set image.tag/],
    [{ config: { gossip: { heartbeatMS: 500 } } }, /config\/gossip.*'heartbeatMS' not allowed/],
    [{ config: { log: { levle: "debug" } } }, /config\/log.*'levle' not allowed/],
    [{ config: { log: { level: "verbose" } } }, /config\/log\/level.*debug/],
    [{ config: { gossip: { heartbeatMs: 1 } } }, /config\/gossip\/heartbeatMs.*20/],
    [{ config: { gossip: { heartbeatMs: "fast" } } }, /config\/gossip\/heartbeatMs/],
    [{ config: { failover: { expireAfterSeconds: "15m" } } }, /config\/failover\/expireAfterSeconds/],
    [{ config: { "failover.expireAfterSeconds": 1.5 } }, /config\/failover\.expireAfterSeconds/],
    [{ config: { gossip: { peers: ["a:1", "west.example"] } } }, /config\/gossip\/peers\/1/],
    [{ config: { gossip: { advertise: "a:1, west.example" } } }, /config\/gossip\/advertise/],
    [{ config: { dns: { allow: ["office"] } } }, /config\/dns\/allow/],
    [{ config: { grants: [{ clusters: ["west"], namespace: ["shop"] }] } }, /'namespace' not allowed/],
  ];
  for (const [values, message] of cases) await assert.rejects(render(helm, values), message);
});

test("config accepts all spellings that the daemon accepts", async () => {
  const config = {
    "log.level": "debug",
    log: { format: "" },
    gossip: { heartbeatMs: "500", peers: "a:1,b:2", hubs: ["west"] },
    tracing: { sample: 0.5 },
    // Helm reads `off` and `on` without quotes as booleans.
    dns: { forwardingCheck: { mode: false } },
    checks: { path: false, nodes: true },
    "dns.allow": "10.0.0.0/8 10.1.2.3, fd00::/8",
    failover: { default: {} },
    grants: [{ clusters: ["*"], maxServices: 5 }],
  };
  const objects = await render(helm, { config, image: { repository: "registry.example:5000/causeway" } });
  const data = objectOf(objects, "ConfigMap/causeway").data as { "daemon.yaml": string };
  assert.partialDeepStrictEqual(parse(data["daemon.yaml"]), config);
});

for (const release of RELEASES_WITH_INSTALLATION)
  test(`the chart accepts the default values of ${release}, and all of its optional ones`, async () => {
    const { defaultValues, allValues } = readInstallation(release);
    for (const [name, values] of Object.entries({ defaultValues, allValues })) {
      const ids = (await render(helm, values)).map(idOf);
      assert(ids.includes("Deployment/causeway") && ids.includes("Job/causeway-uninstall"), name);
    }
  });
