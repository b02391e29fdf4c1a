import assert from "node:assert/strict";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { familyOf } from "../../../src/model/network/address.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";

// Compares the ready backends that a data plane reads with the addresses that `/explain` calls chosen.

/** Checks that a data plane reads exactly the chosen addresses. */
export function checkReadsChosen(
  imported: ImportedService,
  read: ReadonlySet<string>,
  isChecked: (address: string) => boolean = () => true,
): void {
  assert.deepEqual(
    [...ofImportedFamilies(imported, addressesOf(read))].filter(isChecked).sort(),
    [...chosenIn(imported)].filter(isChecked).sort(),
    "the data plane reads exactly the endpoints that /explain calls chosen",
  );
}

/**
 * Checks a single write. A change can take several writes, so each one only has to lead towards the chosen addresses.
 * @param before the ready backends before the write
 * @param inUse the ready and the terminating backends after the write
 */
export function checkApproachesChosen(
  imported: ImportedService,
  before: ReadonlySet<string>,
  after: ReadonlySet<string>,
  inUse: ReadonlySet<string>,
): void {
  const added = ofImportedFamilies(imported, addressesOf(after).difference(addressesOf(before)));
  const removed = addressesOf(before).difference(addressesOf(after));
  if (added.size + removed.size === 0) return;
  const chosen = chosenIn(imported);
  assert.deepEqual([...added.difference(chosen)], [], "a write adds no endpoint that is not chosen");
  const lost = [...before.difference(exportedBackends(imported))];
  const mustStay = chosen.difference(
    addressesOf(new Set(lost.filter((each) => isPortNeeded(imported, each, inUse)))),
  );
  assert.deepEqual([...removed.intersection(mustStay)], [], "a write removes no endpoint that is chosen");
}

/**
 * All endpoints of a slice have the same ports. So an endpoint that has lost a port must leave its slice if another endpoint of its
 * cluster still uses that port, even if its new slice cannot be written.
 */
function isPortNeeded({ clusters }: ImportedService, backend: string, inUse: ReadonlySet<string>): boolean {
  const at = backend.lastIndexOf(":");
  const [address, port] = [backend.slice(0, at), backend.slice(at)];
  const endpoints = clusters
    .map((cluster) => cluster.endpoints.map(({ endpoint }) => endpoint))
    .find((ofCluster) => ofCluster.some((each) => each.address === address));
  return (
    endpoints?.some((each) => each.family === familyOf(address) && inUse.has(`${each.address}${port}`)) ??
    false
  );
}

function addressesOf(backends: ReadonlySet<string>): ReadonlySet<string> {
  return new Set(Array.from(backends, (backend) => backend.slice(0, backend.lastIndexOf(":"))));
}

function exportedBackends({ clusters }: ImportedService): ReadonlySet<string> {
  const all = clusters.flatMap(({ endpoints }) => endpoints);
  return new Set(
    all.flatMap(({ endpoint, ports }) =>
      ports.map(({ port, protocol }) => `${endpoint.address}:${port}/${protocol}`),
    ),
  );
}

export function chosenIn(imported: ImportedService): ReadonlySet<string> {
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
