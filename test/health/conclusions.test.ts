import assert from "node:assert/strict";
import { test } from "node:test";
import {
  explainFailure,
  isConfirmed,
  isHiddenByPath,
  isRefusing,
  missingEvidence,
} from "../../src/health/conclusions.ts";
import { ClosedPort, Node, type Scope } from "../../src/health/scopes.ts";
import type { Cause } from "../../src/model/health.ts";
import { CART } from "../resolve/builders.ts";
import { fail, miss, respond, Scene, START_MS } from "./scene.ts";

const REFUSED = { result: "refused" } as const;
const CART_PORT = { service: CART, port: "http", family: "IPv4" } as const;

function explain({ peer, control, before }: Scene, scope: Scope) {
  return explainFailure(scope, peer, control, before);
}

test("isConfirmed needs 9 misses in 2 s, more misses on a lossy path, and 5 s for a load balancer", () => {
  for (const [kind, lossRatio, count, forMs] of [
    ["pods", 0, 9, 2_000],
    ["pods", 0.4, 21, 2_000],
    ["pods", 0.9, 30, 2_000],
    ["external", 0, 9, 5_000],
  ] as const) {
    const results = [
      { count, forMs },
      { count: count - 1, forMs },
      { count, forMs: forMs - 1 },
      { count: 0 },
    ].map((misses) => {
      const { peer, group, pod } = new Scene();
      group.kind = kind;
      peer.lossRatio = lossRatio;
      miss(pod, misses);
      return isConfirmed(pod, peer);
    });
    assert.deepEqual(results, [true, false, false, false], `${kind}, loss ${lossRatio}`);
  }
});

test("isRefusing needs more refusals than other misses", () => {
  const { pod } = new Scene();
  miss(pod, { count: 5 });
  miss(pod, { count: 5, ...REFUSED });
  assert.equal(isRefusing(pod), false);
  miss(pod, { count: 1, ...REFUSED });
  assert.equal(isRefusing(pod), true);
});

test("explainFailure blames a silent pod only if another one still responds 2 s later", () => {
  const scene = new Scene();
  const { pod, group } = scene;
  fail(pod);
  scene.keepResponding(group, 1_999);
  assert.equal(explain(scene, pod), undefined);
  scene.keepResponding(group, 2_000);
  assert.deepEqual(explain(scene, pod), { cause: "silent", ...CART_PORT, address: "10.2.0.1:8080" });
  miss(group, { fromMs: 3_000, count: 1 });
  assert.equal(explain(scene, pod), undefined);
});

test("explainFailure trusts no response for 10 s after all pods of the service were silent", () => {
  const scene = new Scene();
  fail(scene.pod);
  scene.group.blockedMs = START_MS;
  const causes = [9_999, 10_000].map((untilMs) => {
    scene.keepResponding(scene.group, untilMs);
    return explain(scene, scene.pod)?.cause;
  });
  assert.deepEqual(causes, [undefined, "silent"]);
});

test("explainFailure keeps the finding of a pod until all pods of its service are silent", () => {
  const scene = Object.assign(new Scene(), { before: { cause: "silent" } });
  fail(scene.pod);
  assert.equal(explain(scene, scene.pod)?.cause, "silent");
  miss(scene.group);
  assert.equal(explain(scene, scene.pod), undefined);
  miss(scene.group, { count: 10, ...REFUSED });
  assert.equal(explain(scene, scene.pod)?.cause, "silent");
});

const stored = (cause: Cause, isInContact: boolean) => (scene: Scene) => {
  scene.before = { cause };
  if (!isInContact) scene.loseContact("unknown");
};

for (const [situation, cause, change] of [
  ["an ICMP error came", "noRoute", ({ pod }: Scene) => miss(pod, { count: 1, result: "rejected" })],
  ["its cluster is unreachable", "noRoute", (scene: Scene) => scene.loseContact()],
  ["the path is broken", "noRoute", ({ peer }: Scene) => Object.assign(peer, { evidence: "lost" })],
  ["it is a load balancer", "noRoute", ({ group }: Scene) => Object.assign(group, { kind: "external" })],
  ["it was dead before a restart", "noRoute", stored("noRoute", false)],
  ["it was silent before a restart", "silent", stored("silent", false)],
  ["it was dead, and its cluster is back", "silent", stored("noRoute", true)],
] as const) {
  test(`explainFailure gives a silent endpoint the cause ${cause} if ${situation}`, () => {
    const scene = new Scene();
    fail(scene.pod);
    scene.keepResponding();
    change(scene);
    assert.equal(explain(scene, scene.pod)?.cause, cause);
  });
}

test("explainFailure believes refusals, except at an unused port and at a load balancer that has never accepted", () => {
  for (const [kind, hasAccepted, usedPorts, cause] of [
    ["pods", false, ["http"], "refuses"],
    ["pods", false, [], undefined],
    ["external", true, ["http"], "refuses"],
    ["external", false, ["http"], undefined],
  ] as const) {
    const scene = new Scene();
    const { pod, group } = scene;
    group.kind = kind;
    group.service.usedPorts = usedPorts;
    if (hasAccepted) respond(group);
    for (const scope of [pod, group]) miss(scope, REFUSED);
    assert.deepEqual([explain(scene, pod)?.cause, explain(scene, group)?.cause], [cause, cause]);
  }
});

