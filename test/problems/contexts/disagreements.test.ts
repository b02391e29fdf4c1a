import assert from "node:assert/strict";
import { test } from "node:test";
import { buildStatus } from "../../../src/http/status/status.ts";
import { withSummary } from "../../../src/http/status/status-summary.ts";
import type { FailoverRules } from "../../../src/model/failover.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Promotion } from "../../../src/model/term.ts";
import { findDisagreements, policyViewOf } from "../../../src/problems/contexts/disagreements.ts";
import { facts, member } from "../../http/facts.ts";
import {
  EAST,
  makeEndpoint,
  makeState,
  NORTH,
  resolve,
  silentFor,
  WEST,
  wishes,
} from "../../resolve/builders.ts";
import { following } from "../../resolve/term-builders.ts";

type Rules = Partial<FailoverRules> | undefined;

const CLUSTERS = [EAST, WEST, NORTH];
const STATES = CLUSTERS.map((cluster, net) =>
  makeState(
    cluster,
    {},
    Array.from({ length: net + 1 }, (_, host) => makeEndpoint(`10.${net}.0.${host}`)),
  ),
);
const OWN: Rules = {
  mode: "activePassive",
  tiers: [{ kind: "ownCluster" }, { kind: "clusters", clusters: [WEST] }],
};

function active(...clusters: readonly ClusterId[]): NonNullable<Rules> {
  return {
    mode: "activePassive",
    tiers: clusters.map((cluster) => ({ kind: "clusters", clusters: [cluster] })),
  };
}

function statusOf(
  self: ClusterId,
  rules: Rules,
  {
    peers = CLUSTERS,
    silent = [] as readonly ClusterId[],
    promotion = undefined as Promotion | undefined,
  } = {},
) {
  const imported = resolve(STATES, {
    self,
    failover: wishes(rules && { rules }),
    terms: following(promotion, { self }),
    facts: silent.map((each) => silentFor(each, 60_000)),
  });
  const members = peers.filter((each) => each !== self).map((each) => member(each));
  return buildStatus(facts({ self: { ...facts().self, cluster: self }, members, imports: [{ imported }] }));
}

function viewOf(...args: Parameters<typeof statusOf>) {
  return policyViewOf(statusOf(...args));
}

/** @param policies of east, west and north */
function messageFor(...policies: readonly Rules[]): string {
  const statuses = policies.map((rules, at) => statusOf(CLUSTERS[at]!, rules));
  const views = statuses.map(policyViewOf);
  const message = views.flatMap((view) => findDisagreements(view, views))[0]?.message ?? "";
  const digests = new Set(statuses.map((status) => withSummary(status).summary.digests.decisions));
  assert.ok(message === "" || digests.size > 1, "The short form of the status hides this disagreement");
  return message;
}

test("findDisagreements names what each cluster chooses, and the cluster without a policy", () => {
  assert.equal(
    messageFor(active(EAST, WEST), active(WEST, EAST), undefined),
    "The clusters disagree on its active cluster: in east, the policy chooses east before west; " +
      "in west, the policy chooses west before east; in north, there is no policy",
  );
});

test("findDisagreements finds a missing policy, another standby, another mode's order and an effective minReady", () => {
  assert.match(
    messageFor(active(EAST), active(EAST), undefined),
    /in east, west, .* east; in north, there is no policy/,
  );
  assert.match(messageFor(active(EAST, WEST), active(EAST, NORTH)), /east before north/);
  assert.match(
    messageFor(active(EAST), { ...active(WEST), mode: "spill" }),
    /in west, the policy chooses west/,
  );
  assert.match(
    messageFor(active(EAST, WEST), { ...active(EAST, WEST), minReady: 2 }),
    /west with minReady 2/,
  );
});

test("findDisagreements finds a policy whose tiers match no exporting cluster", () => {
  const unmatched: Rules = { mode: "activePassive", tiers: [{ kind: "regions", regions: ["asia"] }] };
  assert.match(messageFor(active(EAST), unmatched), /in west, the policy chooses no exporting cluster/);
  assert.equal(messageFor(unmatched, unmatched), "");
});

test("findDisagreements accepts equal choices, a preference for the own cluster, and policies that spill", () => {
  const spill = (cluster: ClusterId): Rules => ({ ...active(cluster), mode: "spill" });
  for (const policies of [
    [active(EAST, WEST), active(EAST, WEST), active(EAST)],
    [active(WEST, EAST), { ...active(WEST, EAST), minReady: 2 }],
    [OWN, OWN, undefined],
    [OWN, active(WEST), active(WEST)],
    [spill(EAST), spill(WEST), undefined],
    [undefined, undefined],
  ])
    assert.equal(messageFor(...policies), "", JSON.stringify(policies));
});

test("findDisagreements ignores a failover in one cluster, and contexts of other clustersets", () => {
  const east = viewOf(EAST, active(EAST, WEST));
  for (const other of [
    viewOf(WEST, active(EAST, WEST), { silent: [EAST] }),
    viewOf(WEST, undefined, { peers: [] }),
  ])
    assert.deepEqual(findDisagreements(east, [east, other]), []);
});

test("findDisagreements does not compare clustersets whose clusters have the same ids", () => {
  const [east, west] = [viewOf(EAST, active(EAST)), viewOf(WEST, active(WEST))];
  const otherWest = { ...west, clusterset: "other" };
  assert.equal(findDisagreements(east, [east, west]).length, 1);
  assert.deepEqual(findDisagreements(east, [east, otherWest]), []);
});

test("findDisagreements ignores the policies of a promoted service, until the term is cleared", () => {
  const countFor = (promotion: Promotion) => {
    const views = [viewOf(EAST, active(EAST), { promotion }), viewOf(WEST, undefined, { promotion })];
    return findDisagreements(views[0]!, views).length;
  };
  assert.equal(countFor({ term: 1, cluster: WEST }), 0);
  assert.equal(countFor({ term: 2, cluster: WEST, isCleared: true }), 1);
});

test("findDisagreements compares the primaries, and counts a cluster without one", () => {
  const promotions = [{ term: 1, cluster: EAST }, { term: 2, cluster: WEST }, undefined];
  const views = promotions.map((promotion, at) => viewOf(CLUSTERS[at]!, undefined, { promotion }));
  const message =
    "The clusters disagree on its primary: clients in east use east with term 1; clients in west use west with term 2; clients in north use all exports";
  for (const view of views)
    assert.partialDeepStrictEqual(findDisagreements(view, views), [{ severity: "critical", message }]);
});

test("findDisagreements names the newest promotion, unless it is tied, cleared, refused, or that of a revoked cluster", () => {
  const connected = viewOf(EAST, undefined, { promotion: { term: 1, cluster: EAST } });
  const east = { ...connected, outOfContact: new Set([WEST]) };
  const newestOf = (own: typeof connected, promotion: Promotion) =>
    findDisagreements(own, [own, viewOf(WEST, undefined, { promotion })])[0]!.newestPromotion;
  const second = { term: 2, cluster: WEST };
  assert.deepEqual(newestOf(east, second), { ...second, formerPrimaries: [EAST], cutOff: [EAST] });
  assert.equal(newestOf(connected, second), undefined);
  assert.equal(newestOf(east, { ...second, term: 1 }), undefined);
  assert.equal(newestOf(east, { ...second, isCleared: true }), undefined);
  assert.equal(newestOf({ ...east, revoked: new Set([WEST]) }, second), undefined);
});
