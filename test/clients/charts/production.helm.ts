import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { parse } from "yaml";
import { readConfig } from "../../../src/config/read-config.ts";
import { useKubectl } from "../cluster.ts";
import { allYamlOf } from "../documents.ts";
import { readManual } from "../install/manual.ts";
import { fieldOf, findHelm, objectOf, render } from "./helm.ts";

const helm = (await useKubectl()).withProgram(await findHelm(4));
const objects = await render(helm, parse(allYamlOf(readManual("guide/production"))[0]!));

test("the values of production.md give the daemon its grants and a default policy", () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-charts-`);
  const data = objectOf(objects, "ConfigMap/causeway").data as { "daemon.yaml": string };
  writeFileSync(`${folder.path}/daemon.yaml`, data["daemon.yaml"]);
  const command = readConfig(["--config", `${folder.path}/daemon.yaml`], {});
  assert.equal(command.kind, "run");
  assert.deepEqual(fieldOf(command.config, "grants.0.namespaces"), ["shop", "team-*"]);
  assert.equal(fieldOf(command.config, "failover.default.tiers.length"), 3);
});

test("the values of production.md give a private address, protection and monitoring", () => {
  for (const [id, path, expected] of [
    ["Service/causeway-gossip", "metadata.annotations", /load-balancer-internal":"true"/],
    ["Service/causeway-gossip", "spec.loadBalancerSourceRanges", /172\.16\.0\.0/],
    ["Service/causeway-dns", "spec.clusterIP", /10\.96\.0\.53/],
    ["Deployment/causeway", "spec.template.spec.priorityClassName", /system-cluster-critical/],
    ["Namespace/causeway-node-agent", "metadata.labels", /enforce":"privileged"/],
    ["ConfigMap/causeway", "data", /namespace: causeway-node-agent/],
    ["DaemonSet/causeway-node-agent", "spec.template.spec.priorityClassName", /system-node-critical/],
    ["DaemonSet/causeway-witness", "spec.template.spec.priorityClassName", /system-node-critical/],
    ["ValidatingAdmissionPolicyBinding/causeway", "spec.validationActions", /Deny/],
    ["NetworkPolicy/causeway", "spec.ingress", /8300.*monitoring/],
    ["PodMonitor/causeway", "metadata.labels.release", /monitoring/],
    ["PrometheusRule/causeway", "metadata.labels.release", /monitoring/],
  ] as const)
    assert.match(JSON.stringify(fieldOf(objectOf(objects, id), path)), expected, id);
});
