import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import { importProblems } from "../../../src/problems/service-problems.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
import { publicAddressWarning } from "../../../src/resolve/report/warnings/public-address.ts";
import { EAST, makeEndpoint, makeState, resolve, WEST } from "../builders.ts";

function importedFrom(cluster: ClusterId, address: string, ready = true) {
  const ipFamilies = [address.includes(":") ? "IPv6" : "IPv4"] as const;
  return resolve([makeState(cluster, { ipFamilies }, [makeEndpoint(address, { ready })])], {
    clusterIps: ["10.96.0.7", "fd00:96::7"],
  });
}

test("publicAddressWarning names another cluster with a public address, and explain shows it", () => {
  for (const address of ["11.0.0.1", "172.32.0.1", "2600::1"])
    assert.ok(
      explanationText(explain(importedFrom(WEST, address))).includes(
        `warning: Traffic to west (${address}) goes to a public address, and Causeway does not encrypt it`,
      ),
      address,
    );
});

test("publicAddressWarning ignores private addresses, endpoints that are not ready, and the own cluster", () => {
  for (const address of ["10.0.0.1", "172.31.0.1", "192.168.0.1", "100.64.0.1", "198.18.0.1", "fd00::1"])
    assert.equal(publicAddressWarning(importedFrom(WEST, address)), undefined, address);
  assert.equal(publicAddressWarning(importedFrom(WEST, "11.0.0.1", false)), undefined);
  assert.equal(publicAddressWarning(importedFrom(EAST, "11.0.0.1")), undefined);
});

test("importProblems reports a public address as information, which check lists", () => {
  const problemsAt = (address: string) =>
    importProblems({ imported: importedFrom(WEST, address) }).map(
      ({ severity, code }) => `${severity} ${code}`,
    );
  assert.deepEqual(problemsAt("11.0.0.1"), ["info PublicAddress"]);
  assert.deepEqual(problemsAt("10.0.0.1"), []);
});
