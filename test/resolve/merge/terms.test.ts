import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import {
  comparePromotions,
  formatTermClaim,
  isVoid,
  MAX_TERM,
  MAX_TERM_JUMP,
  type Promotion,
  parseTermClaim,
  type TermClaim,
} from "../../../src/model/term.ts";
import { decideTerms } from "../../../src/resolve/merge/terms.ts";
import * as fc from "../../support/fast-check.ts";
import { EAST, makeState, NORTH, WEST } from "../builders.ts";

const CLUSTERS = [EAST, WEST, NORTH] as const;

function exportOf(cluster: ClusterId, annotation?: string, followed?: Promotion): ServiceExportState {
  const claim = annotation === undefined ? undefined : parseTermClaim(annotation);
  return makeState(cluster, { ...(claim && { claim }), ...(followed && { followed }) }, []);
}

/** @param exports the oldest first */
function decide(exports: readonly ServiceExportState[], known?: Promotion, revoked?: ClusterId) {
  const isRevoked = (cluster: ClusterId) => cluster === revoked;
  const admitted = exports.filter(({ cluster }) => !isRevoked(cluster));
  const terms = decideTerms(admitted, { known, isRevoked, hasSynced: () => true });
  const states = Object.fromEntries(terms?.claims.map(({ cluster, state }) => [cluster, state]) ?? []);
  return { followed: terms?.followed, states };
}

const claims: fc.Arbitrary<TermClaim> = fc
  .tuple(fc.oneof(fc.nat(4), fc.constantFrom(900, 1_800, MAX_TERM)), fc.nat(4))
  .map(([term, dice]) => (dice === 0 && term > 0 ? { term, isCleared: true } : { term }));
const promotions: fc.Arbitrary<Promotion> = fc
  .tuple(claims, fc.constantFrom(...CLUSTERS))
  .map(([claim, cluster]) => ({ ...claim, term: Math.max(1, claim.term), cluster }));
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const anyExports = fc
  .shuffledSubarray([...CLUSTERS])
  .chain((clusters) =>
    fc.tuple(
      ...clusters.map((cluster) =>
        fc
          .tuple(maybe(claims), maybe(promotions))
          .map(([claim, followed]) => exportOf(cluster, claim && formatTermClaim(claim), followed)),
      ),
    ),
  );

test("parseTermClaim reads what formatTermClaim writes, and nothing else", () => {
  fc.assert(fc.property(claims, (claim) => assert.deepEqual(parseTermClaim(formatTermClaim(claim)), claim)));
  for (const text of ["", "-1", "1.5", "1e3", " 1", "1\n", "0x1", "two", "1:none", "1".repeat(16)])
    assert.equal(parseTermClaim(text), undefined, text);
});

test("decideTerms ignores a claim until the oldest export has a term", () => {
  assert.deepEqual(decide([exportOf(EAST), exportOf(WEST, "1")]), {
    followed: undefined,
    states: { west: "noConsent" },
  });
  assert.deepEqual(decide([exportOf(EAST, "0"), exportOf(WEST, "1")]), {
    followed: { term: 1, cluster: WEST },
    states: { east: "consent", west: "current" },
  });
});

test("decideTerms follows nothing that newer exports publish about an ordinary service", () => {
  fc.assert(
    fc.property(anyExports, (exports) => {
      const others = exports.filter(({ cluster }) => cluster !== EAST);
      assert.equal(decide([exportOf(EAST), ...others]).followed, undefined);
    }),
  );
});

test("decideTerms keeps the consent after the oldest export is gone, also in a cluster that joins later", () => {
  const first = { term: 1, cluster: EAST };
  const second = { term: 2, cluster: WEST };
  assert.deepEqual(decide([exportOf(NORTH), exportOf(WEST, "2")], first).followed, second);
  assert.deepEqual(decide([exportOf(NORTH, undefined, first), exportOf(WEST, "2")]).followed, second);
});

test("decideTerms never returns a lower promotion than the known one", () => {
  fc.assert(
    fc.property(anyExports, promotions, (exports, known) => {
      assert.ok(comparePromotions(decide(exports, known).followed!, known) >= 0);
    }),
  );
});

