import assert from "node:assert/strict";
import { familyOf } from "../../../src/model/address.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { explain } from "../../../src/resolve/report/explain.ts";

// Compares the ready addresses that a data plane reads with those that `/explain` calls chosen.

/** Checks that a data plane reads exactly the chosen addresses. */
export function checkReadsChosen(imported: ImportedService, read: ReadonlySet<string>): void {
  assert.deepEqual(
    [...ofImportedFamilies(imported, read)].sort(),
    [...chosenIn(imported)].sort(),
    "the data plane reads exactly the endpoints that /explain calls chosen",
  );
}

/**
 * Checks a single write. A change can take several writes, so each one only has to lead towards the chosen addresses.
 * @param before what the data plane read before the write
 */
export function checkApproachesChosen(
  imported: ImportedService,
  before: ReadonlySet<string>,
  after: ReadonlySet<string>,
): void {
  const added = ofImportedFamilies(imported, after.difference(before));
  const removed = before.difference(after);
  if (added.size + removed.size === 0) return;
  const chosen = chosenIn(imported);
  assert.deepEqual([...added.difference(chosen)], [], "a write adds no endpoint that is not chosen");
  assert.deepEqual([...removed.intersection(chosen)], [], "a write removes no endpoint that is chosen");
}

function chosenIn(imported: ImportedService): ReadonlySet<string> {
  const endpoints = explain(imported).clusters.flatMap((cluster) => cluster.endpoints);
  return new Set(endpoints.flatMap(({ address, decision }) => (decision === "chosen" ? address : [])));
}

/** No name resolves to a ClusterIP of another family, so the endpoints of such a family get no traffic. */
function ofImportedFamilies(
  { ipFamilies }: ImportedService,
  addresses: ReadonlySet<string>,
): ReadonlySet<string> {
  return new Set([...addresses].filter((address) => ipFamilies.includes(familyOf(address))));
}
