import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { ServiceExportState, ServiceType } from "../../../src/model/record.ts";
import { explain } from "../../../src/resolve/report/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain-text.ts";
import { explainLookup, lookUp } from "../../../src/xds/targets.ts";
import { InProcess } from "../../dns/in-process.ts";
import { facts } from "../../http/facts.ts";
import { EAST, makeEndpoint, makeState, resolve, WEST } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

function service(type: ServiceType, east: number, west: number): ImportedService {
  const exported = (cluster: ClusterId, network: number, length: number): ServiceExportState =>
    makeState(
      cluster,
      { type },
      Array.from({ length }, (_, at) => makeEndpoint(`10.${network}.${at >> 7}.${at % 128}`)),
    );
  return resolve([exported(EAST, 1, east), exported(WEST, 2, west)]);
}

test("explain says what the DNS answers of a large headless service omit", async () => {
  const imported = service("Headless", 1_200, 300);
  const dns = { ...facts().dns, omissions: InProcess.of([imported]).catalog.omissions };
  await using _ = await fakeCluster({
    leader: { status: () => facts({ imports: [{ imported }], dns }), explain: () => explain(imported) },
  });
  const output = await expectCommand(
    "explain shop/cart",
    0,
    /DnsRecordsOmitted.*: DNS omits 500 records of this service/,
    /warning: The name has room for 1000 IPv4 addresses, so it lists 800 of 1200 in east, 200 of 300 in west/,
  );
  assert.equal(output.match(/left out: the name of the service has no room for it/g)?.length, 500);
  assert.equal(output.match(/chosen: /g)?.length, 1_000);
});

test("explain gives the size of a ServiceEntry's sample, only if the daemon writes one that is cut", () => {
  const large = service("ClusterSetIP", 1_200, 300);
  assert.match(
    explanationText(explain(large, { hasServiceEntries: true })),
    /warning: Istio's ServiceEntry has room for 1000 endpoints, so it lists 800 of 1200 in east, 200 of 300 in west/,
  );
  assert.equal(explain(large).warnings, undefined);
  assert.equal(explain(service("ClusterSetIP", 800, 200), { hasServiceEntries: true }).warnings, undefined);
});

test("explain gives the size of the sample that gRPC clients get", () => {
  const found = explainLookup(lookUp(service("ClusterSetIP", 10_000, 2_500), 80, EAST));
  const xds = [{ target: "xds:///cart.shop:80", isRequested: true, ...found }];
  assert.match(
    explanationText(explain(service("ClusterSetIP", 1, 1), { xds })),
    /go to east 80 %, west 20 %; clients get only a sample of the endpoints: 8000 of 10000 in east, 2000 of 2500 in west/,
  );
});
