import assert from "node:assert/strict";
import { test } from "node:test";
import type { Port } from "../../../src/model/record.ts";
import { endpointsCondition } from "../../../src/resolve/report/endpoints-condition.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
import { EAST, HTTP, makeEndpoint, makeState, resolve, WEST, wishes } from "../builders.ts";

const ADMIN = { name: "admin", protocol: "TCP", port: 82 } as const;

/** The reports about a service that prefers west, whose one ready pod has these ports. The export of east is older. */
function reportsWith(ports: readonly Port[]): readonly string[] {
  const east = makeState(EAST, { ports: [HTTP, ADMIN], exportedAtMs: 1 }, [
    makeEndpoint("10.1.0.1", { ports: [HTTP, ADMIN] }),
  ]);
  const west = makeState(WEST, { ports, exportedAtMs: 2 }, [makeEndpoint("10.2.0.1", { ports })]);
  const tiers = [WEST, EAST].map((cluster) => ({ kind: "clusters", clusters: [cluster] }) as const);
  const imported = resolve([east, west], { failover: wishes({ rules: { tiers } }) });
  return [explanationText(explain(imported, {})), endpointsCondition(imported).message];
}

test("reports say that a ready pod has lost a conflict about its port, and not that its cluster has no endpoints", () => {
  for (const report of reportsWith([{ ...HTTP, port: 8080 }])) {
    assert.match(report, /west.* has endpoints, but their port has lost a conflict/);
    assert.doesNotMatch(report, /has no endpoints/);
  }
});

test("reports say that a cluster with a ready pod lacks one of the ports", () => {
  const [explanation] = reportsWith([HTTP]);
  assert.match(explanation!, /west.* has endpoints, but not for this port or IP family/);
  assert.doesNotMatch(explanation!, /has no endpoints/);
});
