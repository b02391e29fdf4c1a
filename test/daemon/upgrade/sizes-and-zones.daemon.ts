import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { parseHostPort } from "../../../src/model/network/host-port.ts";
import {
  RECORDED_OUTSIDE,
  RELEASES_WITH_ZONES,
  releasedStateAfter,
  sampleOf,
} from "../../released/released.ts";
import { eventually } from "../../support/eventually.ts";
import { dig, openDemoClusters, status } from "../demo-clusters.ts";
import { allConnected } from "./observe.ts";

const SETTINGS = { gossip: { unknownSeconds: 120 }, outside: RECORDED_OUTSIDE };

/** The numbers of addresses in east and in west that an outside client gets for `search`. */
async function askFromOutside(cluster: RunningCluster): Promise<readonly number[]> {
  const { port } = parseHostPort((await status(cluster)).outside!.listening[0]!)!;
  const outside = { ...cluster, ports: { ...cluster.ports, dns: port } };
  const addresses = (await dig(outside, `search.shop.${RECORDED_OUTSIDE.zone}`, "A", "tcp")).split(" ");
  return ["10.10.", "10.20."].map((prefix) => addresses.filter((each) => each.startsWith(prefix)).length);
}

for (const release of sampleOf(RELEASES_WITH_ZONES))
  for (const { outcome, agoMs, addresses, zone } of [
    { outcome: "still count after a minute", agoMs: 60_000, addresses: [1, 5], zone: "" },
    { outcome: "have ended after two days", agoMs: 48 * 3_600_000, addresses: [1, 0], zone: "us-a" },
  ])
    test(`the size for outside clients and the zone without nodes of ${release} ${outcome}`, async () => {
      const stateOf = (id: string) => releasedStateAfter(release, id, agoMs);
      await using clusters = await openDemoClusters([], SETTINGS, { stateOf });
      await allConnected(clusters);
      const east = clusters.of("east");
      await eventually(async () => {
        assert.deepEqual(await askFromOutside(east), addresses);
        const north = (await status(east)).peers.find(({ cluster }) => cluster === "north");
        assert.partialDeepStrictEqual(north, { region: "us", zone });
      });
    });
