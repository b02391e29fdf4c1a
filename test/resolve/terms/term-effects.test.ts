import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import type { ServiceRecord } from "../../../src/model/record.ts";
import type { KnownTerms, Promotion } from "../../../src/model/term.ts";
import {
  findDissenters,
  findExclusion,
  findLoss,
  judgeClaims,
} from "../../../src/resolve/terms/term-effects.ts";
import { TermView } from "../../../src/resolve/terms/term-view.ts";
import { EAST, makeState, NORTH, WEST } from "../builders.ts";
import { promotionOf, type TermSetting, termInput } from "../term-builders.ts";

const SECOND = promotionOf(WEST, 2);
const CLEARED = promotionOf(WEST, 2, { isCleared: true });

/** The oldest export comes first, and east decides. */
function viewOf(records: Readonly<Record<string, Partial<ServiceRecord>>>, setting?: TermSetting): TermView {
  const exporters = Object.entries(records).map(([cluster, record], at) => ({
    state: makeState(cluster as ClusterId, record),
    exportedAtMs: at,
  }));
  return new TermView(exporters, termInput(setting));
}

const claiming = (term: number) => ({ claim: { term } });

test("findLoss finds a primary in a new namespace, and no loss for a cleared term", () => {
  assert.deepEqual(findLoss(SECOND, viewOf({ west: { withheldEndpoints: 0 } })), { kind: "recreated" });
  assert.equal(findLoss(CLEARED, viewOf({})), undefined);
});

test("findExclusion believes an export that reports a higher term of another primary", () => {
  const exclusionOf = (followed: Promotion, own: Promotion | undefined) =>
    findExclusion(makeState(EAST, { followed }), own && { followed: own });
  const standby = { kind: "notPrimary", primary: WEST, term: 2 };
  assert.deepEqual(
    [exclusionOf(SECOND, undefined), exclusionOf(SECOND, promotionOf(EAST, 1))],
    [standby, standby],
  );
  assert.deepEqual(
    [exclusionOf(SECOND, promotionOf(EAST, 2)), exclusionOf(CLEARED, undefined)],
    [undefined, undefined],
  );
  assert.deepEqual(findExclusion(makeState(WEST), { followed: SECOND, loss: { kind: "rebuilt" } }), {
    ...standby,
    isLost: true,
  });
});

for (const [situation, records, known, states] of [
  ["one export consents", { north: claiming(0), west: claiming(1) }, {}, "consent ignored"],
  ["the oldest export has not consented", { north: {}, west: claiming(1) }, {}, "noConsent"],
  ["the oldest export's cluster has not accepted its claim", { north: claiming(1) }, {}, "ignored"],
  [
    "the own claim waits for the oldest export",
    { north: {}, east: claiming(1) },
    { ignored: { term: 1, sinceMs: 0, awaits: NORTH } },
    "noConsent",
  ],
  [
    "the own claim has waited for another export",
    { north: {}, east: claiming(1) },
    { ignored: { term: 1, sinceMs: 0, awaits: WEST } },
    "ignored",
  ],
  [
    "both exports have the cleared term",
    { east: { claim: { term: 2, isCleared: true } }, west: claiming(2) },
    { followed: CLEARED },
    "current superseded",
  ],
  [
    "the primary was rebuilt",
    { west: claiming(2) },
    { followed: { ...SECOND, instanceUid: "old" } },
    "superseded",
  ],
  [
    "the primary has a new namespace",
    { west: { ...claiming(2), withheldEndpoints: 1 } },
    { followed: SECOND },
    "superseded",
  ],
] as const satisfies readonly (readonly [string, unknown, KnownTerms, string])[]) {
  test(`judgeClaims finds "${states}" if ${situation}`, () =>
    assert.equal(
      judgeClaims(known, viewOf(records))
        .map(({ state }) => state)
        .join(" "),
      states,
    ));
}

test("findDissenters names a member that uses another installation of the primary, and none if neither has a primary", () => {
  const dissenters = (own: Promotion | undefined, followed: Promotion) =>
    findDissenters(own, viewOf({ east: {} }, { reports: new Map([[NORTH, { followed }]]) }));
  const rebuilt = { ...SECOND, instanceUid: "new" };
  assert.deepEqual(dissenters(SECOND, rebuilt), [{ cluster: NORTH, followed: rebuilt }]);
  assert.deepEqual(
    [dissenters(undefined, CLEARED), dissenters(CLEARED, { ...rebuilt, isCleared: true })],
    [[], []],
  );
});

test("TermView takes the higher of a member's report and the promotion in its export", () => {
  const consent = { cluster: NORTH, exportedAtMs: 0 };
  const reportWith = (term: number) =>
    viewOf(
      { north: { followed: promotionOf(WEST, term) } },
      { reports: new Map([[NORTH, { followed: SECOND, consent }]]) },
    ).reports.get(NORTH);
  assert.deepEqual([1, 3].map(reportWith), [
    { followed: SECOND, consent },
    { followed: promotionOf(WEST, 3), consent },
  ]);
  assert.equal(viewOf({ east: { followed: SECOND } }).reports.size, 0);
});

test("TermView.hasConsent needs an accepted, higher claim of the oldest export", () => {
  const ignored = { known: { ignored: { term: 3, sinceMs: 0 } } };
  assert.equal(viewOf({ east: claiming(3) }).hasConsent(CLEARED), true);
  assert.equal(viewOf({ north: { followed: promotionOf(NORTH, 3) } }).hasConsent(CLEARED), true);
  for (const view of [
    viewOf({}),
    viewOf({ east: claiming(3) }, ignored),
    viewOf({ east: claiming(2) }),
    viewOf({ north: claiming(3) }),
    viewOf({ east: { claim: { term: 3, isCleared: true } } }),
  ])
    assert.equal(view.hasConsent(CLEARED), false);
});

test("TermView.isOfOldest accepts the consent of another export only if that is at least as old", () => {
  const isOfOldest = (view: TermView, exportedAtMs: number) =>
    view.isOfOldest({ cluster: NORTH, exportedAtMs });
  assert.deepEqual(
    [isOfOldest(viewOf({ east: {} }), 0), isOfOldest(viewOf({ east: {} }), 1), isOfOldest(viewOf({}), 0)],
    [true, false, false],
  );
});
