import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubeObject, ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import { openDemoClusters } from "../daemon/demo-clusters.ts";
import { eventually } from "../support/eventually.ts";
import { enterOwnNetwork } from "../support/own-network.ts";

const POLICIES: ResourceName<KubeObject & { readonly spec: object }> = "failoverpolicies.causeway.dev";

await enterOwnNetwork();

/** How often the kernel has found no route for a packet. In this network namespace, only loopback addresses have one. */
function countWithoutRoute(): number {
  const [names, values] = readFileSync("/proc/net/snmp", "utf8")
    .split("\n", 2)
    .map((line) => line.split(" "));
  return Number(values![names!.indexOf("OutNoRoutes")]);
}

test("the demo dials no address of its nodes and pods, even if a policy asks for probes", async () => {
  await using clusters = await openDemoClusters();
  const { api, logFile } = clusters.of("north");
  const spec = { targetRef: { name: "cart" }, probe: { intervalSeconds: 1 } };
  const metadata = { namespace: "shop", name: "cart" };
  api.storage.create(POLICIES, {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata,
    spec,
  });
  await eventually("the daemon skips the probes", () =>
    readFileSync(logFile, "utf8").includes("probes are not sent"),
  );
  await sleep(3_000);
  assert.equal(countWithoutRoute(), 0);
});
