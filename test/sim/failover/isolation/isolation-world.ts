import { between, pick, seededRandom } from "../../world/random.ts";
import { PROBE } from "../settings.ts";
import { IsolationScene, OWN, PREFERRED, THIRD } from "./isolation-scene.ts";

/** In the last two, the preferred cluster is reached only through relays. */
export const TOPOLOGIES = {
  "a set of two": { clusterCount: 2 },
  "a full mesh": { clusterCount: 3 },
  "a set whose hub is preferred": { clusterCount: 4, hubs: [PREFERRED, THIRD] },
  "a set with hubs": { clusterCount: 5, hubs: [THIRD, "c0003"] },
  "a set with outbound-only clusters": { clusterCount: 3, outboundOnly: [OWN, PREFERRED] },
} as const;

/** The law "`Freeze` freezes" for a whole isolation: local pods get no traffic, from the cut until long after its end. */
export async function playIsolation(seed: number): Promise<void> {
  const random = seededRandom(`isolation ${seed}`);
  const holdMs = pick(random, [5_000, 60_000]);
  const setup = {
    ...pick(random, Object.values(TOPOLOGIES)),
    seed: `isolation ${seed}`,
    isChecked: random() < 0.7,
    rules: {
      mode: pick(random, ["spill", "activePassive"] as const),
      recoveryDelay: { initialMs: holdMs, maxMs: 60_000 },
      ...(random() < 0.3 && { probe: PROBE }),
    },
  };
  await using scene = await IsolationScene.open(setup);
  scene.steps.unshift(`seed ${seed}: ${JSON.stringify(setup)}`);
  const run = (minMs: number, maxMs: number) =>
    scene.run(between(random, minMs, maxMs) / 1_000, scene.assertFrozen);
  const { peers } = scene;
  const inAnyOrder = () => (random() < 0.5 ? peers : peers.toReversed());
  for (const peer of inAnyOrder()) {
    scene.cut([peer]);
    await run(0, 200);
  }
  await run(8_000, pick(random, [15_000, 80_000]));
  const restart = pick(random, ["never", "while isolated", "while peers return"] as const);
  if (restart === "while isolated") {
    await scene.restart();
    await run(1_000, 40_000);
  }
  for (const [at, peer] of inAnyOrder().entries()) {
    scene.heal([peer]);
    await run(0, 12_000 / peers.length);
    if (at === 0 && restart === "while peers return") await scene.restart();
  }
  await run(35_000, 35_000);
}
