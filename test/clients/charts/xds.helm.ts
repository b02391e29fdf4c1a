import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { readConfig } from "../../../src/config/read-config.ts";
import { useKubectl } from "../cluster.ts";
import { fieldOf, findHelm, objectOf, render } from "./helm.ts";

const helm = (await useKubectl()).withProgram(await findHelm(4));

test("xds.enabled gives a listener, the Service that xds-bootstrap names, and a rule in the NetworkPolicy", async () => {
  const xdsFrom = [{ namespaceSelector: { matchLabels: { team: "shop" } } }];
  const objects = await render(helm, {
    xds: { enabled: true, allow: ["10.20.0.0/16"] },
    networkPolicy: { enabled: true, xdsFrom },
  });
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-charts-`);
  const data = objectOf(objects, "ConfigMap/causeway").data as { "daemon.yaml": string };
  writeFileSync(`${folder.path}/daemon.yaml`, data["daemon.yaml"]);
  const command = readConfig(["--config", `${folder.path}/daemon.yaml`], {});
  assert.equal(command.kind, "run");
  const { listen, allow } = command.config.xds;
  assert.deepEqual(allow, ["10.20.0.0/16"]);
  const port = listen?.port;

  const service = objectOf(objects, "Service/causeway-xds");
  assert.equal(fieldOf(service, "spec.ports.0.port"), port);
  const bootstrap = execFileSync(process.execPath, ["src/cli/main.ts", "xds-bootstrap"], {
    encoding: "utf8",
  });
  assert.equal(
    fieldOf(JSON.parse(bootstrap), "xds_servers.0.server_uri"),
    `causeway-xds.${String(fieldOf(service, "metadata.namespace"))}.svc:${port}`,
  );

  const rules = fieldOf(objectOf(objects, "NetworkPolicy/causeway"), "spec.ingress") as readonly object[];
  assert.deepEqual(
    rules.find((rule) => fieldOf(rule, "ports.0.port") === port),
    { ports: [{ protocol: "TCP", port }], from: xdsFrom },
  );
});

test("the chart refuses another port for xDS", async () => {
  await assert.rejects(render(helm, { config: { xds: { listen: ":1" } } }), /set xds.enabled/);
});
