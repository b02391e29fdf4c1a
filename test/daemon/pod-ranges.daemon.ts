import assert from "node:assert/strict";
import { test } from "node:test";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { ENDPOINT_SLICES, NODES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import { eventually } from "../support/eventually.ts";
import { exportService, openDemoClusters } from "./demo-clusters.ts";

test("endpoints of another cluster in this cluster's pod ranges are left out, reported and explained", async () => {
  await using clusters = await openDemoClusters([]);
  const { api, ports } = clusters.of("west");
  const get = async (path: string) =>
    (
      await fetch(`http://${DEMO_HOST}:${ports.http}${path}`, {
        headers: { accept: path === "/status" ? "application/json" : "text/plain" },
      })
    ).text();
  const overlaps = async () => {
    const { problems } = JSON.parse(await get("/status")) as { problems: readonly Record<string, string>[] };
    return problems
      .filter(({ code }) => code === "PodRangesOverlap")
      .map(({ severity, object }) => `${severity} ${object}`);
  };
  const countImported = () =>
    api.storage
      .list(ENDPOINT_SLICES, { labelSelector: "multicluster.kubernetes.io/service-name=orders" })
      .flatMap(({ addressType, endpoints }) => (addressType === "IPv4" ? (endpoints ?? []) : [])).length;
  const setRange = (range: string) => {
    for (const { metadata } of api.storage.list(NODES))
      api.storage.patch(NODES, metadata, { spec: { podCIDRs: [range] } });
  };
  exportService(clusters.of("east"), "orders");
  await eventually("west imports the pods of east", () => countImported() > 0);

  // The pods of east are in 10.10.0.0/16, and those of west in 10.20.0.0/16.
  setRange("10.0.0.0/11");
  await eventually("west leaves them out", () => countImported() === 0);
  assert.ok((await overlaps()).includes("critical east"));
  assert.deepEqual((JSON.parse(await get("/status")) as { podRanges: unknown }).podRanges, ["10.0.0.0/11"]);
  assert.match(
    await get("/explain/shop/orders"),
    /refused: \d+, such as 10\.10\.\S+: it is in a pod range of this cluster.*--network/,
  );

  setRange("10.10.0.0/16");
  await eventually("a range that the pods of west do not use has no effect", () => countImported() > 0);
  await eventually("the problem ends", async () => (await overlaps()).length === 0);
});