test("explainFailure still blames a port for 10 s after its last refusal, although timeouts outnumber the refusals", () => {
  const causeAfter = (forMs: number, cause: Cause) => {
    const scene = Object.assign(new Scene(), { before: { cause } });
    miss(scene.group, { count: 1, forMs: 0, ...REFUSED });
    miss(scene.group, { forMs });
    return explain(scene, scene.group)?.cause;
  };
  assert.deepEqual(
    [causeAfter(10_000, "refuses"), causeAfter(10_001, "refuses"), causeAfter(10_000, "noRoute")],
    ["refuses", undefined, undefined],
  );
});

const daemonsFail =
  (fromMs: number, count = 9) =>
  ({ peer }: Scene) =>
    fail(peer.daemons, { fromMs, count });
const contactEnds = (state: Scene["peer"]["state"], atMs: number) => (scene: Scene) =>
  scene.loseContact(state, atMs);
const setKind = ({ group }: Scene) => Object.assign(group, { kind: "external" });

for (const [situation, isBlamed, ...changes] of [
  ["the daemons respond", false],
  ["the daemons failed 10 s earlier", true, daemonsFail(-10_000)],
  ["the daemons failed over 10 s earlier", false, daemonsFail(-10_001)],
  ["the daemons failed over 10 s later", false, daemonsFail(10_001)],
  ["the daemons have missed only once", false, daemonsFail(0, 1)],
  [
    "no daemon has ever proved its identity",
    false,
    daemonsFail(0),
    ({ peer }: Scene) => Object.assign(peer, { hasWorked: false }),
  ],
  [
    "no other pod responds",
    false,
    daemonsFail(0),
    ({ peer }: Scene) => Object.assign(peer.pods, { okMs: START_MS + 1_999 }),
  ],
  ["the control pods failed too", false, daemonsFail(0), ({ control }: Scene) => fail(control)],
  ["the peer is only suspect", false, daemonsFail(0), contactEnds("suspect", 0)],
  ["the peer became unreachable 10 s later", true, contactEnds("unreachable", 10_000)],
  ["the peer became unreachable over 10 s later", false, contactEnds("unreachable", 10_001)],
  ["the peer restarts", true, contactEnds("restarting", 0)],
  ["it was blamed, and the daemons still miss", true, stored("noRoute", true), daemonsFail(60_000, 1)],
  ["it was blamed, and there is no contact yet", true, stored("noRoute", false)],
  ["it was blamed, but the daemons are back", false, stored("noRoute", true)],
  ["it only refused before a restart", false, stored("refuses", false)],
  ["it is behind a load balancer", true, setKind],
] as const) {
  test(`explainFailure ${isBlamed ? "blames" : "does not blame"} a wholly silent service if ${situation}`, () => {
    const scene = new Scene();
    fail(scene.group);
    respond(scene.peer.pods, 2_000);
    for (const change of changes) change(scene);
    const evidence = scene.group.kind === "external" ? "earlierResponses" : "daemons";
    assert.deepEqual(
      explain(scene, scene.group),
      isBlamed ? { cause: "noRoute", evidence, ...CART_PORT } : undefined,
    );
  });
}

test("explainFailure does not blame a service that has never responded, nor the daemons as such", () => {
  const scene = new Scene();
  miss(scene.group);
  fail(scene.peer.daemons);
  respond(scene.peer.pods, 2_000);
  assert.deepEqual([explain(scene, scene.group), explain(scene, scene.peer.daemons)], [undefined, undefined]);
});

/** The node and its pod of shop/cart are silent. */
function silentNode(): Scene {
  const scene = new Scene();
  fail(scene.node);
  fail(scene.pod);
  return scene;
}

const WHOLE_NODE = { cause: "noRoute", node: "node-1", evidence: "otherNodes" } as const;
const ONLY_SHOP = { cause: "silent", node: "node-1", evidence: "otherNodes", namespace: "shop" } as const;

test("explainFailure blames a node for one namespace, and for all once a second one is silent there", () => {
  const scene = silentNode();
  assert.equal(explain(scene, scene.node), undefined);
  scene.keepResponding();
  const bank = scene.addGroup("bank");
  const other = scene.addPod(bank, scene.node);
  scene.keepResponding(bank);
  assert.deepEqual(explain(scene, scene.node), ONLY_SHOP);
  fail(other);
  assert.deepEqual(explain(scene, scene.node), WHOLE_NODE);
  miss(other, { count: 10, ...REFUSED });
  assert.deepEqual(explain(scene, scene.node), ONLY_SHOP);
});

