/** The commands print the same whether a daemon sends what they request, or its whole status. `FUZZ_RUNS` sets the number of random clustersets. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import type * as sources from "../../http/sources.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { extractRelease, importReleased, whyNoRelease } from "../../released/source.ts";
import { EAST, WEST } from "../../resolve/builders.ts";
import { type Scene, scenes } from "../../resolve/report/scenes.ts";
import * as fc from "../../support/fast-check.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { SceneClusters, type SceneService, TRAITS } from "./scene-clusters.ts";

const RUN_COUNT = Number(process.env.FUZZ_RUNS ?? 5);
const BOTH = "--contexts=east,west";
const COMMANDS = [
  "status",
  `status ${BOTH}`,
  `status -o json ${BOTH}`,
  `status -n bank -o wide ${BOTH}`,
  `check --only=services,dns ${BOTH}`,
  `drain west --dry-run ${BOTH}`,
];

type Unnamed = Omit<SceneService, "name">;
/** For each service, its state in east, and that in west if it differs. Null: west does not import it. */
type Clusterset = readonly { readonly east: Unnamed; readonly west?: Unnamed | null | undefined }[];

const PODS = { east: "RR", west: "RR" };
const PLAIN: Scene = { pods: PODS };
const PRIMARY: Scene = { pods: PODS, feature: "primary" };
const WEST_FIRST: Scene = { pods: PODS, policy: "westFirst" };
const FAR: Unnamed = { scene: PLAIN, traits: ["farPeers"] };

/** Each clusterset has at most one difference, because any difference makes the commands read the names of all imports. */
const EXAMPLES: readonly (readonly [RegExp, Clusterset])[] = [
  [/2 services without a policy/, [{ east: FAR }, { east: FAR }, { east: { scene: WEST_FIRST } }]],
  [
    /3 services without a policy/,
    [{ east: FAR }, { east: FAR, west: null }, { east: { scene: PLAIN }, west: FAR }],
  ],
  [/SecondPrimary/, [{ east: { scene: PRIMARY } }, { east: { scene: PRIMARY }, west: { scene: PLAIN } }]],
  [/PoliciesDisagree/, [{ east: { scene: WEST_FIRST }, west: { scene: PLAIN } }]],
  [/OutsideAnswersDiffer/, [{ east: { scene: PLAIN, traits: ["outsideName"] }, west: { scene: PLAIN } }]],
  [
    /(?=.*NotImportedEverywhere)(?=.*s1 in west is drained)(?=.*clients with sidecars)(?=.*still be connected)/s,
    [
      { east: { scene: PLAIN, traits: ["notImported", "sidecars", "outsideName"] } },
      { east: { scene: PLAIN, traits: ["drainedExport"] } },
      { east: { scene: { pods: PODS, policy: "local" }, hasReturned: true } },
      { east: { scene: PRIMARY, traits: ["noNamespace"] } },
    ],
  ],
  [
    /(?=.*"standby": "east")(?=.*"moved": \[\s+"bank)(?=.*"clustersetMoved": \[\s+"shop)/s,
    [
      { east: { scene: { pods: { east: "RR", west: "UU" }, feature: "primary" } } },
      { east: { scene: { pods: { east: "UU", west: "RR" }, policy: "local", attached: "ownPods" } } },
      { east: { scene: { pods: PODS, standings: { west: "drained" }, attached: "ownPods" } } },
    ],
  ],
];

const unnamed: fc.Arbitrary<Unnamed> = fc.record({
  scene: fc.oneof(
    scenes,
    scenes.map((scene): Scene => ({ ...scene, pods: PODS, standings: {}, hasFailedWrite: false })),
  ),
  traits: fc.subarray([...TRAITS], { maxLength: 2 }),
  hasReturned: fc.boolean(),
});
const clustersets: fc.Arbitrary<Clusterset> = fc.array(
  fc.record({
    east: unnamed,
    west: fc.oneof({ arbitrary: fc.constant(undefined), weight: 4 }, fc.option(unnamed)),
  }),
  { minLength: 1, maxLength: 5 },
);

/** Returns a function that compares the outputs for a clusterset, and returns them. */
async function openComparison(t: TestContext, serve?: typeof sources.serveSources) {
  const clusters = await SceneClusters.open(t, serve);
  let sendingAll: readonly string[] = [];
  const getFrom = Reflect.get(DaemonClient.prototype, "getFrom");
  t.mock.method(
    DaemonClient.prototype,
    "getFrom",
    function (this: DaemonClient, ...[replica, path, options]: Parameters<typeof getFrom>) {
      const isWhole = path.startsWith("/status") && sendingAll.includes(this.context);
      return getFrom.call(this, replica, isWhole ? "/status" : path, options);
    },
  );
  const run = (command: string, contexts: readonly string[]) => {
    sendingAll = contexts;
    return causewayInColumns(Infinity, ...command.split(" "), "--request-timeout=100s");
  };
  return async (clusterset: Clusterset): Promise<string> => {
    const named = clusterset.map((each, at) => ({ ...each, name: `${at % 2 ? "bank" : "shop"}/s${at}` }));
    clusters.setServices(
      EAST,
      named.map(({ name, east }) => ({ name, ...east })),
    );
    clusters.setServices(
      WEST,
      named.flatMap(({ name, east, west = east }) => (west ? { name, ...west } : [])),
    );
    let printed = "";
    for (const command of COMMANDS) {
      const expected = await run(command, [EAST, WEST]);
      assert.deepEqual(await run(command, []), expected, command);
      // During an upgrade, only some daemons have the short form.
      if (/^(status|check) --/.test(command)) assert.deepEqual(await run(command, [WEST]), expected, command);
      printed += expected.stdout;
    }
    return printed;
  };
}

test("commands print the same from the short form as from the whole status", async (t) => {
  const compare = await openComparison(t);
  for (const [pattern, clusterset] of EXAMPLES) assert.match(await compare(clusterset), pattern);
  const property = fc.asyncProperty(clustersets, async (clusterset) => {
    await compare(clusterset);
  });
  await fc.assert(property, { numRuns: RUN_COUNT });
});

test("commands find the same with the listener of the last release", { skip: whyNoRelease() }, async (t) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
  extractRelease(folder.path, LAST_RELEASE, ["test"]);
  const { serveSources } = await importReleased<typeof sources>(folder.path, "../test/http/sources.ts");
  const compare = await openComparison(t, serveSources);
  for (const [pattern, clusterset] of EXAMPLES.slice(1, -1)) assert.match(await compare(clusterset), pattern);
});
