import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { importProblems } from "../../../src/problems/service-problems.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { fakeCluster } from "../../cli/common/fake-cluster.ts";
import { facts } from "../../http/facts.ts";
import { CART, HTTP, makeEndpoint } from "../../resolve/builders.ts";
import { RecordingCluster } from "./recording-cluster.ts";

const METRICS = { name: "metrics", protocol: "TCP", port: 9090 } as const;
/** The ports of a pod, by a letter. */
const PORTS = { b: [HTTP, METRICS], h: [HTTP], m: [METRICS] } as const;
const WARNING = "warning PortUnavailable";
const INFO = "info PortWithoutPods";

/** @param steps the pods of west after each step, as letters of {@link PORTS}. `-` is an unused address */
async function play(steps: readonly string[]): Promise<ImportedService> {
  await using east = new RecordingCluster();
  east.cluster.setPods(CART, []);
  east.setWest({ record: { ports: [HTTP, METRICS] }, pods: [] });
  const { daemon } = await east.start();
  for (const step of steps) {
    const pods = step
      .split("")
      .flatMap((letter, at) =>
        letter === "-"
          ? []
          : makeEndpoint(`10.2.0.${at + 1}`, { ports: PORTS[letter as keyof typeof PORTS] }),
      );
    east.setWest({ pods });
    await east.pass(5);
  }
  return daemon.table.get(CART)!;
}

for (const [what, steps, expected] of [
  ["a rolling update replaces its pods", ["bb", "bbm", "-bm", "-bmm", "--mm"], [WARNING]],
  ["its pods are deleted first, and then replaced", ["bb", "", "--mm"], [WARNING]],
  ["that rollout is undone", ["bb", "--mm", "bb"], []],
  ["no pod has ever had it", ["mm", "mmm"], [INFO]],
  ["its own pods are scaled to zero", ["mmhh", "mm"], [INFO]],
  ["its own pods are scaled to zero, and the others up", ["mhh", "m", "m--m"], [INFO]],
  ["the pods with both ports are scaled to zero", ["mmb", "mm"], [INFO]],
  ["they are scaled to zero, and the others are then restarted", ["mmb", "mm", "mm-m"], [INFO]],
  ["they are scaled to zero after the others were scaled up", ["mmb", "mmbm", "mm-m"], [INFO]],
] as const)
  test(`the problem of a port is [${expected.join()}] if ${what}`, async () => {
    const problems = importProblems({ imported: await play(steps) }).filter(({ message }) =>
      message.includes("port http"),
    );
    assert.deepEqual(
      problems.map(({ severity, code }) => `${severity} ${code}`),
      expected,
    );
  });

test("status exits with 1 after a rollout has broken a port everywhere, and with 0 if the port never had pods", async () => {
  for (const [steps, code, pattern] of [
    [["bb", "bbm", "-bm", "--mm"], 1, /PortUnavailable/],
    [["mm"], 0, /PortWithoutPods/],
  ] as const) {
    const imports = [{ imported: await play(steps) }];
    await using _ = await fakeCluster({ leader: { status: () => facts({ imports }) } });
    await expectCommand("status", code, pattern);
  }
});
