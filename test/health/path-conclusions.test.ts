import assert from "node:assert/strict";
import { test } from "node:test";
import { isOwnFaultUnlikely } from "../../src/health/conclusions.ts";
import {
  arePodsReached,
  explainPath,
  hasControl,
  isOwnFault,
  lastStreakOf,
  outlivesDaemon,
} from "../../src/health/path-conclusions.ts";
import { REST_GAP_MS } from "../../src/health/sampler.ts";
import type { Peer } from "../../src/health/scopes.ts";
import type { PathEvidence } from "../../src/model/path.ts";
import { fail, miss, respond, Scene, START_MS } from "./scene.ts";

type Change = (scene: Scene) => void;
type Part = "daemons" | "pods" | "control";
type Misses = Parameters<typeof miss>[1];

const scopeOf = (scene: Scene, part: Part) => (part === "control" ? scene.control : scene.peer[part]);
const failing =
  (part: Part, misses?: Misses): Change =>
  (scene) =>
    fail(scopeOf(scene, part), misses);
const blocked =
  (part: Part, misses?: Misses): Change =>
  (scene) =>
    miss(scopeOf(scene, part), misses);
const responding =
  (part: Part, atMs: number): Change =>
  (scene) =>
    respond(scopeOf(scene, part), atMs);
const withPeer =
  (fields: Partial<Peer>): Change =>
  ({ peer }) =>
    void Object.assign(peer, fields);
const withoutContact =
  (state?: Peer["state"], atMs?: number): Change =>
  (scene) =>
    scene.loseContact(state, atMs);
const withoutPods: Change = ({ peer, node }) => void peer.pods.nodes.delete(node);

const DAEMONS_FAIL = failing("daemons");
const BOTH_FAIL = [DAEMONS_FAIL, failing("pods")];
const WAS_BROKEN = withPeer({ evidence: "unresponsive" });
const RESTARTED = withPeer({ hadControl: true });

function sceneOf(changes: readonly Change[]): Scene {
  const scene = new Scene();
  for (const change of changes) change(scene);
  return scene;
}

