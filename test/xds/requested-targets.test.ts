import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { Port } from "../../src/model/record.ts";
import { Table } from "../../src/resolve/table/table.ts";
import { RequestedTargets } from "../../src/xds/requested-targets.ts";
import { explainLookup, lookUp } from "../../src/xds/targets.ts";
import type { TargetEndpoints } from "../../src/xds/worker-messages.ts";
import { CART, EAST, makeEndpoint, makeState, resolve, WEST } from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";
import { until } from "../support/until.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const PORTS = [80, 81, 82].map((port): Port => ({ name: `p${port}`, protocol: "TCP", port }));

function targetsOf(
  imported: ImportedService,
  send: (targets: TargetEndpoints) => void = () => {},
): RequestedTargets {
  const resolver = { table: Table.empty.with(new Map([[CART, imported]])) };
  const options = {
    self: EAST,
    zones: ["clusterset.local"],
    resolver,
    clock: new VirtualClock(),
    startupMs: 1,
  };
  return new RequestedTargets(options, send);
}

function withPods(ports: readonly Port[]): ImportedService {
  return resolve([makeState(WEST, { ports }, [makeEndpoint("10.2.0.1", { ports })])]);
}

test("all spellings of a target share one lookup, and other ports have their own", async () => {
  const sent = new Map<string, unknown>();
  using targets = targetsOf(withPods(PORTS), (batch) => {
    for (const [name, found] of batch) sent.set(name, found);
  });
  const names = ["cart.shop:80", "cart.shop:81", "cart.shop.svc.clusterset.local:p80"];
  targets.setRequested(new Map(names.map((name) => [name, true])));
  await until("the responses", () => sent.size === names.length);
  const [short, other, long] = names.map((name) => sent.get(name));
  assert.equal(short, long);
  assert.notDeepEqual(short, other);
});

test("explain looks up the ports that the same pods have only once", () => {
  const imported = withPods(PORTS);
  using targets = targetsOf(imported);
  assert.equal(new Set(targets.explain(imported).map(({ priorities }) => priorities)).size, 1);
});

test("explain gives each port the result of its own lookup", async () => {
  const numbers = fc.array(fc.constantFrom(0, 8_080, 8_080, 8_081), { minLength: 3, maxLength: 3 });
  const endpoints = fc.array(fc.record({ host: fc.nat(2), ready: fc.boolean(), numbers }), { maxLength: 4 });
  const types = fc.constantFrom("ClusterSetIP" as const, "Headless" as const);
  await fc.assert(
    fc.property(types, fc.tuple(endpoints, endpoints), (type, lists) => {
      const states = [EAST, WEST].map((cluster, at) =>
        makeState(
          cluster,
          { type, ports: PORTS },
          lists[at]!.map(({ host, ready, numbers: own }) => {
            const ports = PORTS.map((each, index) => ({ ...each, port: own[index]! })).filter(
              ({ port }) => port > 0,
            );
            return makeEndpoint(`10.1.0.${1 + host}`, { ready, ports });
          }),
        ),
      );
      const imported = resolve(states);
      using targets = targetsOf(imported);
      assert.deepEqual(
        targets.explain(imported).map(({ target: _target, isRequested: _isRequested, ...rest }) => rest),
        PORTS.map(({ port }) => explainLookup(lookUp(imported, port, EAST))),
      );
    }),
    { numRuns: 300 },
  );
});
