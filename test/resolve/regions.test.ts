import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../src/model/failover.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { Location } from "../../src/model/location.ts";
import { parseServiceName } from "../../src/model/names.ts";
import type { ServiceExportState, ServiceRecord } from "../../src/model/record.ts";
import { importProblems } from "../../src/problems/service-problems.ts";
import { attachImport } from "../../src/resolve/attach/attach-import.ts";
import { consequenceOf } from "../../src/resolve/forecast/loss-forecast.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../src/resolve/report/explain/explain-text.ts";
import {
  listKnownNames,
  locateLosses,
  readLoss,
  unknownLoss,
  warningsForLosses,
} from "../../src/resolve/report/losses.ts";
import { reportPolicy } from "../../src/resolve/report/policy/policy-status.ts";
import { reportAttachment } from "../../src/resolve/report/report-attachment.ts";
import { trafficOf } from "../../src/resolve/report/traffic.ts";
import type { ClusterFacts } from "../../src/resolve/selection/cluster-facts.ts";
import { splitText } from "../../src/resolve/traffic/shares.ts";
import { cart, NO_SELECTOR } from "./attach/fixture.ts";
import {
  EAST,
  makeEndpoint,
  makeFacts,
  makeInput,
  makeState,
  NORTH,
  presentOf,
  resolve,
  WEST,
  wishes,
} from "./builders.ts";
import { reachOf } from "./reach.ts";

const CLUSTERS = [EAST, WEST, NORTH];
const IN_REGION = { tiers: [{ kind: "sameRegion" }], after: "nothing" } as const;
const CLOSE = { trafficDistribution: "PreferClose" };
const [EU, US] = [{ nodeRegion: "eu-west-1" }, { nodeRegion: "us-east-1" }];

/** The locations of east, west and north. */
function located(...locations: readonly Partial<Location>[]): readonly ClusterFacts[] {
  return CLUSTERS.map((cluster, at) => makeFacts(cluster, locations[at]));
}

/** Exports of east, west and north, with a pod in each of the zones. */
function podsIn(
  zones: readonly (readonly string[])[],
  record: Partial<ServiceRecord> = {},
): readonly ServiceExportState[] {
  return zones.map((some, at) =>
    makeState(
      CLUSTERS[at]!,
      record,
      some.map((zone, pod) => makeEndpoint(`10.${at + 1}.0.${pod + 1}`, { zone })),
    ),
  );
}

/** Where the clients of east go if it has no pods, and the warnings of the policy. */
function failOver(
  facts: readonly ClusterFacts[],
  rules: Partial<FailoverRules> = IN_REGION,
): { to: string; warning: string } {
  const failover = wishes({ rules });
  const imported = resolve(podsIn([[], ["b"], ["c"]]), { facts, failover });
  const members = facts.map((each) => ({ ...each, labels: {} }));
  const { reason, message } = reportPolicy({
    policy: failover.policies[0],
    problems: [],
    services: [imported],
    members,
    self: EAST,
  }).conditions[0]!;
  const warning = reason === "RegionMissing" ? message.replace(/\. cart has no standby.*/, "") : "";
  return { to: [...reachOf(imported).keys()].join(), warning };
}

function problemsOf(imported: ImportedService): readonly string[] {
  return importProblems({ imported }).map(({ code, object }) => `${code} ${object}`);
}

test("a service fails over within the region of its nodes, and not to a zone of the same name in another", () => {
  const facts = located({ ...EU, zone: "0" }, EU, { ...US, zone: "0" });
  assert.deepEqual(failOver(facts), { to: "west", warning: "" });
  assert.equal(failOver(facts, { tiers: [{ kind: "regions", regions: ["us-east-1"] }] }).to, "north");
});

test("a standby in the same zone stays one, whichever of the two clusters has a setting or reports its nodes", () => {
  const variants = [{}, EU, { region: "eu" }, { region: "eu", ...EU }].map((each) => ({
    ...each,
    zone: "eu-west-1a",
  }));
  for (const east of variants)
    for (const west of variants) assert.equal(failOver(located(east, west, US)).to, "west");
});

test("the settings of two clusters override the labels of their nodes", () => {
  assert.equal(
    failOver(located({ region: "a", ...EU }, { region: "b", ...EU }, { region: "a", ...US })).to,
    "north",
  );
});