/** Gossip last received something 1 s after the failure began, and it is now 5 s after. */
const PATHS: readonly (readonly [string, PathEvidence | undefined, ...Change[]])[] = [
  ["nothing was tried", undefined],
  ["daemons and pods fail", "unresponsive", ...BOTH_FAIL],
  ["gossip falls silent with them", "lost", failing("daemons", { fromMs: 1 }), failing("pods")],
  ["they fail in a suspect cluster", "lost", ...BOTH_FAIL, withoutContact("suspect")],
  ["they fail in a relayed cluster", "unresponsive", ...BOTH_FAIL, withPeer({ state: "relayed" })],
  [
    "relayed gossip falls silent with them",
    "lost",
    failing("daemons", { fromMs: 1 }),
    failing("pods"),
    withPeer({ state: "relayed" }),
  ],
  [
    "gossip falls silent with the pods, long after the daemons",
    "lost",
    failing("daemons", { fromMs: -50_000 }),
    failing("pods", { fromMs: 1 }),
  ],
  ["the pods respond", undefined, DAEMONS_FAIL, responding("pods", 0)],
  ["the pods have missed only once", undefined, DAEMONS_FAIL, failing("pods", { count: 1 })],
  ["the daemons have missed only once", undefined, failing("daemons", { count: 1 }), failing("pods")],
  ["no daemon has ever proved its identity", undefined, ...BOTH_FAIL, withPeer({ hasWorked: false })],
  ["the pods refuse", undefined, DAEMONS_FAIL, failing("pods", { result: "refused" })],
  ["the control pods fail too", undefined, ...BOTH_FAIL, failing("control")],
  [
    "the daemons fail, and there are no pods",
    "unresponsive",
    DAEMONS_FAIL,
    responding("pods", 0),
    withoutPods,
  ],
  [
    "the daemons fail, and no pod may be tried any more",
    "unresponsive",
    DAEMONS_FAIL,
    responding("pods", 0),
    ({ peer }) => void Object.assign(peer.pods, { areUsedUp: true }),
  ],
  [
    "the daemons refuse, and the pods were always silent",
    undefined,
    failing("daemons", { result: "refused" }),
    blocked("pods"),
  ],
  [
    "the daemons refuse, and the pods failed 10 s before",
    "unresponsive",
    failing("daemons", { result: "refused" }),
    failing("pods", { fromMs: -10_000 }),
  ],
  [
    "the daemons refuse, and the pods failed long before",
    undefined,
    failing("daemons", { result: "refused" }),
    failing("pods", { fromMs: -10_001 }),
  ],
  [
    "only daemons fail that returned 20 s ago",
    "unresponsive",
    DAEMONS_FAIL,
    withoutPods,
    withPeer({ returnedMs: START_MS - 15_000 }),
  ],
  [
    "only daemons fail that may have new addresses",
    undefined,
    DAEMONS_FAIL,
    withoutPods,
    withPeer({ returnedMs: START_MS - 14_999 }),
  ],
  ["the pods fail 10 s before the contact", "lost", failing("pods"), withoutContact("unreachable", 10_000)],
  ["the pods fail long before the contact", undefined, ...BOTH_FAIL, withoutContact("unreachable", 10_001)],
  ["the pods outlive the contact", "responsive", DAEMONS_FAIL, responding("pods", 0), withoutContact()],
  [
    "the pods fail before a daemon that shuts down",
    "unresponsive",
    responding("daemons", 0),
    failing("pods"),
    withoutContact("restarting"),
  ],
  ["it was broken, and nothing was tried since", "unresponsive", WAS_BROKEN, withoutContact()],
  ["it was lost, and nothing was tried since", "lost", withPeer({ evidence: "lost" })],
  ["it was broken, and a daemon responds", undefined, WAS_BROKEN, responding("daemons", 0)],
  ["it was broken, and a pod responds", undefined, WAS_BROKEN, responding("pods", 0)],
  [
    "it was broken, and the control pods failed with it",
    undefined,
    WAS_BROKEN,
    ...BOTH_FAIL,
    failing("control"),
  ],
  [
    "it was broken, and a control pod has missed once",
    "unresponsive",
    WAS_BROKEN,
    ...BOTH_FAIL,
    failing("control", { count: 1 }),
  ],
  [
    "it was broken, and the control pods fail much later",
    "unresponsive",
    WAS_BROKEN,
    ...BOTH_FAIL,
    responding("control", 2_000),
    blocked("control", { fromMs: 3_000 }),
  ],
  [
    "it worked before a restart just now",
    "responsive",
    withPeer({ evidence: "responsive" }),
    withoutContact("unknown", 3_001),
  ],
  [
    "it worked before a restart 2 s ago",
    undefined,
    withPeer({ evidence: "responsive" }),
    withoutContact("unknown", 3_000),
  ],
  ["nothing is known after a restart", undefined, withoutContact("unknown", 3_001)],
  [
    "the last response is much older than the loss of contact",
    undefined,
    withPeer({ evidence: "responsive" }),
    responding("pods", -60_000),
    withoutContact("suspect", 3_001),
  ],
];

for (const [situation, evidence, ...changes] of PATHS) {
  test(`explainPath finds ${evidence ?? "no evidence"} if ${situation}`, () => {
    const { peer, control } = sceneOf(changes);
    assert.equal(
      explainPath(peer, control, (atMs) => atMs <= START_MS + 1_000, START_MS + 5_000),
      evidence,
    );
  });
}

const OWN_FAULTS: readonly (readonly [string, boolean, ...Change[]])[] = [
  ["no control pod has ever responded", false, DAEMONS_FAIL, blocked("control")],
  ["the control pods failed 10 s earlier", true, DAEMONS_FAIL, failing("control", { fromMs: -10_000 })],
  ["the control pods failed long before", false, DAEMONS_FAIL, failing("control", { fromMs: -10_001 })],
  [
    "the control pods responded 2 s later",
    false,
    DAEMONS_FAIL,
    responding("control", 2_000),
    blocked("control", { fromMs: 3_000 }),
  ],
  [
    "the control pods are gone",
    false,
    DAEMONS_FAIL,
    failing("control"),
    ({ control }) => control.setAddresses([]),
  ],
  [
    "nothing has responded since a restart",
    true,
    RESTARTED,
    blocked("daemons"),
    blocked("control", { fromMs: -60_000 }),
  ],
  [
    "only the peer has responded since a restart",
    false,
    RESTARTED,
    DAEMONS_FAIL,
    blocked("control", { fromMs: -60_000 }),
  ],
  ["the daemons respond", false, failing("pods"), failing("control")],
];

