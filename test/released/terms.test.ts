import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { MAX_TERM } from "../../src/model/term.ts";
import * as records from "../../src/wire/services/service-record.ts";
import { CART, EAST, makeState, NORTH, WEST } from "../resolve/builders.ts";
import { RELEASES_WITHOUT_TERMS } from "./released.ts";
import { extractRelease, whyNoRelease } from "./source.ts";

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
