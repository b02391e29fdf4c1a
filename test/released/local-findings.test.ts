import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { JsonObject } from "../../src/text/json.ts";
import { MEMBERS } from "../kubernetes/world.ts";
import { EAST } from "../resolve/builders.ts";
import { ENDPOINT_MS } from "../sim/failover/own-pods/own-scene.ts";
import { failLocalPods, openFiveNodes } from "./local-failures.ts";
import { RELEASES_WITH_LOCAL_FINDINGS } from "./released.ts";

for (const release of RELEASES_WITH_LOCAL_FINDINGS)
  test(`the findings that ${release} stored keep traffic off a broken node and a refusing pod, but not off a single silent pod`, async () => {
    const stored = readFileSync(new URL(`${release}/local-findings.json`, import.meta.url), "utf8");
    await using scene = openFiveNodes();
    scene.cluster.api.edit(MEMBERS, EAST, (member) => {
      member.status = JSON.parse(stored) as JsonObject;
    });
    // No failed pod ever responds to this daemon, so it knows of the failures only from the stored findings.
    failLocalPods(scene);
    await scene.restart();
    await scene.run(500);
    await scene.run(2 * ENDPOINT_MS, () =>
      assert.deepEqual(
        scene.reached().filter((address) => address.startsWith("10.1.")),
        ["10.1.1.1", "10.1.2.1", "10.1.3.1"],
      ),
    );
  });
