import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConflictReason } from "../../../src/model/imported-service.ts";
import type { ServiceRecord } from "../../../src/model/record.ts";
import { conflictCondition } from "../../../src/resolve/outputs/desired-import-and-service.ts";
import { EAST, HTTP, makeState, NORTH, resolve, WEST } from "../builders.ts";

const OLD_MS = Date.UTC(2026, 4, 1, 10);
const YOUNG_MS = OLD_MS + 1_000;

interface Case {
  readonly reason: ConflictReason;
  readonly old: Partial<ServiceRecord>;
  readonly young: Partial<ServiceRecord>;
  /** Texts that the message must contain: the field and both values. */
  readonly reported: readonly string[];
}

const CASES: readonly Case[] = [
  {
    reason: "PortConflict",
    old: { ports: [HTTP] },
    young: { ports: [{ ...HTTP, port: 81 }] },
    reported: [
      "ports",
      "http:80/TCP",
      "http:81/TCP",
      'http:81/TCP of "west" is left out: the name "http" is taken',
    ],
  },
  {
    reason: "PortConflict",
    old: { ports: [HTTP] },
    young: { ports: [{ ...HTTP, appProtocol: "kubernetes.io/h2c" }] },
    reported: ["http:80/TCP (kubernetes.io/h2c)"],
  },
  {
    reason: "TypeConflict",
    old: {},
    young: { type: "Headless" },
    reported: ["type", "ClusterSetIP", "Headless"],
  },
  {
    reason: "SessionAffinityConflict",
    old: {},
    young: { sessionAffinity: "ClientIP", sessionAffinityTimeoutSeconds: 10 },
    reported: ["sessionAffinity", "None", "ClientIP"],
  },
  {
    reason: "SessionAffinityConfigConflict",
    old: { sessionAffinity: "ClientIP", sessionAffinityTimeoutSeconds: 10 },
    young: { sessionAffinity: "ClientIP", sessionAffinityTimeoutSeconds: 20 },
    reported: ["sessionAffinityConfig.clientIP.timeoutSeconds", "10", "20"],
  },
  {
    reason: "LabelsConflict",
    old: { labels: [["team", "a"]] },
    young: { labels: [["owner", "b"]] },
    reported: ["exportedLabels", "team=a", "owner=b"],
  },
  {
    reason: "AnnotationsConflict",
    old: { annotations: [["note", "x".repeat(500)]] },
    young: {},
    reported: ["exportedAnnotations", "xxx…", "none"],
  },
  {
    reason: "InternalTrafficPolicyConflict",
    old: {},
    young: { internalTrafficPolicy: "Local" },
    reported: ["internalTrafficPolicy", "Cluster", "Local"],
  },
  {
    reason: "TrafficDistributionConflict",
    old: { trafficDistribution: "PreferClose" },
    young: {},
    reported: ["trafficDistribution", "PreferClose", "unset"],
  },
  {
    reason: "IPFamilyConflict",
    old: { ipFamilies: ["IPv4"] },
    young: { ipFamilies: ["IPv6"] },
    reported: ["ipFamilies", "IPv4", "IPv6"],
  },
];

for (const { reason, old, young, reported } of CASES) {
  test(`findConflicts reports ${reason} with field, values and winner (${reported.at(-1)})`, () => {
    const states = [
      makeState(EAST, { exportedAtMs: OLD_MS, ...old }),
      makeState(WEST, { exportedAtMs: YOUNG_MS, ...young }),
      makeState(NORTH, { exportedAtMs: YOUNG_MS + 1, ...old }),
    ];
    const { conflicts } = resolve(states);
    assert.deepEqual(
      conflicts.map((conflict) => conflict.reason),
      [reason],
    );
    const message = conflicts[0]!.message;
    const always = [
      'cluster "east"',
      'cluster "west"',
      '"east", the oldest export (2026-05-01T10:00:00Z)',
      "1/3 clusters disagree",
    ];
    for (const part of [...reported, ...always]) assert.ok(message.includes(part), `${part}: ${message}`);
  });
}

test("findConflicts reports different ports that can be merged (KEP-1645, Service Port)", () => {
  const more = [HTTP, { name: "grpc", protocol: "TCP", port: 90 }] as const;
  const { conflicts, ports } = resolve([
    makeState(EAST, { exportedAtMs: 1 }),
    makeState(WEST, { ports: more }),
  ]);
  assert.deepEqual(ports, more);
  assert.deepEqual(
    conflicts.map(({ reason }) => reason),
    ["PortConflict"],
  );
});

