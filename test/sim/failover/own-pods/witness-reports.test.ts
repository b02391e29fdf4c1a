/** What the commands print while the witnesses cannot protect a node. The daemon runs on a model of the network. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeChecks } from "../../../../src/daemon/pipeline/node-checks.ts";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { explain } from "../../../../src/resolve/report/explain/explain.ts";
import { expectCommand } from "../../../cli/common/expect-command.ts";
import { type FakeCluster, fakeCluster } from "../../../cli/common/fake-cluster.ts";
import { RecordingCluster } from "../../../daemon/history/recording-cluster.ts";
import { Network } from "../../../health/network.ts";
import { facts } from "../../../http/facts.ts";
import { CART } from "../../../resolve/builders.ts";
import { causeway } from "../../../support/run-command.ts";
import { silentLog } from "../../../support/silent-log.ts";
import { seededRandom } from "../../world/random.ts";
import { CONFIG } from "../daemon.ts";
import { InstantLease, isWitness, removeWitnesses, setWitnesses, witnessOn } from "../witnesses.ts";
import { addNodes, expectLeft, isLocal, onNodes, podsOn, startScene } from "./local-layout.ts";
import type { OwnScene } from "./own-scene.ts";

const NODES = [1, 2, 3];
const BROKEN_POD = "10.1.3.1";
const LAPSED = /! NodePodsSilent east: The exported pods on node node-3 have not responded since a witness/;
const isTenant = (address: HostPort): boolean => isLocal(address) && !isWitness(address);

function start(prepare?: (scene: OwnScene) => unknown): Promise<OwnScene> {
  return startScene({
    cart: podsOn(1, ...NODES),
    web: podsOn(2, ...NODES),
    prepare: (scene) => {
      scene.checksNodes = true;
      addNodes(scene, ...NODES);
      keepWitnessesOn(scene, NODES);
      prepare?.(scene);
    },
  });
}

function keepWitnessesOn({ cluster }: Pick<OwnScene, "cluster">, nodes: readonly number[]): void {
  setWitnesses(cluster.api, nodes.map(witnessOn));
}

/** Node 3 loses its pod network, and its witness shows that. @returns the repair */
async function breakNode(scene: OwnScene): Promise<() => void> {
  const repair = scene.network.fail((address) => address.host.startsWith("10.1.3."));
  await expectLeft(scene, BROKEN_POD);
  return repair;
}

/** Lets the commands reach the scene's daemon. */
function serve(scene: OwnScene): Promise<FakeCluster> {
  const status = () => {
    const { pipeline, nodeChecks } = scene.daemon;
    return facts({ members: pipeline.members().filter(({ self }) => self), nodes: nodeChecks!.states });
  };
  return fakeCluster({
    leader: {
      status,
      explain: () => {
        const { table, pipeline } = scene.daemon;
        return explain(table.get(CART)!, { coverageOf: (each) => pipeline.health.coverageOf(CART, each) });
      },
    },
  });
}

const LAPSES: Readonly<Record<string, (scene: OwnScene) => unknown>> = {
  "its witness is evicted": (scene) => keepWitnessesOn(scene, [1, 2]),
  "another witness of three is Pending": (scene) => keepWitnessesOn(scene, [2, 3]),
  "no witness is ready": (scene) => keepWitnessesOn(scene, []),
  "a policy hides all witnesses": ({ network }) => network.fail(isWitness),
};

for (const [what, lapse] of Object.entries(LAPSES))
  test(`status warns of a broken node until its repair, also after a restart, if ${what}`, async () => {
    await using scene = await start();
    await using _ = await serve(scene);
    const repair = await breakNode(scene);
    await expectCommand("status", 1, /! NodeDown nodes: Node node-3 lost the pod network/);
    lapse(scene);
    await scene.run(5_000);
    assert.ok(scene.reached().includes(BROKEN_POD));
    await expectCommand("status", 1, LAPSED);
    assert.match((await causeway("explain", CART)).stdout, /NodePodsSilent/);
    await scene.restart();
    await scene.run(10_000);
    await expectCommand("status", 1, LAPSED);
    repair();
    await scene.run(2_000);
    assert.doesNotMatch((await causeway("status")).stdout, /NodePodsSilent/);
  });

