import assert from "node:assert/strict";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { compare } from "../../../src/resolve/forecast/consequence.ts";
import type { AttachmentReport } from "../../../src/resolve/report/attachment-report.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { trafficOf } from "../../../src/resolve/report/traffic.ts";
import { type Split, splitText } from "../../../src/resolve/traffic/shares.ts";
import { type Client, familyOf, listClients, type Outputs } from "./judge/clients.ts";
import type { Truth } from "./judge/truth.ts";

/** Checks that each report gives each port and IP family the shares that the judge reads from the slices and from DNS. */
export function checkReports(
  truth: Truth,
  outputs: Outputs,
  imported: ImportedService,
  attached: readonly AttachmentReport[],
): void {
  const traffic = trafficOf(imported);
  const forecast = compare(imported, undefined);
  if (forecast.kind === "nothing")
    assert.equal(forecast.byPort?.before.slice(1, -1) ?? forecast.before, splitText(traffic), "whatif");
  // With topology hints, the shares depend on the zone of the client, which the judge does not model.
  if (imported.trafficDistribution !== undefined) return;
  const { places } = explain(imported);
  for (const client of listClients(truth, outputs).filter(isPlainClient)) {
    for (const family of client.families) {
      const read = sharesOf(truth, client, family);
      if (read.length === 0) continue;
      const isFor = ({ ports, family: of = family }: { ports: readonly string[]; family?: string }) =>
        of === family && (truth.isHeadless ? ports.length === 0 : ports.includes(client.port.name));
      const at = (split: Split) => textsOf(split.byPort?.find(isFor)?.shares ?? split.shares);
      const who = `${truth.service}, ${client.kind} (${client.detail}), port ${client.port.name}`;
      if (client.attached !== undefined) {
        const report = attached.find(({ service }) => `Service ${service}` === client.attached?.object);
        assert.deepEqual(at(report!), read, who);
        continue;
      }
      const explained = places.find(isFor)?.shares.filter(({ reachedPercent }) => reachedPercent > 0) ?? [];
      assert.deepEqual(at(traffic), read, `status: ${who}`);
      assert.deepEqual(
        textsOf(explained.map(({ cluster, reachedPercent: percent }) => ({ cluster, percent }))),
        read,
        `explain: ${who}`,
      );
    }
  }
}

/** Clients that send each address the same traffic. */
function isPlainClient({ kind, detail }: Client): boolean {
  return kind === "headless DNS" ? detail === "A and AAAA" : detail.endsWith("kube-proxy");
}

function sharesOf({ exports }: Truth, { destinations }: Client, family: string): readonly string[] {
  const addresses = new Set(
    destinations.map(({ address }) => address).filter((each) => familyOf(each) === family),
  );
  const owners = Array.from(addresses, (address) =>
    exports.filter(
      ({ pods, loadBalancer }) =>
        pods.some((pod) => pod.address === address) || loadBalancer?.includes(address),
    ),
  );
  // An address that several clusters export, or that none does any more, belongs to no share.
  if (owners.some(({ length }) => length !== 1)) return [];
  const byCluster = Map.groupBy(owners.flat(), ({ cluster }) => cluster);
  return textsOf(
    Array.from(byCluster, ([cluster, { length }]) => ({
      cluster,
      percent: Math.round((length / addresses.size) * 100),
    })),
  );
}

function textsOf(shares: Split["shares"]): readonly string[] {
  return shares.map(({ cluster, percent }) => `${cluster} ${percent}`).sort();
}
