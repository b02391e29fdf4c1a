import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { RELEASES_WITH_ISOLATIONS, releasedStateAfter, sampleOf } from "../../released/released.ts";
import { eventually } from "../../support/eventually.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { ready } from "../demo-clusters.ts";
import { SLICES } from "../kinds.ts";
import { endpointsIn, expectInUse } from "./observe.ts";

const FIRST_PORT_BASE = 20_300;

for (const release of sampleOf(RELEASES_WITH_ISOLATIONS))
  test(`the isolation, the hold under Freeze and the mixed regions of ${release} continue`, async () => {
    using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-isolation-`);
    mkdirSync(`${folder.path}/east`);
    writeFileSync(`${folder.path}/east/state.json`, releasedStateAfter(release, "east-isolated", 60_000));
    // The peers run no daemons, so east knows only what it has stored.
    const idle = `${folder.path}/idle.js`;
    writeFileSync(idle, "setTimeout(() => {}, 300_000);");
    await using demo = await startDemoOnFreePorts(FIRST_PORT_BASE, {
      folder: folder.path,
      keepState: true,
      programOf: (id) => (id === "east" ? undefined : idle),
      settings: { gossip: { unknownSeconds: 120 } },
    });
    const east = demo.clusters.find(({ id }) => id === "east")!;
    await ready(east);

    // New local pods show that the slices are written by this version, and are not only the recorded ones.
    for (const [name, network] of Object.entries({ frozen: "10.10.71", held: "10.10.72" })) {
      const endpoints = [1, 2].map((host) => ({
        addresses: [`${network}.${host}`],
        conditions: { ready: true },
      }));
      east.api.storage.patch(SLICES, { namespace: "shop", name }, { endpoints });
      await eventually(`the import ${name} has the new pod`, () =>
        endpointsIn(east, `multicluster.kubernetes.io/service-name=${name}`).includes(`${network}.2`),
      );
    }
    await expectInUse(east, "frozen", "0 + 1");
    await expectInUse(east, "held", "2 + 0");
    const forecast = await fetch(`http://${DEMO_HOST}:${east.ports.http}/whatif?without=region:ap`);
    assert.match(await forecast.text(), /No whole cluster is in region ap: .*west/);
  });