test("a policy names the clusters whose region it lacks, and the remedy", () => {
  const lacksWest = /cannot include west: no region is known for west; label the nodes/;
  for (const rules of [IN_REGION, {}, { tiers: [{ kind: "regions", regions: ["eu-west-1"] }] }] as const)
    assert.match(failOver(located(EU, {}, US), rules).warning, lacksWest);
  assert.match(failOver(located({}, EU, US)).warning, /no region is known for east;/);
  assert.match(
    failOver(located(EU, { region: "eu" }, US)).warning,
    /west: a region from the settings cannot be compared/,
  );
  assert.match(failOver(located(), { after: "nothing" }).warning, /no region is known for east, north, west/);
});

test("a policy is quiet about regions that it does not need", () => {
  assert.equal(failOver(located(), {}).warning, "");
  assert.equal(
    failOver(located(EU, {}, US), { tiers: [{ kind: "clusters", clusters: [WEST] }, ...IN_REGION.tiers] })
      .warning,
    "",
  );
  assert.deepEqual(failOver(located({ ...EU, zone: "a" }, { zone: "a" }, US)), { to: "west", warning: "" });
});

test("a zone that matches only by its number is a warning, in tiers, hints and DNS names", () => {
  assert.match(
    failOver(located({ zone: "0" }, {}, { zone: "0" }), {}).warning,
    /only a zone name like 0 or nova with north,/,
  );
  for (const type of ["ClusterSetIP", "Headless"] as const) {
    const problems = (zone: string, facts = located()) =>
      problemsOf(resolve(podsIn([[], [zone]], { ...CLOSE, type }), { facts, nodeZones: [zone] }));
    assert.deepEqual(
      [problems("1"), problems("nova"), problems("eu-a"), problems("1", located(EU, US))],
      [["RegionMissing shop/cart"], ["RegionMissing shop/cart"], [], []],
    );
  }
});

test("a cluster that is near only by OpenStack's default names is a warning, until both have the setting", () => {
  const site = { nodeRegion: "RegionOne", zone: "nova" };
  for (const west of [site, { ...site, zone: "" }, { ...site, region: "oslo" }]) {
    const { to, warning } = failOver(located(site, west, US));
    assert.equal(to, "west");
    assert.match(
      warning,
      /^Traffic may leave the site: this cluster and west share only OpenStack's default/,
    );
  }
  for (const known of [{ region: "RegionOne" }, { zone: "oslo-1" }])
    assert.deepEqual(failOver(located({ ...site, ...known }, { ...site, ...known }, US)), {
      to: "west",
      warning: "",
    });
  assert.equal(
    failOver(located(site, site, US), { tiers: [{ kind: "clusters", clusters: [WEST] }] }).warning,
    "",
  );
  assert.match(failOver(located({ zone: "nova" }, { zone: "nova" }, US)).warning, /0 or nova with west,/);
  const hinted = resolve(podsIn([[], ["b"]], CLOSE), { facts: located(site, site), nodeZones: ["a"] });
  assert.deepEqual(problemsOf(hinted), ["RegionMissing shop/cart"]);
});

const [POLAND, POLAND_CAPITALS] = [{ nodeRegion: "polandcentral" }, { nodeRegion: "PolandCentral" }];

test("a policy shows both spellings if a tier lacks a cluster only because of the case of a name", () => {
  const named = { tiers: [{ kind: "regions", regions: ["polandcentral"] }], after: "nothing" } as const;
  for (const rules of [IN_REGION, named]) {
    const { to, warning } = failOver(located(POLAND, POLAND_CAPITALS, US), rules);
    assert.equal(to, "");
    assert.match(
      warning,
      /does not include west: PolandCentral differs from polandcentral only in case; use one/,
    );
  }
  const zones = located({ ...EU, zone: "eu-a" }, { ...EU, zone: "EU-A" }, US);
  assert.match(failOver(zones, {}).warning, /"same zone" does not include west: EU-A differs from eu-a/);
  assert.equal(failOver(zones, IN_REGION).warning, "");
});

const MIXED = { mixedRegions: ["apac", "eu-west-1"] };
const MIXED_TEXT = "has nodes in several regions (apac, eu-west-1) and counts as being in";
const MIXED_REMEDY = "keep its pods in one region, and set region to that one";

function inRegions(...regions: string[]): Partial<FailoverRules> {
  return { tiers: [{ kind: "regions", regions }], after: "nothing" };
}