test("decideTerms changes nothing when it is applied to its own result", () => {
  fc.assert(
    fc.property(anyExports, maybe(promotions), (exports, known) => {
      const once = decide(exports, known);
      assert.deepEqual(decide(exports, once.followed), once);
    }),
  );
});

test("decideTerms reports an annotation of the primary that was lowered or removed", () => {
  const known = { term: 2, cluster: WEST };
  for (const annotation of ["1", "2:cleared", undefined])
    assert.deepEqual(decide([exportOf(EAST, "1", known), exportOf(WEST, annotation, known)], known), {
      followed: known,
      states: { east: "superseded", west: "lowered" },
    });
});

test("decideTerms does not take a restored export for one without an annotation", () => {
  const input = { known: { term: 2, cluster: WEST }, isRevoked: () => false, hasSynced: () => false };
  assert.deepEqual(decideTerms([exportOf(WEST)], input)?.claims, []);
});

test("decideTerms learns from a superseded export, if the primary's export is missing", () => {
  const { followed, states } = decide([exportOf(EAST, "1", { term: 2, cluster: WEST })]);
  assert.deepEqual(followed, { term: 2, cluster: WEST, via: [EAST] });
  assert.deepEqual(states, { east: "superseded" });
});

test("decideTerms ignores a jump, unless another cluster has accepted it", () => {
  const known = { term: 1, cluster: EAST };
  const highest = { term: 1 + MAX_TERM_JUMP, cluster: WEST };
  const beyond = { term: highest.term + 1, cluster: WEST };
  assert.deepEqual(decide([exportOf(WEST, String(highest.term))], known).followed, highest);
  assert.deepEqual(decide([exportOf(WEST, String(beyond.term), beyond)], known), {
    followed: known,
    states: { west: "tooHigh" },
  });
  assert.deepEqual(decide([exportOf(NORTH, undefined, beyond)], known).followed, known);
  const exports = [exportOf(EAST, "1", beyond), exportOf(WEST, String(beyond.term))];
  assert.deepEqual(decide(exports, known).followed, beyond);
});

test("decideTerms follows nothing that depends on a revoked cluster", () => {
  fc.assert(
    fc.property(anyExports, maybe(promotions), fc.constantFrom(...CLUSTERS), (exports, known, revoked) => {
      const { followed } = decide(exports, known, revoked);
      assert.ok(followed === undefined || !isVoid(followed, (cluster) => cluster === revoked));
    }),
  );
});

test("decideTerms voids a term that a revoked cluster has invented for another one, also if others pass it on", () => {
  const forged = exportOf(NORTH, undefined, { term: 9, cluster: EAST });
  const inWest = decide([exportOf(EAST, "1"), exportOf(WEST, "2"), forged]).followed!;
  assert.equal(inWest.term, 9);
  const exports = [exportOf(EAST, "1"), exportOf(WEST, "2", inWest)];
  const inEast = decide(exports).followed;
  assert.deepEqual(decide(exports, inEast, NORTH).followed, { term: 2, cluster: WEST });
});

test("decideTerms keeps the primary if another export gets a copy of its term", () => {
  const known = { term: 2, cluster: WEST };
  for (const before of [known, undefined]) {
    const { followed, states } = decide([exportOf(EAST, "2", known), exportOf(WEST, "2", known)], before);
    assert.deepEqual(followed, known);
    assert.deepEqual(states, { east: "tied", west: "current" });
  }
});

test("clusters that exchange their exports agree on one primary, whatever each has followed before", () => {
  const small = <T extends TermClaim>(value: fc.Arbitrary<T>) => value.filter(({ term }) => term < 10);
  const sites = fc.array(fc.tuple(maybe(small(claims)), maybe(small(promotions))), {
    minLength: 3,
    maxLength: 3,
  });
  fc.assert(
    fc.property(sites, (all) => {
      let known = all.map(([, followed]) => followed);
      const publish = () =>
        all.map(([claim], at) => exportOf(CLUSTERS[at]!, formatTermClaim(claim ?? { term: 0 }), known[at]));
      for (let round = 0; round < 3; round += 1) {
        const exports = publish();
        known = known.map((each) => decide(exports, each).followed);
      }
      const lateMember = decide(publish()).followed;
      assert.equal(new Set([...known, lateMember].map((each) => `${each?.term} ${each?.cluster}`)).size, 1);
    }),
  );
});
