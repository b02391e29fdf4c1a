import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { before, test } from "node:test";
import { writeBundle } from "../../../deploy/release/bundle.ts";
import { IMAGE_CONFIG, IMAGE_LABELS } from "../../../deploy/release/image.ts";
import { PROJECT, runTool } from "../../../deploy/release/project.ts";
import { parseHostPort } from "../../../src/model/network/host-port.ts";
import { dig, exportService, openDemoClusters, status } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { AdsClient } from "../../xds/ads-client.ts";
import { emptyFolder, expectStatusPage } from "./installed.ts";

const folder = emptyFolder();
const program = `${folder}/src/cli/image-main.js`;

before(() => writeBundle(folder, "image"));

test("the bundled daemon answers names, serves the status page, xDS and the outside zone, and sends traces", async () => {
  const paths = new Set<string | undefined>();
  await using collector = createServer((request, response) => {
    paths.add(request.url);
    request.resume().on("end", () => response.end());
  }).listen(0, "127.0.0.1");
  await once(collector, "listening");
  const tracing = { endpoint: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`, sample: 1 };
  const outside = {
    listen: "127.0.0.1:0",
    zone: "global.example.com",
    nameServers: ["ns.example.com"],
    namespaces: ["shop"],
    allow: ["127.0.0.0/8"],
  };
  await using clusters = await openDemoClusters(
    [],
    { tracing, outside, xdsPortOf: () => 0 },
    { programOf: () => program },
  );
  exportService(clusters.of("east"), "orders");
  const north = clusters.of("north");
  await eventually("north has an address", async () =>
    /^\d/.test(await dig(north, "orders.shop.svc.clusterset.local")),
  );
  await expectStatusPage(north.ports.http);
  const target = "orders.shop.svc.clusterset.local:80";
  using client = new AdsClient(parseHostPort((await status(north)).xds!.listening)!.port).watch([target]);
  await eventually("xDS has endpoints", () => (client.chosen.get(target)?.length ?? 0) > 0);
  await eventually("the outside zone answers", async () =>
    /UDP: answered/.test((await status(north)).outside!.selfCheck.message),
  );
  await eventually("a trace arrives", () => paths.has("/v1/traces"));
});

test("the bundle loads each command that runs in a pod", async () => {
  for (const command of ["daemon", "certificate", "uninstall", "check", "joiner"])
    assert.match(
      await runTool(process.execPath, [program, command, "--help"], folder),
      new RegExp(`Usage: causeway ${command}`),
    );
});

test("the Dockerfile configures the image as the release does", () => {
  const dockerfile = readFileSync(`${PROJECT}deploy/Dockerfile`, "utf8");
  const value = (instruction: string) => new RegExp(`^${instruction} (.*)`, "m").exec(dockerfile)?.[1] ?? "";
  assert.deepEqual(
    {
      User: value("USER"),
      Env: value("ENV").split(" "),
      Entrypoint: JSON.parse(value("ENTRYPOINT")) as unknown,
      Cmd: JSON.parse(value("CMD")) as unknown,
    },
    IMAGE_CONFIG,
  );
  assert.deepEqual(
    value("LABEL").split(" "),
    Object.entries(IMAGE_LABELS).map((label) => label.join("=")),
  );
});
