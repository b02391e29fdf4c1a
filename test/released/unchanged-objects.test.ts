/** Today's daemon takes over from a released one, with the objects that differ between data planes. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, type TestContext, test } from "node:test";
import { DATA_PLANES } from "../../src/model/data-plane.ts";
import { DEFAULT_RULES } from "../../src/model/failover.ts";
import { TERM_ANNOTATION } from "../../src/model/well-known-labels.ts";
import { fields, type JsonObject } from "../../src/text/json.ts";
import { CRDS, EXPORTS } from "../kubernetes/world.ts";
import { makeEndpoint, makeState, NORTH, WEST } from "../resolve/builders.ts";
import * as daemons from "../sim/failover/daemon.ts";
import type { SimulatedPlane } from "../sim/failover/judge/data-planes.ts";
import { CART, EAST, PORTS, Scene } from "../sim/failover/scene.ts";
import { extractRelease, whyNoRelease } from "./source.ts";

const skip = whyNoRelease();
const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
after(() => folder.remove());
const RELEASES = {
  "0.9.0": "ae2a2ca2",
  "0.10.0": "1130928e",
  "0.11.0": "51c547d4",
  "0.12.0": "b7a5c1d8",
} as const;
if (!skip)
  for (const [version, commit] of Object.entries(RELEASES)) {
    mkdirSync(`${folder.path}/${version}`);
    extractRelease(`${folder.path}/${version}`, commit, ["test"]);
  }

const CALICO = { metadata: { name: "felixconfigurations.crd.projectcalico.org" } };
const CILIUM_1_17 = {
  metadata: { name: "ciliumnodes.cilium.io", labels: { "io.cilium.k8s.crd.schema.version": "1.30.8" } },
};

interface Platform {
  readonly dataPlane?: SimulatedPlane;
  readonly crd?: JsonObject;
}

/**
 * West is drained, and has a UDP port. The exported and an attached Service have `publishNotReadyAddresses`.
 * @param extend adds further objects
 */
async function countWritesOfUpgrade(
  t: TestContext,
  version: keyof typeof RELEASES,
  { dataPlane, crd }: Platform,
  extend?: (scene: Scene) => void,
): Promise<number> {
  const old = (await import(`${folder.path}/${version}/test/sim/failover/daemon.ts`)) as typeof daemons;
  const { mock } = t.mock.method(daemons.SimulatedDaemon, "start", (options: daemons.DaemonOptions) =>
    old.SimulatedDaemon.start(options),
  );
  await using scene = new Scene(
    "upgrade",
    PORTS.map((port) => ({ ...port, targetPort: port.port })),
    { dataPlane },
  );
  const { cluster } = scene;
  if (crd) cluster.api.put(CRDS, crd);
  cluster.serve(CART, false);
  cluster.annotate("cart", {}, { publishNotReadyAddresses: true });
  cluster.annotate("basket", { "causeway.dev/attach": "cart" }, { publishNotReadyAddresses: true });
  scene.setOwnPods(CART, [makeEndpoint("10.1.0.1")]);
  scene.setExport(makeState(WEST, { ports: PORTS }, [makeEndpoint("10.2.0.1", { ports: PORTS })]));
  cluster.setMember(WEST, { drain: {} });
  extend?.(scene);
  await scene.start();
  await scene.passTime(60_000);
  assert.deepEqual(cluster.reachedAt("basket", "dns"), ["10.1.0.1"]);
  await scene.stop();

  mock.restore();
  const before = cluster.writes;
  await scene.start();
  await scene.passTime(60_000);
  return cluster.writes - before;
}

test("an upgrade from 0.9.0 rewrites no Service and no slice without ambient mode and Calico", {
  skip,
}, async (t) => {
  assert.equal(await countWritesOfUpgrade(t, "0.9.0", {}), 0);
});

test("an upgrade from 0.9.0 rewrites the derived Service and the idle slices in ambient mode", {
  skip,
}, async (t) => {
  assert.equal(await countWritesOfUpgrade(t, "0.9.0", { dataPlane: "ztunnel" }), 3);
});

test("an upgrade from 0.9.0 rewrites the idle slices on Calico", { skip }, async (t) => {
  assert.equal(await countWritesOfUpgrade(t, "0.9.0", { crd: CALICO }), 2);
});

/** A policy prefers east. North is its reserve, with another target port at one pod, and a terminating pod. */
function addReserve(scene: Scene): void {
  const otherPorts = PORTS.map((port) => ({ ...port, port: port.port + 30_000 }));
  scene.cluster.setRules(CART, DEFAULT_RULES);
  scene.cluster.annotate("trolley", { "causeway.dev/attach": "cart" });
  scene.setExport(
    makeState(NORTH, { ports: PORTS }, [
      makeEndpoint("10.3.0.1", { ports: PORTS }),
      makeEndpoint("10.3.0.2", { ports: otherPorts }),
      makeEndpoint("10.3.0.3", { ports: PORTS, ready: false, terminating: true }),
    ]),
  );
}

const PLATFORMS: Readonly<Record<string, Platform>> = {
  ...Object.fromEntries(DATA_PLANES.map((dataPlane) => [`on ${dataPlane}`, { dataPlane }])),
  "on Cilium 1.17": { crd: CILIUM_1_17 },
  "on Calico": { crd: CALICO },
  "in ambient mode": { dataPlane: "ztunnel" },
};

for (const [where, platform] of Object.entries(PLATFORMS))
  for (const version of ["0.10.0", "0.11.0", "0.12.0"] as const)
    test(`an upgrade from ${version} rewrites no Service and no slice ${where}`, { skip }, async (t) => {
      assert.equal(await countWritesOfUpgrade(t, version, platform, addReserve), 0);
    });

test("an upgrade from 0.12.0 writes each slice with ready local pods twice beside Linkerd", {
  skip,
}, async (t) => {
  // Two slices are written twice each: one of the derived Service, and one of the attached Service `basket`.
  assert.equal(await countWritesOfUpgrade(t, "0.12.0", { dataPlane: "linkerd" }), 2 * 2);
});

test("an upgrade from 0.12.0 writes each slice of a cluster that after: Nothing excludes once", {
  skip,
}, async (t) => {
  const excludeOthers = ({ cluster }: Scene) =>
    cluster.setRules(CART, { ...DEFAULT_RULES, tiers: [{ kind: "ownCluster" }], after: "nothing" });
  // Only one slice is written, because only the derived Service has a slice with the endpoints of west.
  assert.equal(await countWritesOfUpgrade(t, "0.12.0", {}, excludeOthers), 1);
});

test("an upgrade from 0.12.0 writes each slice of a standby once", { skip }, async (t) => {
  const promoteEast = (scene: Scene) => {
    const followed = { cluster: EAST, term: 1 };
    scene.cluster.api.edit(EXPORTS, CART, (object) => {
      object.metadata = { ...fields(object.metadata), annotations: { [TERM_ANNOTATION]: "1" } };
    });
    const pod = makeEndpoint("10.2.0.1", { ports: PORTS });
    scene.setExport(makeState(WEST, { ports: PORTS, claim: { term: 0 }, followed }, [pod]));
  };
  // Two slices have the endpoints of west: one of the derived Service, and one of the attached Service `basket`.
  assert.equal(await countWritesOfUpgrade(t, "0.12.0", {}, promoteEast), 2);
});