test("a policy names a cluster with nodes in two regions if its tier depends on the region", () => {
  const warningFor = (cluster: string) =>
    `Traffic may go to another region than intended: ${cluster} ${MIXED_TEXT} eu-west-1; ${MIXED_REMEDY}`;
  for (const rules of [IN_REGION, inRegions("eu-west-1"), {}])
    assert.deepEqual(failOver(located(EU, { ...EU, ...MIXED }, US), rules), {
      to: "west",
      warning: warningFor("west"),
    });
  assert.equal(failOver(located({ ...EU, ...MIXED }, EU, US)).warning, warningFor("east"));
  assert.equal(
    failOver(located(EU, { ...EU, ...MIXED }, { nodeRegion: "apac" }), inRegions("apac")).warning,
    warningFor("west"),
  );
});

test("a policy is quiet about a cluster whose regions all lead to the same tier", () => {
  const first = { tiers: [{ kind: "clusters", clusters: [WEST] }, ...IN_REGION.tiers] } as const;
  const facts = located(EU, { ...EU, ...MIXED }, { nodeRegion: "apac" });
  for (const rules of [first, inRegions("apac", "eu-west-1")])
    assert.equal(failOver(facts, rules).warning, "");
  for (const west of [MIXED, { ...EU, ...MIXED }])
    assert.equal(failOver(located(EU, west, US), inRegions("us-east-1")).warning, "");
});

test("no message advises to label nodes that are in two regions", () => {
  const messages = [
    failOver(located(EU, MIXED, US)).warning,
    failOver(located(EU, MIXED, US), inRegions("eu-west-1")).warning,
    failOver(located(MIXED, EU, US)).warning,
    failOver(located(MIXED, MIXED, MIXED), {}).warning,
    whatIf("region:eu-west-1", located(EU, MIXED, US)),
    whatIf("zone:0", located(EU, MIXED, EU)),
    whatIf("region:eu-west-1", located(MIXED, MIXED, MIXED)),
    whatIf("region:other", located(MIXED, MIXED, MIXED)),
  ];
  for (const message of messages) {
    assert.ok(message.endsWith(`${MIXED_TEXT} none; ${MIXED_REMEDY}`), message);
    assert.doesNotMatch(message, /label/);
  }
});

test("status and explain name a service whose trafficDistribution lifts the boundary of the default policy", () => {
  const imported = (record: Partial<ServiceRecord>, fallback: Partial<FailoverRules>, policy = {}) =>
    resolve(podsIn([[], [], ["c"]], record), {
      facts: located(EU, EU, US),
      failover: wishes({ fallback: { ...DEFAULT_RULES, ...fallback }, ...policy }),
    });
  const lifted = imported(CLOSE, IN_REGION);
  assert.deepEqual(
    [[...reachOf(lifted).keys()], problemsOf(lifted)],
    [[NORTH], ["BoundaryBypassed shop/cart"]],
  );
  assert.match(explanationText(explain(lifted)), /^warning: .* the Service in east has trafficDistribution/m);
  for (const other of [
    imported({}, IN_REGION),
    imported(CLOSE, {}),
    imported(CLOSE, IN_REGION, { rules: {} }),
  ])
    assert.doesNotMatch(problemsOf(other).join(), /BoundaryBypassed/);
});