const NO_CONFLICT: readonly {
  readonly title: string;
  readonly records: readonly Partial<ServiceRecord>[];
}[] = [
  { title: "one exporter", records: [{ ipFamilies: ["IPv6"], labels: [["a", "b"]] }] },
  { title: "equal exports of different age", records: [{ exportedAtMs: 1 }, { exportedAtMs: 2 }] },
  {
    title: "ports in another order",
    records: [
      { ports: [HTTP, { name: "grpc", protocol: "TCP", port: 90 }] },
      { ports: [{ name: "grpc", protocol: "TCP", port: 90 }, HTTP] },
    ],
  },
  {
    title: "two names for one trafficDistribution (KEP-3015)",
    records: [{ trafficDistribution: "PreferClose" }, { trafficDistribution: "PreferSameZone" }],
  },
  {
    title: "overlapping IP families, because the common ones reach every endpoint",
    records: [{ ipFamilies: ["IPv4", "IPv6"] }, { ipFamilies: ["IPv4"] }],
  },
];

for (const { title, records } of NO_CONFLICT) {
  test(`findConflicts ignores ${title}`, () => {
    const clusters = [EAST, WEST];
    const imported = resolve(records.map((record, at) => makeState(clusters[at]!, record)));
    assert.deepEqual(imported.conflicts, []);
    assert.deepEqual(conflictCondition(imported), {
      type: "Conflict",
      status: "False",
      reason: "NoConflicts",
      message: "",
    });
  });
}

test("findConflicts ignores the timeout if only one export has session affinity", () => {
  const sticky = { sessionAffinity: "ClientIP", sessionAffinityTimeoutSeconds: 10 } as const;
  const { conflicts } = resolve([makeState(EAST), makeState(WEST, sticky)]);
  assert.deepEqual(
    conflicts.map(({ reason }) => reason),
    ["SessionAffinityConflict"],
  );
});

test("findConflicts reports when the cluster id decided between exports of equal age", () => {
  const { conflicts } = resolve([makeState(WEST, { type: "Headless" }), makeState(EAST)]);
  assert.match(conflicts[0]!.message, /follows "east".*first by cluster id among equals$/);
});

test("findConflicts shows an invalid age as a number", () => {
  const { conflicts } = resolve([
    makeState(WEST, { exportedAtMs: -1e300 }),
    makeState(EAST, { type: "Headless" }),
  ]);
  assert.ok(conflicts[0]!.message.includes("oldest export (-1e+300)"));
});

test("findConflicts names at most five dropped ports and counts the others", () => {
  const old = Array.from({ length: 7 }, (_, at) => ({
    name: `p${at}`,
    protocol: "TCP" as const,
    port: 1 + at,
  }));
  const young = old.map((port) => ({ ...port, port: port.port + 100 }));
  const { conflicts } = resolve([
    makeState(EAST, { ports: old, exportedAtMs: 1 }),
    makeState(WEST, { ports: young }),
  ]);
  assert.equal(conflicts[0]!.message.match(/is left out/g)?.length, 5);
  assert.ok(conflicts[0]!.message.endsWith("2 more are left out"));
});

test("conflictCondition joins reasons with commas, as the API allows", () => {
  const imported = resolve([
    makeState(EAST, { exportedAtMs: 1 }),
    makeState(WEST, { type: "Headless", ports: [], internalTrafficPolicy: "Local", ipFamilies: ["IPv6"] }),
  ]);
  const { status, reason, message } = conflictCondition(imported);
  assert.equal(status, "True");
  assert.equal(reason, "PortConflict,TypeConflict,InternalTrafficPolicyConflict,IPFamilyConflict");
  assert.match(reason, /^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/);
  assert.equal(message.split("\n").length, 4);
});

test("conflictCondition quotes the annotations of another cluster as printable text on one line", () => {
  const hostile = makeState(WEST, { annotations: [["note", "\u001b[2J\u009b31m\u202eX\r\nFAKE"]] });
  const { message } = conflictCondition(resolve([makeState(EAST), hostile]));
  assert.match(message, /^[ -~]+$/);
  assert(message.includes(String.raw`note=\u001b[2J\u009b31m\u202eX\u000d\u000aFAKE`), message);
});

test("annotations that apply only to the exporting cluster cause no conflict", () => {
  const conflictsOf = (annotations: ServiceRecord["annotations"]) =>
    resolve([makeState(EAST, { annotations }), makeState(WEST, {})]).conflicts.map(({ message }) => message);
  const perCluster = [
    ["dns.causeway.dev/outside", "Pods"],
    ["istio.causeway.dev/service-account", "cart"],
  ] as const;
  assert.deepEqual(conflictsOf(perCluster), []);
  assert.match(
    conflictsOf([...perCluster, ["team", "a"]]).join(),
    /"east" has team=a, cluster "west" has none/,
  );
});
