import assert from "node:assert/strict";
import { test } from "node:test";
import type { Result } from "../../src/health/handshake/result.ts";
import { UnrepairedNodes } from "../../src/health/unrepaired-nodes.ts";
import { WitnessCheck } from "../../src/health/witnesses.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { InstantLease } from "../sim/failover/witnesses.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const POD_PORT = 80;

/** Returns the nodes that count as dead after ten seconds. Each node has a witness and one pod, whose host is the node's name. */
async function findDead(
  nodesByZone: Readonly<Record<string, number>>,
  resultAt: (address: HostPort) => Result,
): Promise<readonly string[]> {
  const nodes = Object.entries(nodesByZone).flatMap(([zone, length]) =>
    Array.from({ length }, (_, at) => ({
      name: `${zone}-${at}`,
      zone,
      address: `${zone}-${at}`,
      isReady: true,
    })),
  );
  const witnesses = new Map(nodes.map((node) => [node.name, node]));
  const names = new Set(witnesses.keys());
  const clock = new VirtualClock();
  using check = new WitnessCheck({
    clock,
    witnesses: () => witnesses,
    namesInUse: () => names,
    handshake: async (address) => resultAt(address),
    podsOn: (host) => [{ host, port: POD_PORT, node: host, namespace: "shop", sibling: undefined }],
    restored: new Set(),
    unrepaired: new UnrepairedNodes(new InstantLease().join(), () => true),
    onChanged: () => {},
  });
  await clock.advance(10_000);
  return [...check.dead];
}

const UNEQUAL_ZONES = { large: 90, small: 5, tiny: 5 };

test("WitnessCheck takes out no node if a zone with most of the nodes is silent", async () => {
  const dead = await findDead(UNEQUAL_ZONES, ({ host }) =>
    host.startsWith("large") ? "timedOut" : "refused",
  );
  assert.deepEqual(dead, []);
});

test("WitnessCheck finds two small zones of three, which have few of the nodes", async () => {
  const dead = await findDead(UNEQUAL_ZONES, ({ host }) =>
    host.startsWith("large") ? "refused" : "timedOut",
  );
  assert.equal(dead.length, 10);
});

test("WitnessCheck finds a node whose pod may no longer be tried", async () => {
  const dead = await findDead({ zone: 3 }, ({ host, port }) => {
    if (host !== "zone-0") return "refused";
    return port === POD_PORT ? "unknown" : "timedOut";
  });
  assert.deepEqual(dead, ["zone-0"]);
});
