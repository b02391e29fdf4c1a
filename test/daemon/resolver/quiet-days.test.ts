/** The ordinary days of `sim:failover`, for the clients that its world `quiet` lacks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EAST } from "../../resolve/builders.ts";
import { Deployment } from "../../sim/failover/day/deployment.ts";
import { changeRandomly } from "../../sim/failover/day/quiet-world.ts";
import { between, seededRandom } from "../../sim/world/random.ts";
import { ReturningService } from "./return-fixture.ts";

const DAYS = 20;
const ADDRESSES = 200;
const LETTERS = { ready: "r", unready: "f", terminating: "t" };

function lettersOf({ listed }: Deployment): string {
  return Array.from({ length: ADDRESSES }, (_, at) => LETTERS[listed.get(String(at))!] ?? "-").join("");
}

async function playDay(
  seed: number,
  setting: Partial<ReturningService>,
  check: (service: ReturningService) => boolean,
) {
  const random = seededRandom(`quiet day ${seed}`);
  let addressCount = 0;
  const deployment = new Deployment(between(random, 1, 20), random, () => String(addressCount++ % ADDRESSES));
  const service = await Object.assign(new ReturningService(), setting).start([
    lettersOf(deployment),
    "rrrrrr",
  ]);
  for (let step = 0; step < 5; step += 1) {
    const change = changeRandomly(deployment, random);
    while (!deployment.isComplete) {
      deployment.tick();
      await service.wait(1);
      if (lettersOf(deployment) !== service.pods[0]) await service.setPods(lettersOf(deployment));
      assert.ok(check(service), `day ${seed}, ${change}: ${service.pods[0]!.replaceAll("-", "")}`);
    }
    await service.wait(75);
  }
}

test("no traffic leaves a cluster behind a load balancer, of which only the numbers of pods are known", async () => {
  for (let seed = 0; seed < DAYS; seed += 1)
    await playDay(
      seed,
      { balanced: EAST },
      ({ cart }) => cart!.failover!.routes[0]!.tiers[0]!.loadRatio === 1,
    );
});

test("no outside client leaves its tier", async () => {
  for (let seed = 0; seed < DAYS; seed += 1)
    await playDay(
      seed,
      { isOutside: true },
      ({ cart }) => cart!.outside!.clusters[1]!.addresses.length === 0,
    );
});
