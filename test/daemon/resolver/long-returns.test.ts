/** Scenes that last beyond `hold.returnSeconds`. A pod serves up to 1 unit of load, and loses the rest of what kube-proxy sends it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import { importProblems } from "../../../src/problems/service-problems.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { EAST } from "../../resolve/builders.ts";
import { countInUse, ReturningService } from "./return-fixture.ts";

const TICK_SECONDS = 5;
/** 18 requests per second, of which a pod serves 6.7. */
const LOAD = 2.7;
const WARNING =
  /^ReturnToFewPods: .*raise minReady in the policy, or run: causeway drain east --service shop\/cart/;

/** Returns the pods of the clusters for the next tick. @param loads the load on all pods of each cluster */
type React = (loads: readonly number[], second: number) => readonly string[];

/** @returns the part of the requests that were lost, and the part that was lost without a warning */
async function run(service: ReturningService, load: number, seconds: number, react: React = () => []) {
  const result = { lost: 0, lostUnwarned: 0 };
  for (let second = 0; second < seconds; second += TICK_SECONDS) {
    const counts = countInUse(service.cart!);
    const inUse = counts.reduce((a, b) => a + b);
    const lost = (Math.max(0, 1 - inUse / load) * TICK_SECONDS) / seconds;
    result.lost += lost;
    if (lost > 0 && !WARNING.test(service.condition)) result.lostUnwarned += lost;
    await service.wait(TICK_SECONDS);
    await service.setPods(
      ...react(
        counts.map((count) => (load * count) / inUse),
        second,
      ),
    );
  }
  return result;
}

/** A HorizontalPodAutoscaler with a target of 60 %, a period of 15 s and Kubernetes' default behaviour. Pods start in 30 s. */
class Autoscaler {
  /** When each pod is ready. */
  readonly #pods: number[];
  /** The recommendations of the last five minutes. */
  #recent: readonly number[] = [];

  constructor(count: number) {
    this.#pods = Array<number>(count).fill(0);
  }

  tick(load: number, second: number): string {
    const pods = this.#pods;
    if (second % 15 === 0) {
      const needed = Math.min(load, pods.filter((readyAt) => readyAt <= second).length) / 0.6;
      const isTolerated = Math.abs(needed / pods.length - 1) <= 0.1;
      this.#recent = [...this.#recent.slice(-19), isTolerated ? pods.length : Math.ceil(needed)];
      const wanted = Math.max(2, ...this.#recent);
      pods.splice(wanted);
      while (pods.length < wanted) pods.push(second + 30);
    }
    return pods.map((readyAt) => (readyAt <= second ? "r" : "f")).join("");
  }
}

async function growBack(rules: Partial<FailoverRules>): Promise<{ lost: number; service: ReturningService }> {
  const service = await new ReturningService().start(["r".repeat(30), "r".repeat(30)], rules);
  await service.setDrained(EAST);
  await service.wait(300);
  await service.setPods("rr");
  await service.wait(3_600);
  await service.setDrained(undefined);
  const scalers = [new Autoscaler(2), new Autoscaler(30)];
  const { lost } = await run(service, 0.6 * 30, 1_500, (loads, second) =>
    scalers.map((each, at) => each.tick(loads[at]!, second)),
  );
  return { lost, service };
}

test("a drained cluster that has shrunk from 30 pods to 2 grows back without a loss", async () => {
  const { lost, service } = await growBack({});
  assert.equal(lost, 0);
  assert.match(await service.wait(0), /^(2[89]|3\d) \+ 0$/);
  assert.match(service.condition, /^InEffect/);
  assert.ok((await growBack({ returnMs: 0 })).lost > 0, "the scene is harmless without the rule");
});

for (const [advice, follow] of [
  [
    "minReady",
    (service: ReturningService) => service.usePolicy({ ...service.policies[0]!.rules, minReady: 4 }),
  ],
  ["a drain", (service: ReturningService) => service.setDrained(EAST)],
] as const) {
  test(`one pod beside five Pending ones causes a warning before any loss, and ${advice} ends the losses`, async () => {
    const service = await new ReturningService().start();
    await service.play("ffffff", "", "r");
    assert.match(service.condition, WARNING);
    assert.equal((await run(service, LOAD, 450)).lost, 0);
    const { lost, lostUnwarned } = await run(service, LOAD, 450);
    assert.ok(lost > 0.4 && lostUnwarned === 0, `${lost}, ${lostUnwarned}`);
    await follow(service);
    assert.equal((await run(service, LOAD, 900)).lost, 0);
    assert.match(service.condition, /^InEffect/);
  });

  test(`ActivePassive warns whenever it returns to one pod that fails under the load, and ${advice} ends the losses`, async () => {
    const service = await new ReturningService().start(undefined, { mode: "activePassive" });
    await service.play("ffffff", "rfffff");
    const failIfOverloaded: React = ([east]) => [east! > 1 ? "ffffff" : "rfffff"];
    const { lost, lostUnwarned } = await run(service, LOAD, 1_500, failIfOverloaded);
    assert.ok(lost > 0 && lostUnwarned === 0, `${lost}, ${lostUnwarned}`);
    await follow(service);
    assert.equal((await run(service, LOAD, 900, failIfOverloaded)).lost, 0);
  });
}

test("the warning about a tier that has shrunk on purpose ends after twice returnSeconds, and so does its former size", async () => {
  const service = await new ReturningService().start();
  await service.play("", "r");
  await service.wait(1_180);
  assert.match(service.condition, WARNING);
  await service.wait(20);
  assert.match(service.condition, /^InEffect/);
  assert.equal(await service.play("f", "r"), "0 + 6, 1 + 0");
});

test("explain has the warning, and under the default policy it is a problem of the service", async () => {
  const service = await new ReturningService().start();
  await service.play("", "r");
  const cart = service.cart!;
  assert.match(explain(cart).warnings!.join(), /^east is in failback: 1 of 6 pods/);
  const imported = { ...cart, failover: { ...cart.failover!, source: { kind: "default" } } } as const;
  assert.deepEqual(
    importProblems({ imported }).map(({ code }) => code),
    ["ReturnToFewPods"],
  );
});
