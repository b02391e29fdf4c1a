import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { fields, items } from "../../../src/text/json.ts";
import {
  RELEASES_WITH_ISOLATIONS,
  RELEASES_WITH_PORTLESS_SLICES,
  releasedStateAfter,
  sampleOf,
} from "../../released/released.ts";
import { eventually } from "../../support/eventually.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { ready } from "../demo-clusters.ts";
import { SLICES } from "../kinds.ts";
import { endpointsIn, expectInUse } from "./observe.ts";

const FIRST_PORT_BASE = 20_300;

/** Starts a cluster with its stored objects. Its peers run no daemons, so it knows only what it has stored. */
async function startAlone(id: string, state: string, parts: AsyncDisposableStack): Promise<RunningCluster> {
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-isolation-`)).path;
  mkdirSync(`${folder}/${id}`);
  writeFileSync(`${folder}/${id}/state.json`, state);
  const idle = `${folder}/idle.js`;
  writeFileSync(idle, "setTimeout(() => {}, 300_000);");
  const demo = await startDemoOnFreePorts(FIRST_PORT_BASE, {
    folder,
    keepState: true,
    programOf: (each) => (each === id ? undefined : idle),
    settings: { gossip: { unknownSeconds: 120 } },
  });
  const cluster = parts.use(demo).clusters.find((each) => each.id === id)!;
  await ready(cluster);
  return cluster;
}

for (const release of sampleOf(RELEASES_WITH_PORTLESS_SLICES))
  test(`the slice without ports that ${release} stored for a standby is written again with its pods and their ports`, async () => {
    await using parts = new AsyncDisposableStack();
    const { api } = await startAlone("west", releasedStateAfter(release, "west", 60_000), parts);
    const labelSelector =
      "multicluster.kubernetes.io/service-name=ledger,multicluster.kubernetes.io/source-cluster=east";
    const readStandby = () =>
      api.storage.list(SLICES, { labelSelector }).map((slice) => {
        const { ports, endpoints } = fields(slice);
        const { name, annotations } = slice.metadata;
        return { name, ports, endpoints, owner: annotations?.["causeway.dev/owner"] };
      });
    const stored = readStandby();
    assert.deepEqual(
      stored.map(({ ports, endpoints }) => [items(ports).length, items(endpoints).length]),
      [[0, 2]],
    );
    assert.match(stored[0]!.owner ?? "", /"port":8080/);
    api.storage.delete(SLICES, { namespace: "shop", name: stored[0]!.name });
    await eventually(async () => assert.deepEqual(readStandby(), stored));
  });

for (const release of sampleOf(RELEASES_WITH_ISOLATIONS))
  test(`the isolation, the hold under Freeze and the mixed regions of ${release} continue`, async () => {
    await using parts = new AsyncDisposableStack();
    const east = await startAlone("east", releasedStateAfter(release, "east-isolated", 60_000), parts);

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
