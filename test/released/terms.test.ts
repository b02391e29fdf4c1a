import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { MAX_SHORT_TERM, MAX_TERM } from "../../src/model/term.ts";
import * as records from "../../src/wire/services/service-record.ts";
import { CART, EAST, makeState, NORTH, WEST } from "../resolve/builders.ts";
import { RELEASES_WITHOUT_TERMS } from "./released.ts";
import { extractRelease, importReleased, whyNoRelease } from "./source.ts";

const PLAIN = makeState(EAST, {}, []).record;
const SUPERSEDED = {
  ...PLAIN,
  claim: { term: 1 },
  followed: { term: MAX_TERM, cluster: WEST, via: [NORTH, EAST, NORTH] },
};

for (const release of RELEASES_WITHOUT_TERMS) {
  test(`version ${release} reads an export with terms as an ordinary one`, {
    skip: whyNoRelease(),
  }, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-released-"));
    extractRelease(folder.path, release);
    const old = (await import(`${folder.path}/src/wire/service-record.ts`)) as typeof records;
    assert.deepEqual(
      old.decodeService(records.encodeService(SUPERSEDED), CART),
      old.decodeService(records.encodeService(PLAIN), CART),
    );
  });
}

test("version 0.3.0 reads accepted terms, and neither an ignored claim nor a term that is too long for it", {
  skip: whyNoRelease(),
}, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-released-"));
  extractRelease(folder.path, "b0b75b67");
  const old = await importReleased<typeof records>(folder.path, "wire/services/service-record.ts");
  const read = (claimed: number, term: number) => {
    const followed = { term, cluster: WEST, instanceUid: "west-1", sinceMs: 5 };
    const decoded = old.decodeService(
      records.encodeService({ ...PLAIN, claim: { term: claimed }, followed }),
      CART,
    );
    return [decoded.claim?.term, decoded.followed];
  };
  assert.deepEqual(read(2, 2), [2, { term: 2, cluster: WEST }]);
  assert.deepEqual(read(3, 2), [undefined, { term: 2, cluster: WEST }]);
  assert.deepEqual(read(MAX_SHORT_TERM + 1, MAX_SHORT_TERM + 1), [undefined, undefined]);
});
