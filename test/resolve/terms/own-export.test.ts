import assert from "node:assert/strict";
import { test } from "node:test";
import { type KnownTerms, type Promotion, parseTermClaim } from "../../../src/model/term.ts";
import { decideTerms } from "../../../src/resolve/terms/decide-terms.ts";
import { markUnusable, withNamespace } from "../../../src/resolve/terms/own-export.ts";
import { EAST, HTTP, makeEndpoint, makeState, NORTH, resolve, WEST } from "../builders.ts";
import { NOW_MS, promotionOf, type TermSetting, termInput } from "../term-builders.ts";

const [OLD, NEW] = [
  { uid: "old", createdAtMs: 0 },
  { uid: "new", createdAtMs: NOW_MS },
];
const FIRST = promotionOf(EAST, 1);

/** Publishes the export of east and decides its terms twice, because each depends on the other. West has the oldest export. */
function settle(annotation: string, setting: TermSetting, wasStandby = false) {
  const claim = parseTermClaim(annotation);
  const step = (known: KnownTerms | undefined) => {
    const record = {
      exportedAtMs: 2,
      ...(claim && { claim }),
      ...(known?.followed && { followed: known.followed }),
    };
    const own = markUnusable(
      makeState(EAST, record, [makeEndpoint("10.1.0.1")]),
      setting.namespace?.uid,
      wasStandby,
    );
    return resolve([own, makeState(WEST, { exportedAtMs: 1 }, [])], {
      terms: termInput({ ...setting, known }),
    });
  };
  const { terms, clusters } = step(step(setting.known).terms);
  return {
    known: terms,
    usable: clusters.flatMap(({ cluster, eligibility }) => (eligibility ? [] : cluster)).join(),
  };
}

function reported(followed: Promotion, by = NORTH): TermSetting {
  return { reports: new Map([[by, { followed }]]) };
}

test("a primary keeps the namespace that it has at the upgrade, and needs a higher term in another one", () => {
  const { known, usable } = settle("1", { known: { followed: FIRST }, namespace: NEW });
  const later = ["", "1", "2"].map(
    (annotation) => settle(annotation, { known, namespace: { uid: "newer" } }).usable,
  );
  assert.deepEqual([usable, ...later], ["east", "", "", "east"]);
});

test("a primary that learns its own promotion again is used only if its namespace is older", () => {
  const results = [OLD, NEW, undefined].map(
    (namespace) => settle("", { namespace, ...reported(FIRST, WEST) }).usable,
  );
  assert.deepEqual(results, ["east", "", ""]);
});

test("a rebuilt primary withholds nothing, so that its pods keep their names", () => {
  const { known } = settle("", { namespace: NEW, ...reported({ ...FIRST, instanceUid: "former" }, WEST) });
  assert.deepEqual([known?.loss?.kind, known?.followed?.namespaceUid], ["rebuilt", undefined]);
});

test("withNamespace marks only an own promotion, and allows 5 s between the clocks", () => {
  const uidOf = (promotion: Promotion, createdAtMs: number) =>
    withNamespace({ ...promotion, sinceMs: 0 }, termInput({ namespace: { uid: "uid", createdAtMs } }), true)
      .namespaceUid;
  assert.deepEqual([uidOf(FIRST, 5_000), uidOf(FIRST, 5_001)], ["uid", "deleted"]);
  for (const other of [
    { term: 1, cluster: WEST },
    { ...FIRST, isCleared: true },
  ] as const)
    assert.equal(uidOf(other, 0), undefined);
});

test("a promotion that is not from a report takes the present namespace, whatever its age", () => {
  const namespace = { uid: "uid", createdAtMs: NOW_MS + 60_000 };
  const terms = decideTerms(
    [{ state: makeState(EAST, { claim: { term: 3 } }), exportedAtMs: 1 }],
    termInput({ namespace, known: { followed: FIRST }, ...reported(promotionOf(NORTH, 2)) }),
  );
  assert.partialDeepStrictEqual(terms?.followed, { term: 3, namespaceUid: "uid" });
});

test("a standby has forgotten the terms until it follows a new one", () => {
  const { known } = settle("3", {}, true);
  assert.deepEqual([known?.isForgotten, settle("3", {}).known?.isForgotten], [true, undefined]);
  const state = makeState(EAST, { claim: { term: 4 }, hasForgottenTerms: true });
  assert.equal(decideTerms([{ state, exportedAtMs: 1 }], termInput({ known }))!.isForgotten, undefined);
});

test("markUnusable leaves an importer that ignores the mark no address of a primary in a new namespace", () => {
  const addresses = [{ address: "192.0.2.1", family: "IPv4" }] as const;
  const externalAddresses = { kind: "LoadBalancer", addresses, ports: [HTTP] } as const;
  const followed = { ...FIRST, namespaceUid: OLD.uid };
  const state = makeState(EAST, { followed, externalAddresses }, [makeEndpoint("10.1.0.1")]);
  const { record, endpoints } = markUnusable(state, NEW.uid, false);
  assert.deepEqual([record.externalAddresses, endpoints, record.withheldEndpoints], [undefined, [], 1]);
  assert.equal(markUnusable(state, OLD.uid, false), state);
});

test("a standby that has forgotten the terms accepts a new claim without consent, but not its leftover one", () => {
  for (const leftover of ["", "0", "3"]) {
    const { known, usable } = settle(leftover, {}, true);
    const later = [leftover, "4", "4:cleared"].map(
      (annotation) => settle(annotation, { known }, true).usable,
    );
    assert.deepEqual([usable, ...later], ["west", "west", "east", "west,east"], leftover);
  }
});

test("a standby that has forgotten the terms does not become the primary by an outdated report", () => {
  for (const outdated of [promotionOf(EAST, 3), promotionOf(WEST, 2)])
    assert.equal(settle("3", { namespace: OLD, ...reported(outdated) }, true).usable, "west");
});
