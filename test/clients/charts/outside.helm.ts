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
const [example = ""] = allYamlOf(readManual("topics/outside", "A DNS zone with failover"));
const { outside } = parse(example) as { outside: object };

test("the values of the page on outside clients give a valid listener, its Service, and a NetworkPolicy for its resolvers", async () => {
  const objects = await render(helm, { outside, networkPolicy: { enabled: true } });
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-charts-`);
  const data = objectOf(objects, "ConfigMap/causeway").data as { "daemon.yaml": string };
  writeFileSync(`${folder.path}/daemon.yaml`, data["daemon.yaml"]);
  const command = readConfig(["--config", `${folder.path}/daemon.yaml`], {});
  assert.equal(command.kind, "run");
  const { listen, zone } = command.config.outside;
  assert.equal(zone, "global.example.com");
  const { port } = listen[0]!;
  const service = objectOf(objects, "Service/causeway-outside");
  assert.equal(fieldOf(service, "spec.externalTrafficPolicy"), "Local");
  assert.deepEqual(fieldOf(service, "spec.ports"), [
    { name: "dns", protocol: "UDP", port: 53, targetPort: port },
    { name: "dns-tcp", protocol: "TCP", port: 53, targetPort: port },
  ]);
  const rules = fieldOf(objectOf(objects, "NetworkPolicy/causeway"), "spec.ingress") as readonly object[];
  assert.deepEqual(
    rules.find((rule) => fieldOf(rule, "ports.0.port") === port),
    {
      ports: ["UDP", "TCP"].map((protocol) => ({ protocol, port })),
      from: [{ ipBlock: { cidr: "10.0.0.0/8" } }],
    },
  );
});

test("the chart refuses a zone for outside clients without allowed resolvers, or with another port", async () => {
  await assert.rejects(
    render(helm, { outside: { ...outside, allow: [] } }),
    /outside.enabled needs outside.allow/,
  );
  await assert.rejects(render(helm, { config: { outside: { listen: ":53" } } }), /set outside.enabled/);
});

test("the load balancer for outside clients can be internal, and without TCP", async () => {
  const objects = await render(helm, { outside: { ...outside, service: { tcp: false, internal: true } } });
  const service = objectOf(objects, "Service/causeway-outside");
  assert.deepEqual(fieldOf(service, "spec.ports"), [
    { name: "dns", protocol: "UDP", port: 53, targetPort: 1054 },
  ]);
  assert.equal(service.metadata.annotations?.["networking.gke.io/load-balancer-type"], "Internal");
});
