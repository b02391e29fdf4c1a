import assert from "node:assert/strict";
import { test } from "node:test";
import type { Keeps } from "../services.ts";
import { Judge, type Rule, type Source } from "./judge.ts";
import type { Answer } from "./views.ts";

const PODS = ["a", "b"];
const REPLICA = { cluster: "east", replica: "east-2" };

/** A judge that has seen one service with the right value. */
class Scene {
  exported: readonly string[] = PODS;
  tier = "east";
  readonly rules: Rule[] = [];
  readonly judge: Judge = new Judge(
    () => this.#nowMs,
    ({ rule }) => this.rules.push(rule),
  );
  readonly #observe: (found: Answer) => void;
  #nowMs = 0;

  constructor(keeps: Keeps, source: Source = { cluster: "east" }, isEndpoints = true) {
    this.#observe = (found) =>
      this.judge.observe(
        source,
        { name: "cart", keeps },
        { what: "answer", isEndpoints, found, expected: this.exported, tier: this.tier },
      );
    this.judge.start();
    this.#observe(PODS);
  }

  /** Shows the judge a value once a second. @returns the broken rules */
  show(found: Answer, seconds = 1, warnings: readonly string[] = ["ApiUnavailable"]): readonly Rule[] {
    for (let second = 0; second < seconds; second += 1) {
      this.#nowMs += 1_000;
      this.#observe(found);
      for (const difference of this.judge.lasting()) this.judge.observeWarnings(difference, warnings);
    }
    return this.rules;
  }
}

test("Judge reports an endpoint that an unchanged service loses, even for a moment and during a fault", () => {
  const scene = new Scene("all endpoints");
  scene.judge.beginFault(["west"]);
  assert.deepEqual(scene.show(["a"]), ["lost"]);
});

test("Judge lets a rolling service change its endpoints, but not lose all, or change its IP", () => {
  assert.deepEqual(new Scene("some endpoints").show(["c"]), []);
  assert.deepEqual(new Scene("some endpoints").show([]), ["lost"]);
  assert.deepEqual(new Scene("some endpoints", REPLICA, false).show(["c"]), ["lost"]);
});

test("Judge counts a DNS error as a loss, and silence only as wrong", () => {
  assert.deepEqual(new Scene("all endpoints", REPLICA).show("an error"), ["lost"]);
  assert.deepEqual(new Scene("all endpoints", REPLICA).show("no response", 125), ["stale"]);
});

test("Judge allows a failover until two minutes after the paths to pods have returned", () => {
  const scene = new Scene("all endpoints");
  {
    using _fault = scene.judge.beginFault(["east"]);
    scene.show(["a"], 200);
  }
  scene.show(["a"], 100);
  assert.deepEqual(scene.show(PODS, 20), []);
  assert.deepEqual(scene.show(["a"]), ["lost"]);
});

test("Judge lets another fault delay a failback, but allows no further loss", () => {
  for (const [found, rule] of [
    [["a"], "stale"],
    [["b"], "lost"],
  ] as const) {
    const scene = new Scene("all endpoints");
    {
      using _cut = scene.judge.beginFault(["east"]);
      scene.show(["a"]);
    }
    {
      using _outage = scene.judge.beginFault();
      assert.deepEqual(scene.show(["a"], 200), []);
    }
    assert.equal(scene.show(found, 125)[0], rule);
  }
});

test("Judge lets a delayed failback happen in steps", () => {
  const scene = new Scene("all endpoints");
  {
    using _cut = scene.judge.beginFault(["east"]);
    scene.show(["c"]);
  }
  using _outage = scene.judge.beginFault();
  scene.show(["c"], 200);
  assert.deepEqual(scene.show(["a", "c"]), []);
  assert.deepEqual(scene.show(["c"]), ["lost"]);
});

test("Judge lets a rolling service lose all endpoints once and briefly, if its exporter had none", () => {
  const emptied = (): Scene => {
    const scene = new Scene("some endpoints");
    scene.exported = [];
    scene.show(PODS);
    scene.exported = PODS;
    scene.judge.beginFault();
    assert.deepEqual(scene.show([]), []);
    return scene;
  };
  assert.deepEqual(emptied().show([], 125), ["lost"]);
  assert.deepEqual(emptied().show("an error"), ["lost"]);
  const refilled = emptied();
  refilled.show(PODS);
  assert.deepEqual(refilled.show([]), ["lost"]);
});

