import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedCluster } from "../../../src/model/imported-service.ts";
import { assume } from "../../../src/resolve/forecast/assumed-inputs.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { PROBE } from "../../sim/failover/settings.ts";
import {
  atDefaultPort,
  makeInput,
  makeState,
  NORTH,
  NOW_MS,
  presentOf,
  WEST,
  type Wishes,
  wishes,
} from "../builders.ts";

/** The only exporter, now and after the loss of all peers under `Freeze`. */
function beforeAndAfterIsolation(more: Wishes): readonly ImportedCluster[] {
  const failover = wishes({ rules: { onIsolation: "freeze", probe: PROBE }, ...more });
  const input = makeInput([makeState(WEST, {}, toEndpoints("rr", 2))], { failover });
  const before = resolveService(input)!;
  const assumed = assume(before, presentOf(input), [{ cluster: WEST }, { cluster: NORTH }])!;
  return [...before.clusters, ...resolveService(assumed.input)!.clusters];
}

test("assume ends the hold of a cluster in use that fails again", () => {
  const west = beforeAndAfterIsolation({ flapsOf: () => [{ count: 1, lastFailureMs: NOW_MS }] });
  assert.deepEqual(
    west.map(({ eligibility }) => eligibility?.kind),
    ["recovering", "frozen"],
  );
});

test("assume keeps the failures that the health check has found in a lost cluster", () => {
  const [, after] = beforeAndAfterIsolation({ unresponsiveEndpoints: () => atDefaultPort(["10.2.0.1"]) });
  assert.deepEqual(
    after?.endpoints.map(({ failure }) => failure !== undefined),
    [true, false],
  );
});
