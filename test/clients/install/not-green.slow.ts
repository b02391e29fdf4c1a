/** States of an installation that `status` and `check` must report, each with its repair. */

import assert from "node:assert/strict";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { before, test } from "node:test";
import { seedExample } from "../../../src/demo/seed.ts";
import { fields } from "../../../src/text/json.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { CORE, DEPLOYMENT, useEmptyClusters } from "./empty-clusters.ts";
import { ok } from "./expect-task.ts";

const { east, west, folder } = await useEmptyClusters();
const INSTALL = "install --image=registry.example/causeway:1 --no-wait";
const CHECK = "check --only=cluster,daemon,peers,services";

before(async () => {
  await ok(INSTALL);
  await awaitCommand("status", 0);
});

test("a cluster without other members says so, and its exit status is 0", async () => {
  const outputs = [
    await expectCommand("status", 0, /no other members/),
    await expectCommand(
      "check --only=peers",
      0,
      /- Peers: no other members\n +next: .* join --contexts east,OTHER/,
    ),
  ];
  assert.doesNotMatch(outputs.join(), /0 of 0/);
});

test("a missing gossip Service is a warning until install creates it again", async () => {
  await east.api.delete(`${CORE}/services/causeway-gossip`);
  await awaitCommand("status", 1, /! GossipServiceMissing/);
  await expectCommand(CHECK, 1, /! GossipServiceMissing.*\n +Next, .*\n.*\n +repair: .* install /);
  await ok(INSTALL);
  await awaitCommand("status", 0);
});

test("identity warns if the cluster has no address", async () => {
  west.hasLoadBalancer = false;
  await ok(`${INSTALL} --context=west`);
  await expectCommand(
    "identity --context=west --timeout=2m",
    0,
    /^! The identity has no address.* check --context west$/m,
  );
});

test("a configuration that waits for a restart is a warning, and the repair survives Flux", async () => {
  const file = `${folder}/pods/east/daemon.yaml`;
  const settings = readFileSync(file, "utf8");
  appendFileSync(file, "zone: changed\n");
  await awaitCommand("status", 1, /! ConfigChanged .*\(zone\)/);
  await expectCommand(
    CHECK,
    1,
    /ConfigChanged.*\n +Next, .*\n.*\n +repair: .* rollout restart deployment\/causeway\n/,
  );
  const setFluxLabel = (name: string | null) =>
    east.api.patch(DEPLOYMENT, { metadata: { labels: { "kustomize.toolkit.fluxcd.io/name": name } } });
  await setFluxLabel("causeway");
  await expectCommand(CHECK, 1, /rollout restart .* --field-manager=flux-client-side-apply\n/);
  await setFluxLabel(null);
  appendFileSync(file, "zoone: a\n");
  await awaitCommand("status", 1, /! ConfigChanged .* is invalid/);
  writeFileSync(file, settings);
  await awaitCommand("status", 0);
});

test("a lost key of the CA is a warning until the rotation is finished", async () => {
  await east.api.delete(`${CORE}/secrets/causeway-ca`);
  await awaitCommand("status", 1, /! CaKeyLost/);
  await expectCommand(
    CHECK,
    1,
    /CaKeyLost.*\n +Next, .*\n.*certificates\/lost-ca.md\n +repair: .* rotate-ca --context east/,
  );
  await ok("rotate-ca");
  await expectCommand("rotate-ca --finish --timeout=1s", 1, /has not published/);
  await awaitCommand("status", 0);
});

test("an import whose address another controller removes after each write is a warning", async () => {
  const { storage } = east.server;
  for (const name of ["namespace", "orders", "orders-export"]) seedExample(storage, name);
  const path = "/apis/multicluster.x-k8s.io/v1beta1/namespaces/shop/serviceimports/orders";
  await eventually("the daemon stops restoring the address", async () => {
    await east.api.patch(path, { spec: { ips: null } });
    return storage.list("events").some((event) => fields(event).reason === "Contested");
  });
  await awaitCommand("status -n shop", 1, /! Contested ServiceImport shop\/orders/);
  await expectCommand(
    CHECK,
    1,
    /Contested.*\n +Next, .*\n.*\n +next: .* get serviceimports.multicluster.x-k8s.io orders -o yaml --show-managed-fields/,
  );
});
