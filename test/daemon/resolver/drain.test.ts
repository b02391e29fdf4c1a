import assert from "node:assert/strict";
import { test } from "node:test";
import { listChanges } from "../../../src/resolve/forecast/forecast.ts";
import { loadText } from "../../../src/resolve/forecast/load.ts";
import type { Loss } from "../../../src/resolve/report/losses.ts";
import { CART, EAST } from "../../resolve/builders.ts";
import { ReturningService } from "./return-fixture.ts";

const OF_CLUSTER: Loss = { kind: "cluster", name: EAST, change: "undrain" };
const OF_EXPORT: Loss = { ...OF_CLUSTER, service: CART };

async function loadsAfter({ resolver }: ReturningService, end: Loss): Promise<readonly string[]> {
  const forecast = await resolver.forecaster.forecast([end], new AbortController().signal);
  return listChanges({ without: [], ...forecast! }).map(({ load }) => loadText(load!));
}

for (const [what, setDrained, end, otherEnd] of [
  ["cluster", "setDrained", OF_CLUSTER, OF_EXPORT],
  ["export", "setExportDrained", OF_EXPORT, OF_CLUSTER],
] as const) {
  test(`a drained ${what} gets traffic only as a last resort`, async () => {
    const service = await new ReturningService().start(["rr", "rr"]);
    assert.equal(await service[setDrained](EAST), "0 + 2");
    assert.equal(await service.setPods("rr", "ff"), "2 + 0");
  });

  test(`a drained ${what} that has shrunk gets its traffic back gradually, and the forecast has its final load`, async () => {
    const service = await new ReturningService().start();
    await service[setDrained](EAST);
    await service.setPods("r");
    await service.wait(7_200);
    assert.deepEqual(await loadsAfter(service, end), ["6 pods -> 1, 6 times the load on each pod"]);
    assert.deepEqual(await loadsAfter(service, otherEnd), []);
    assert.equal(await service[setDrained](undefined), "1 + 5");
    assert.equal(await service.wait(600), "1 + 0");
  });
}

test("a drain ends at its time although the clock is set back", async () => {
  const service = await new ReturningService().start(["rr", "rr"]);
  service.drainEndsAtMs = service.clock.wall() + 60_000;
  await service.setDrained(EAST);
  service.clock.jump(-30_000);
  assert.deepEqual([await service.wait(89), await service.wait(1)], ["0 + 2", "2 + 0"]);
});