test("reports give the shares of the hints, and name the clients that ignore hints", () => {
  const states = podsIn([[], ["a", "b"], ["c", "c"]], CLOSE);
  const shares = (...nodeZones: string[]) => splitText(trafficOf(resolve(states, { nodeZones })));
  assert.deepEqual(
    [shares("a", "b"), shares("a", "d"), shares()],
    ["west", "north 25 %, west 75 %", "north 50 %, west 50 %"],
  );
  const imported = resolve(states, { nodeZones: ["a", "b"] });
  const explained = explanationText(explain(imported));
  for (const text of [trafficOf(imported).because, explained])
    assert.match(text, /xDS, Istio's ServiceEntries and outside clients ignore them, and gateways may too/);
  assert.match(explained, /10\.3\.0\.1 \(c\) {2}chosen: only for clients that ignore topology hints/);
});

test("the report of an attached Service notes that gateways may ignore its hints, which is no problem", () => {
  const imported = resolve(
    podsIn([
      ["a", "b"],
      ["c", "c"],
    ]),
    { nodeZones: ["a", "b"] },
  );
  const reportOf = (more: object) => {
    const attached = cart({ service: parseServiceName("shop/cart-all"), ...NO_SELECTOR, ...more });
    return reportAttachment(
      attached.service,
      attached.request,
      imported,
      attachImport(attached, imported, EAST),
    );
  };
  const report = reportOf(CLOSE);
  assert.deepEqual(
    [splitText(report), report.notes, report.problems],
    ["east", ["Topology hints prefer near pods, but gateways may ignore them"], []],
  );
  assert.equal(reportOf({}).notes, undefined);
});

/** The error of a forecast, or the clusters that remain and its warnings. All pods are in zone 0. */
function whatIf(without: string, facts: readonly ClusterFacts[]): string {
  const states = podsIn([["0"], ["0"], ["0"]]);
  const [before, losses] = [resolve(states, { facts }), [readLoss(without)!]];
  const result = consequenceOf(before, presentOf(makeInput(states, { facts })), locateLosses(losses, facts));
  const lines = [result.kind === "moved" ? result.after : result.kind, ...warningsForLosses(losses, facts)];
  return unknownLoss(losses, listKnownNames(facts, [before])) ?? lines.join("\n");
}

test("a forecast loses a zone only in its region", () => {
  assert.equal(whatIf("zone:eu-west-1/0", located(EU, EU, US)), "north");
  assert.equal(
    whatIf("zone:0", located(EU, EU, US)),
    "Several regions have a zone 0; write one of zone:*/0, zone:eu-west-1/0, zone:us-east-1/0",
  );
  assert.equal(whatIf("zone:*/0", located(EU, {}, US)), "nothing");
  assert.match(whatIf("zone:*/west-a", located(EU, EU, EU)), /^No zone is called west-a; known are 0$/);
  assert.equal(whatIf("zone:0", located(EU, EU, EU)), "nothing");
  assert.match(
    whatIf("zone:0", located(EU, EU)),
    /^nothing\n.* also lost in north: no region is known for north/,
  );
});

test("a forecast loses a region under each of its names, and names the clusters without one", () => {
  for (const name of ["eu", "eu-west-1"])
    assert.equal(whatIf(`region:${name}`, located({ region: "eu", ...EU }, EU, US)), "north");
  assert.match(
    whatIf("region:eu-west-1", located(EU, {}, US)),
    /west 50 %\n.* does not include west: .*label the nodes/,
  );
  assert.match(whatIf("region:eu", located()), /no region is known for east, north, west; label the nodes/);
});

test("a forecast names a cluster that has nodes in the lost region and in another", () => {
  const west = { ...EU, ...MIXED };
  const assumption = `assumes that each cluster is in one region: west ${MIXED_TEXT} eu-west-1; ${MIXED_REMEDY}`;
  for (const without of ["region:eu-west-1", "region:apac", "zone:eu-west-1/0", "zone:apac/0"])
    assert.ok(whatIf(without, located(EU, west, { nodeRegion: "apac" })).endsWith(assumption), without);
  assert.doesNotMatch(whatIf("region:us-east-1", located(EU, west, US)), /assumes/);
  assert.match(
    whatIf("region:apac", located(EU, west, US)),
    /^No whole cluster is in region apac: west has nodes/,
  );
});

test("a forecast names a cluster that it spares only because of the case of a name", () => {
  const facts = located(POLAND, POLAND_CAPITALS, US);
  for (const without of ["region:polandcentral", "zone:polandcentral/0"])
    assert.match(
      whatIf(without, facts),
      /does not include west: PolandCentral differs from polandcentral only/,
    );
  assert.match(
    whatIf("zone:eu-a", located({ ...EU, zone: "eu-a" }, { ...EU, zone: "EU-A" }, US)),
    /zone eu-a does not include west: EU-A differs from eu-a only/,
  );
  assert.doesNotMatch(whatIf("region:us-east-1", facts), /assumes/);
});

test("a forecast says if it takes clusters for one site because of OpenStack's default names", () => {
  const site = { nodeRegion: "RegionOne", zone: "nova" };
  for (const without of ["region:RegionOne", "zone:nova"])
    assert.match(whatIf(without, located(site, site, US)), /east, west are at one site, but they share only/);
  assert.doesNotMatch(whatIf("region:RegionOne", located(site, EU, US)), /assumes/);
  assert.match(
    whatIf("zone:nova", located({ ...EU, zone: "nova" }, { zone: "nova" }, US)),
    /also lost in west/,
  );
});