for (const [situation, expected, ...changes] of OWN_FAULTS) {
  test(`isOwnFault is ${expected} if ${situation}`, () => {
    const { peer, control } = sceneOf(changes);
    assert.equal(isOwnFault(peer, control), expected);
  });
}

test("an own fault is neither certain nor unlikely until the control pods have a new result", () => {
  const { peer, control } = sceneOf([DAEMONS_FAIL, responding("control", 1_999)]);
  assert.equal(isOwnFault(peer, control), false);
  assert.equal(isOwnFaultUnlikely(control, peer, peer.daemons.streak!), false);
});

const CONTROLS: readonly (readonly [string, boolean, ...Change[]])[] = [
  ["a control pod responds", true, responding("control", 0)],
  ["none has ever responded", false],
  ["one responded before a restart", true, RESTARTED],
  ["the path is broken", false, responding("control", 0), WAS_BROKEN],
  [
    "the peer stopped responding soon after the control pods",
    true,
    failing("control"),
    responding("pods", 9_999),
  ],
  ["the peer's pods work without the control pods", false, failing("control"), responding("pods", 10_000)],
  [
    "the peer's daemons work without the control pods",
    false,
    failing("control"),
    responding("daemons", 10_000),
  ],
];

for (const [situation, expected, ...changes] of CONTROLS) {
  test(`hasControl is ${expected} if ${situation}`, () => {
    const { peer, control } = sceneOf(changes);
    assert.equal(hasControl(control, peer), expected);
  });
}

test("lastStreakOf chooses the later failure, and ignores pods that have never responded", () => {
  const startOf = (pods: Change) => lastStreakOf(sceneOf([DAEMONS_FAIL, pods]).peer)!.firstMs - START_MS;
  const pods = [
    failing("pods", { fromMs: 7 }),
    failing("pods", { fromMs: -7 }),
    blocked("pods", { fromMs: 7 }),
    responding("pods", 7),
  ];
  assert.deepEqual(pods.map(startOf), [7, 0, 0, 0]);
});

test("arePodsReached needs a recent refusal, a second after both the pods and the daemons began to miss", () => {
  const isReached = (refusedMs: number, lastMs: number, ...changes: readonly Change[]) => {
    const refusal = blocked("pods", { forMs: refusedMs, result: "refused" });
    return arePodsReached(sceneOf([refusal, blocked("pods", { forMs: lastMs }), ...changes]).peer);
  };
  assert.equal(arePodsReached(new Scene().peer), false);
  assert.deepEqual(
    [isReached(1_000, 11_000), isReached(999, 5_000), isReached(1_000, 11_001)],
    [true, false, false],
  );
  const afterDaemons = [3_000, 2_999].map((atMs) =>
    isReached(atMs, 5_000, failing("daemons", { fromMs: 2_000 })),
  );
  assert.deepEqual(afterDaemons, [true, false]);
});

test("outlivesDaemon accepts a response from just before the loss of contact, and none after 15 minutes", () => {
  const outlives = (okMs: number, count: number, nowMs = 5_000) => {
    const { peer } = sceneOf([
      withoutContact(),
      responding("pods", okMs),
      blocked("pods", { fromMs: 1, count }),
    ]);
    return outlivesDaemon(peer.pods, peer, START_MS + nowMs);
  };
  assert.deepEqual([outlives(-REST_GAP_MS - 400, 0), outlives(-REST_GAP_MS - 401, 0)], [true, false]);
  assert.deepEqual([outlives(0, 1), outlives(-1, 1), outlives(0, 9)], [true, false, false]);
  assert.deepEqual([outlives(0, 0, 899_999), outlives(0, 0, 900_000)], [true, false]);
});
