/** Each code that the table of problems marks as recorded reaches the history, from its real detector. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberView } from "../../../src/model/member.ts";
import { PROBLEMS, type ProblemCode } from "../../../src/model/problems.ts";
import { OUTSIDE_ANNOTATION, TERM_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import type { RecordedFacts } from "../../../src/problems/find-problems.ts";
import { facts, member, NOW_MS } from "../../http/facts.ts";
import { status } from "../../kubernetes/memory-api.ts";
import { EXPORTS, SLICES } from "../../kubernetes/world.ts";
import { CART, EAST, makeEndpoint, WEST } from "../../resolve/builders.ts";
import { memberRecord } from "../../sim/failover/gossip.ts";
import { RecordingCluster } from "./recording-cluster.ts";

const { self, dns, api } = facts();
const FINDINGS = [{ cause: "refuses", service: CART, address: "10.1.0.1:8080" }] as const;

function own(view: Partial<MemberView>): Partial<RecordedFacts> {
  return { members: [member(EAST, { self: true, ...view })] };
}

function refusalOf(reason: ProblemCode): Partial<RecordedFacts> {
  return own({ latestRefusals: new Map([[reason, { reason, message: "refused", atMs: NOW_MS }]]) });
}

/** The facts of the parts that have sockets, which the simulated daemon lacks. */
const FACTS: Partial<Record<ProblemCode, Partial<RecordedFacts>>> = {
  PathBroken: {
    members: [member(WEST, { path: { state: "broken", message: "", servicesInUse: 1, tried: [] } })],
  },
  PodRangesOverlap: {
    members: [member(WEST, { withheld: [{ reason: "PodRangesOverlap", count: 1, message: "" }] })],
  },
  EndpointsUnreachable: own({
    ownPods: { findings: FINDINGS, unexplained: [], silentPods: [], partlyOpenPorts: [], silentNodes: [] },
  }),
  NodePodsSilent: own({
    ownPods: { findings: [], unexplained: [], silentPods: [], partlyOpenPorts: [], silentNodes: ["a"] },
  }),
  NodeDown: { nodes: { responding: [], down: ["a"], inconclusive: [], blocked: [] } },
  ClusterLeft: own({ record: { ...memberRecord(EAST), state: "left" } }),
  ClusterLeaving: own({ record: { ...memberRecord(EAST), state: "leaving" } }),
  DuplicateClusterId: refusalOf("DuplicateClusterId"),
  KeyStolen: refusalOf("KeyStolen"),
  ImportWithdrawn: {
    withdrawnImports: [{ service: CART, atMs: NOW_MS, exporters: [WEST], isNamespaceDeleted: false }],
  },
  ClusterDnsNotForwarding: {
    dns: {
      ...dns,
      forwarding: [{ zone: "clusterset.local", state: "broken", reason: "NXDOMAIN", servers: [] }],
    },
  },
  DnsSelfCheckFailed: { dns: { ...dns, selfCheck: { ok: false, message: "no answer" } } },
  DnsNotSynced: { dns: { ...dns, synced: false }, self: { ...self, startedAtMs: 0 } },
  DnsTableFull: { dns: { ...dns, omissions: [{ service: CART, recordCount: 1, isTableFull: true }] } },
  ApiUnavailable: { api: { ...api, available: false } },
  NoSequencer: { self: { ...self, replica: { name: "a", cause: "refused", sinceMs: 0, siblings: [] } } },
  NotNumbered: { self: { ...self, numberingProblem: "the id is taken" } },
  RevocationsLost: { self: { ...self, memberPoliciesLost: true } },
  CertificateExpires: { self: { ...self, certificateNotAfterMs: NOW_MS } },
};

function claimTerm(east: RecordingCluster): void {
  east.api.edit(EXPORTS, CART, (object) =>
    Object.assign(object.metadata!, { annotations: { [TERM_ANNOTATION]: "1" } }),
  );
}

function delaySlices(east: RecordingCluster): void {
  east.api.fault = ({ resource }) =>
    resource === SLICES ? east.clock.sleep(50_000).then(() => undefined) : undefined;
}

function losePods(east: RecordingCluster): void {
  east.cluster.setPods(CART, []);
  east.setWest({ isReady: false });
}

const SCENES: Partial<Record<ProblemCode, (east: RecordingCluster) => void>> = {
  NothingReady: losePods,
  AttachedServiceDown: (east) => {
    east.cluster.annotate("cart", { "causeway.dev/attach": "cart" });
    losePods(east);
  },
  NoReachableEndpoint: (east) => {
    east.cluster.setPods(CART, []);
    east.setWest({ verdict: "unreachable" });
  },
  FailedEndpointsInUse: (east) => {
    east.cluster.annotate("cart", { "causeway.dev/attach": "cart" });
    const ownPods = [makeEndpoint("10.1.0.1", { node: "a" }), makeEndpoint("10.1.0.2", { node: "b" })];
    east.cluster.setPods(CART, ownPods);
    east.leader.daemon.kubernetes.controllers!.exports.nodes.setDown(new Set(["a"]));
  },
  OutsideNoAddress: (east) => east.cluster.serve(CART, false, { [OUTSIDE_ANNOTATION]: "LoadBalancer" }),
  ImportRefused: (east) => {
    east.api.fault = ({ resource }) => (resource === SLICES ? status(403, "Forbidden", "denied") : undefined);
    east.setWest({ isReady: false });
  },
  WrongEndpoints: (east) => {
    delaySlices(east);
    east.setWest({ isReady: false });
  },
  EndpointsMissing: (east) => {
    delaySlices(east);
    east.setWest({ pods: [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")] });
  },
  SecondPrimary: (east) => {
    east.setWest({ record: { claim: { term: 0 } } });
    claimTerm(east);
  },
  TermTied: (east) => {
    claimTerm(east);
    east.setWest({ record: { claim: { term: 1 }, followed: { term: 1, cluster: WEST } } });
  },
  TermForgotten: (east) => {
    const conditions = [{ type: "Primary", status: "False", reason: "Standby", message: "" }];
    east.api.edit(EXPORTS, CART, (object) => Object.assign(object, { status: { conditions } }));
  },
};

async function hasEntry(east: RecordingCluster, code: string): Promise<boolean> {
  return (await east.leader.recorder.report({})).entries.some(
    (entry) => entry.code === code && entry.lasting,
  );
}

test("every recorded code is staged here", () => {
  assert.deepEqual(
    [...Object.keys(FACTS), ...Object.keys(SCENES)].sort(),
    Object.entries(PROBLEMS)
      .flatMap(([code, { recorded }]) => (recorded ? code : []))
      .sort(),
  );
});

test("the recorded problems of the daemon, its peers and its nodes reach the history", async () => {
  await using east = new RecordingCluster();
  await east.start();
  for (const [code, staged] of Object.entries(FACTS)) {
    east.facts = staged;
    await east.pass(10);
    assert.ok(await hasEntry(east, code), code);
  }
});

for (const [code, stage] of Object.entries(SCENES))
  test(`${code} reaches the history`, async () => {
    await using east = new RecordingCluster();
    await east.start();
    stage(east);
    await east.pass(40);
    assert.ok(await hasEntry(east, code), (await east.lines()).join("\n"));
  });
