import assert from "node:assert/strict";
import { createSocket, type Socket } from "node:dgram";
import { cpSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import dnsPacket from "dns-packet";
import manifest from "../../../package.json" with { type: "json" };
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { ready } from "../../daemon/demo-clusters.ts";
import { useMonitoredShop } from "./monitored-shop.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** The `main.ts` for the next start of a cluster's daemon, if it is not the one of this version. */
const programs = new Map<string, string>();
const { shop, expectAlerts, everywhere } = await useMonitoredShop({ programOf: (id) => programs.get(id) });
const { north } = shop;

/** Copies this version into a folder, with the next minor version number. @returns the path of its `main.ts` */
function copyAsNextVersion(folder: string): string {
  const version = manifest.version.replace(/\.(\d+)\..*/, (_, minor) => `.${Number(minor) + 1}.0`);
  writeFileSync(`${folder}/package.json`, JSON.stringify({ ...manifest, version }));
  cpSync(`${ROOT}/src`, `${folder}/src`, { recursive: true });
  symlinkSync(`${ROOT}/node_modules`, `${folder}/node_modules`);
  return `${folder}/src/main.ts`;
}

/**
 * Lets a daemon run for about a fifth of the time, as a CPU limit does, until the result is disposed of.
 * A CPU limit stops a process while it is busy, but on a fast machine a timer almost always stops it between two queries. So once per
 * cycle, this function stops the daemon right after its first reply to `client`, while it is still answering the other queries.
 */
function throttle({ daemon }: RunningCluster, client: Socket): Disposable {
  const stop = () => daemon.kill("SIGSTOP");
  let tick = 0;
  const timer = setInterval(() => {
    tick = (tick + 1) % 10;
    client.off("message", stop);
    if (tick === 6) client.once("message", stop);
    daemon.kill(tick < 2 || tick === 6 ? "SIGCONT" : "SIGSTOP");
  }, 10);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      client.off("message", stop);
      daemon.kill("SIGCONT");
    },
  };
}

test("an upgrade of only one cluster fires CausewayVersionSkew in all clusters", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-next-`);
  programs.set(north.id, copyAsNextVersion(folder.path));
  await north.daemon.replace();
  for (const { annotations } of await expectAlerts(...everywhere("CausewayVersionSkew")))
    assert.match(annotations.summary, / 2 minor versions/);
  programs.clear();
  await north.daemon.replace();
  await ready(north);
});

test("a daemon whose first list fails fires CausewayDnsFails, and the alerts of a daemon that has not started", async () => {
  using _fault = north.api.faults.add(
    { resource: "serviceimports.multicluster.x-k8s.io", verbs: ["list", "watch"] },
    { kind: "answer", code: 500 },
  );
  await north.daemon.replace();
  await expectAlerts(
    "north CausewayDnsFails",
    "north CausewayProblem DnsNotSynced",
    "north CausewayWarning KindUnknown",
    "north CausewayNoSequencer",
    "east CausewayPeerSilent north",
    "west CausewayPeerSilent north",
  );
});

test("a throttled daemon under load fires CausewayDnsSlow", async () => {
  const query = dnsPacket.encode({ questions: [{ type: "A", name: "cart.shop.svc.clusterset.local" }] });
  await using socket = createSocket("udp4");
  using _load = setInterval(() => {
    for (let count = 0; count < 20; count += 1) socket.send(query, north.ports.dns, "127.0.0.1");
  }, 5);
  await expectAlerts();
  using _limit = throttle(north, socket);
  await expectAlerts("north CausewayDnsSlow");
});