test("explainFailure counts a service that is only on a silent node, if it failed with the node and no pod elsewhere did", () => {
  const explainWith = ({ hasWorked = true, fromMs = 0, othersUntilMs = 2_000, elsewhere = "nothing" }) => {
    const scene = silentNode();
    scene.keepResponding();
    respond(scene.peer.pods, othersUntilMs);
    const [bank, other] = [scene.addGroup("bank"), new Node("node-2")];
    scene.peer.pods.nodes.add(other);
    (hasWorked ? fail : miss)(scene.addPod(bank, scene.node), { fromMs });
    if (elsewhere === "a replica") scene.addPod(bank, other);
    if (elsewhere === "a VM") scene.addPod(bank, undefined);
    const silenceMs = { "a new silence": -10_000, "an old silence": -10_001 }[elsewhere];
    if (silenceMs) fail(scene.addPod(scene.addGroup("blog"), other), { fromMs: silenceMs });
    return explain(scene, scene.node);
  };
  for (const change of [{}, { elsewhere: "an old silence" }])
    assert.deepEqual(explainWith(change), WHOLE_NODE);
  for (const change of [
    { hasWorked: false },
    { fromMs: -1 },
    { othersUntilMs: 1_999 },
    { elsewhere: "a replica" },
    { elsewhere: "a VM" },
    { elsewhere: "a new silence" },
  ])
    assert.deepEqual(explainWith(change), ONLY_SHOP, JSON.stringify(change));
});

test("explainFailure remembers the namespace and the pods that first showed the failure of a node", () => {
  const scene = silentNode();
  const before = { ...ONLY_SHOP, namespace: "bank", pods: ["10.2.9.1"] };
  scene.before = before;
  assert.deepEqual(explain(scene, scene.node), before);
  scene.keepResponding();
  assert.deepEqual(explain(scene, scene.node), { ...WHOLE_NODE, pods: before.pods });
});

test("explainFailure ends the finding of a node if all its services are silent on other nodes, without another cause", () => {
  const scene = Object.assign(silentNode(), { before: WHOLE_NODE });
  const { node, group, peer } = scene;
  const isKept = () => explain(scene, node) !== undefined;
  fail(group);
  assert.deepEqual(explain(scene, node), WHOLE_NODE);
  const elsewhere = scene.addPod(group, new Node("node-2"));
  assert.equal(isKept(), false);
  for (const explained of [elsewhere, elsewhere.node!]) {
    peer.findings.set(explained, { cause: "noRoute" });
    assert.equal(isKept(), true);
    peer.findings.clear();
  }
  fail(scene.addPod(scene.addGroup("bank"), node));
  assert.equal(isKept(), true);
  node.targets = [];
  assert.equal(isKept(), true);
});

test("explainFailure ends the finding for one namespace on a node when its service is wholly silent", () => {
  const scene = Object.assign(silentNode(), { before: ONLY_SHOP });
  fail(scene.group);
  assert.equal(explain(scene, scene.node), undefined);
});

test("explainFailure lets a closed port decide whether a silent node is overloaded or has no route", () => {
  const scene = silentNode();
  const causeAfter = (cause: Cause) =>
    explain(Object.assign(scene, { before: { ...ONLY_SHOP, cause } }), scene.node)?.cause;
  assert.deepEqual([causeAfter("silent"), causeAfter("noRoute")], ["silent", "noRoute"]);
  scene.node.closedPort = new ClosedPort(scene.pod);
  respond(scene.node.closedPort, 1);
  assert.equal(causeAfter("noRoute"), "silent");
  miss(scene.node.closedPort, { fromMs: 2 });
  assert.equal(causeAfter("silent"), "noRoute");
});

test("missingEvidence names the service of a silent pod, until that has a result", () => {
  const scene = new Scene();
  const { pod, group, peer } = scene;
  assert.deepEqual(missingEvidence(pod, peer), []);
  fail(pod);
  assert.deepEqual(missingEvidence(pod, peer), [group]);
  scene.keepResponding();
  assert.deepEqual(missingEvidence(pod, peer), []);
  miss(group, { fromMs: 3_000 });
  assert.deepEqual(missingEvidence(pod, peer), []);
  assert.deepEqual(missingEvidence(group, peer), [peer.pods]);
  respond(peer.pods, 5_000);
  assert.deepEqual(missingEvidence(group, peer), []);
});

test("missingEvidence names silent services of two namespaces for a node", () => {
  const scene = silentNode();
  const add = (namespace: string) => scene.addPod(scene.addGroup(namespace), scene.node);
  add("working");
  fail(add("refusing"), REFUSED);
  for (const namespace of ["shop", "bank", "third"]) fail(add(namespace));
  const names = missingEvidence(scene.node, scene.peer).map((each) =>
    "namespace" in each ? each.namespace : each,
  );
  assert.deepEqual(names, ["shop", "bank"]);
});

test("isHiddenByPath hides all failures behind a broken path, except those of some VMs of a service", () => {
  const { peer, group, pod, node } = new Scene();
  const areHidden = () => [node, pod].map((scope) => isHiddenByPath(scope, peer));
  assert.deepEqual(areHidden(), [false, false]);
  peer.evidence = "unresponsive";
  assert.deepEqual(areHidden(), [true, true]);
  group.kind = "other";
  assert.deepEqual(areHidden(), [true, false]);
  fail(group);
  assert.deepEqual(areHidden(), [true, true]);
});