test("Judge excuses no loss by an empty exporter once the importer has been right again", () => {
  const scene = new Scene("some endpoints");
  scene.judge.beginFault();
  scene.exported = [];
  scene.show(PODS);
  scene.exported = ["c"];
  assert.deepEqual(scene.show(["c"]), []);
  assert.deepEqual(scene.show([]), ["lost"]);
});

test("Judge gives an emptied service 40 s to get its new endpoints if there is no fault", () => {
  const scene = new Scene("some endpoints");
  scene.exported = [];
  scene.show(PODS);
  scene.exported = ["c"];
  assert.deepEqual(scene.show([], 40), []);
  assert.deepEqual(scene.show([]), ["lost"]);
});

/** The view has followed the replacement of pod `a` by pod `c`. */
function afterReplacement(source?: Source): Scene {
  const scene = new Scene("some endpoints", source);
  scene.exported = ["b", "c"];
  assert.deepEqual(scene.show(PODS, 5), []);
  scene.show(["b", "c"]);
  return scene;
}

test("Judge reports a replaced pod that returns, even for a moment and during a fault", () => {
  for (const source of [{ cluster: "east" }, REPLICA]) {
    const scene = afterReplacement(source);
    scene.judge.beginFault(["east"]);
    assert.deepEqual(scene.show(["a", "b", "c"]), ["returned"]);
  }
});

test("Judge lets a pod return that its exporter has again", () => {
  const scene = afterReplacement();
  scene.exported = PODS;
  assert.deepEqual(scene.show(PODS), []);
});

test("Judge lets a deleted pod return with a tier whose changes the view has never shown", () => {
  const scene = new Scene("some endpoints");
  scene.exported = ["b", "c"];
  scene.show(PODS);
  [scene.tier, scene.exported] = ["west", ["w"]];
  scene.show(["w"]);
  [scene.tier, scene.exported] = ["east", ["b", "c"]];
  assert.deepEqual(scene.show(PODS), []);
});

test("Judge lets a deleted pod return after a restart of the replica", () => {
  const scene = afterReplacement(REPLICA);
  scene.show("no response");
  assert.deepEqual(scene.show(PODS), []);
});

test("Judge lets deleted pods return until two minutes after a restore of etcd", () => {
  const scene = afterReplacement();
  {
    using fault = scene.judge.beginFault();
    fault.restoresEtcd();
  }
  assert.deepEqual(scene.show(PODS, 100), []);
  scene.show(["b", "c"], 21);
  scene.exported = ["c", "d"];
  scene.show(["c", "d"]);
  assert.deepEqual(scene.show(["b", "c"]), ["returned"]);
});

test("Judge reports what is still wrong two minutes after the healing", () => {
  const scene = new Scene("nothing");
  {
    using _fault = scene.judge.beginFault();
    scene.show([], 200);
  }
  assert.deepEqual(scene.show([], 120), []);
  assert.deepEqual(scene.show([]), ["stale"]);
});

test("Judge starts the deadline again after a right result", () => {
  const scene = new Scene("nothing");
  scene.show([], 100, []);
  scene.show(PODS);
  assert.deepEqual(scene.show([], 100, []), []);
});

test("Judge applies the deadline during one fault that must be survived, except to the affected replica", () => {
  const play = (source: Source, replicas: readonly string[]): readonly Rule[] => {
    const scene = new Scene("nothing", source);
    for (const replica of replicas) scene.judge.beginFault().mustBeSurvived(replica);
    return scene.show([], 125);
  };
  assert.deepEqual(play({ cluster: "east" }, ["east-2"]), ["stale"]);
  assert.deepEqual(play(REPLICA, ["east-3"]), ["stale"]);
  assert.deepEqual(play(REPLICA, ["east-2"]), []);
  assert.deepEqual(play({ cluster: "east" }, ["east-2", "east-3"]), []);
});

test("Judge requires a warning after two minutes, also during a fault", () => {
  const scene = new Scene("nothing", REPLICA);
  scene.judge.beginFault();
  assert.deepEqual(scene.show([], 120, []), []);
  assert.deepEqual(scene.show([], 2, []), ["unreported"]);
});

test("Judge lets a warning end only shortly before the correction", () => {
  const scene = new Scene("nothing", REPLICA);
  scene.judge.beginFault();
  scene.show([], 130);
  assert.deepEqual(scene.show([], 40, []), []);
  assert.deepEqual(scene.show([], 1, []), ["unreported"]);
});