const ENDS: Readonly<Record<string, (scene: OwnScene, repair: () => void) => unknown>> = {
  "its new witness responds": (scene, repair) => {
    repair();
    keepWitnessesOn(scene, NODES);
  },
  "it is deleted": ({ cluster }) => cluster.api.remove("nodes", "node-3"),
  "it is drained": (scene) => {
    for (const service of scene.daemon.table.values())
      scene.cluster.setPods(service.service, podsOn(1, 1, 2));
  },
  "the witnesses are turned off": ({ cluster }) => removeWitnesses(cluster.api),
};

for (const [what, end] of Object.entries(ENDS))
  test(`behind a default deny, status warns of a node that has lost its witness until ${what}`, async () => {
    await using scene = await start(({ network }) =>
      network.fail((address) => isTenant(address) && address.host.startsWith("10.1.")),
    );
    await using _ = await serve(scene);
    const repair = await breakNode(scene);
    keepWitnessesOn(scene, [1, 2]);
    await scene.run(70_000);
    await expectCommand("status", 1, LAPSED);
    end(scene, repair);
    await scene.run(2_000);
    await expectCommand("status", 0);
  });

test("status goes on warning if the only replica moves to the broken node", async () => {
  await using scene = await start();
  await using _ = await serve(scene);
  const repair = await breakNode(scene);
  repair();
  scene.network.fail(({ host }) => /^10\.1\.[12]\./.test(host));
  await scene.restart();
  await scene.run(3_000);
  await expectCommand("status", 1, /! WitnessesSilent/);
});

test("status warns after a minute that all witnesses are hidden, and then does not advise installing them", async () => {
  await using scene = await start();
  await using _ = await serve(scene);
  const admit = scene.network.fail(isWitness);
  await scene.run(55_000);
  await expectCommand("status", 0);
  await scene.run(10_000);
  await expectCommand("status", 1, /! WitnessesSilent nodes: .* 0 of 3 nodes/, /7301/);
  scene.network.fail(({ host }) => host.startsWith("10.1.3."));
  await scene.run(20_000);
  const printed = await expectCommand(
    "status -o wide",
    1,
    /! NodePodsSilent east: .*node-3 no longer respond/,
  );
  assert.doesNotMatch(printed, /docs witnesses|With witnesses/);
  admit();
  await scene.run(5_000);
  assert.doesNotMatch(await expectCommand("status", 1, /! NodeDown/), /WitnessesSilent/);
});

test("check says how many nodes have a witness that responds, unless the witnesses are off", async () => {
  await using scene = await start();
  await using _ = await serve(scene);
  const check = async () => (await causeway("check")).stdout;
  assert.match(await check(), /✓ 3 of 3 nodes with exported pods have a witness that responds/);
  keepWitnessesOn(scene, [1, 2]);
  await scene.run(2_000);
  assert.match(await check(), /- Witnesses: 2 of 3 nodes .*\n.*get pods .*causeway-witness/);
  removeWitnesses(scene.cluster.api);
  assert.doesNotMatch(await check(), /witness/i);
});

const FOR_HISTORY: Readonly<Record<string, (east: RecordingCluster) => void>> = {
  "its witness is evicted": (east) => keepWitnessesOn(east, [1, 2]),
  "the witnesses are turned off": ({ api }) => removeWitnesses(api),
};

for (const [what, lapse] of Object.entries(FOR_HISTORY))
  test(`the history records no recovery of a broken node because ${what}`, async () => {
    await using east = new RecordingCluster();
    east.network = new Network(east.clock, seededRandom("witnesses"));
    east.cluster.setRules(CART, DEFAULT_RULES);
    east.cluster.setPods(CART, podsOn(1, 3));
    keepWitnessesOn(east, NODES);
    const { kubernetes, pipeline } = (await east.start()).daemon;
    const [{ client }, replica] = [east.cluster, new InstantLease().join()];
    using checks = new NodeChecks(
      { config: CONFIG, log: silentLog, client, kubernetes, pipeline, replica },
      kubernetes.controllers!.exports.nodes,
      { attempt: east.network.options.handshake },
      ["IPv4"],
      east.clock,
    );
    east.facts = {
      get nodes() {
        return checks.states;
      },
    };
    east.network.fail(onNodes(3));
    await east.pass(20);
    lapse(east);
    await east.pass(25);
    await using _ = await fakeCluster({ leader: { history: (query) => east.leader.recorder.report(query) } });
    const { stdout } = await causeway("history");
    assert.match(stdout, /NodeDown is no longer reported: the failed pods have not responded/);
    assert.match(stdout, /moved from west .* to own cluster: .*the failed pods have not responded/);
    assert.doesNotMatch(stdout + east.logged.join(), /is over|respond again/);
  });
