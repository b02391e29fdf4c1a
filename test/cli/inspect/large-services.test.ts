import assert from "node:assert/strict";
import { test } from "node:test";
import dnsPacket, { type SrvAnswer } from "dns-packet";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Port, ServiceExportState, ServiceType } from "../../../src/model/record.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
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

test("explain marks the pods that an SRV answer omits below the cap on addresses", async () => {
  const pods = Array.from({ length: 903 }, (_, at) =>
    makeEndpoint(`10.1.${at >> 7}.${at % 128}`, { hostname: `a-stateful-set-with-a-long-name-${at}` }),
  );
  const imported = resolve([makeState(EAST, { type: "Headless" }, pods)]);
  const dns = InProcess.of([imported]);
  const question = { name: "_http._tcp.cart.shop.svc.clusterset.local", type: "SRV" } as const;
  const { answers = [] } = dnsPacket.decode(dns.ask(dnsPacket.encode({ questions: [question] }), "tcp")!);
  const answered = new Set(answers.map((each) => (each as SrvAnswer).data.target.split(".")[0]));
  const omitted = pods.filter(({ hostname }) => !answered.has(hostname)).map(({ address }) => address);
  assert.ok(omitted.length > 100);

  const explained = explain(imported, { srvAnswers: dns.catalog.srvAnswersOf(imported.service) });
  await using _ = await fakeCluster({
    leader: { status: () => facts({ imports: [{ imported }] }), explain: () => explained },
  });
  const warning = new RegExp(`warning: The SRV answer of port http .* lists ${answered.size} of 903 in east`);
  const output = await expectCommand("explain shop/cart", 0, warning);
  const marked = output.match(/10\.1\.\d+\.\d+(?=.*left out of an SRV answer)/g);
  assert.deepEqual(new Set(marked), new Set(omitted));
});

test("explain has one warning for the SRV answers that omit equally many pods", () => {
  const ports = ["a", "b", "c", "d", "some", "few"].map(
    (name, at): Port => ({ name, protocol: "TCP", port: 80 + at }),
  );
  const pods = Array.from({ length: 1_200 }, (_, at) =>
    makeEndpoint(`10.1.${at >> 7}.${at % 128}`, {
      hostname: `p${at}`,
      ports: ports.slice(0, at < 10 ? 6 : at < 1_100 ? 5 : 4),
    }),
  );
  const imported = resolve([makeState(EAST, { type: "Headless", ports }, pods)]);
  const { warnings } = explain(imported, {
    srvAnswers: InProcess.of([imported]).catalog.srvAnswersOf(imported.service),
  });
  assert.deepEqual(
    warnings?.filter((each) => each.includes("SRV answer")),
    [
      "The SRV answer of each of the ports a, b, c and 1 more has room for 64 KiB and 1000 addresses, so it lists 1000 of 1200 in east",
      "The SRV answer of port some has room for 64 KiB and 1000 addresses, so it lists 1000 of 1100 in east",
    ],
  );
});

test("explain has no warning for an SRV answer that lists all pods", () => {
  const imported = service("Headless", 300, 300);
  const srvAnswers = InProcess.of([imported]).catalog.srvAnswersOf(imported.service);
  assert.equal(srvAnswers.length, 1);
  assert.deepEqual(explain(imported, { srvAnswers }), explain(imported));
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
