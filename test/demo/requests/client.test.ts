/** The main job, with the daemons as processes: from a ServiceExport to a DNS answer, a request and a failover. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { Power } from "../../../src/demo/power.ts";
import { Client } from "../../../src/demo/requests/client.ts";
import { DnsServer } from "../../../src/dns/server.ts";
import { DEPLOYMENTS } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import {
  type DemoClusters,
  exportService,
  openDemoClusters,
  patchMember,
} from "../../daemon/demo-clusters.ts";
import { ANY_PORT, silentLog } from "../../dns/server-under-test.ts";
import { eventually } from "../../support/eventually.ts";

let clusters: DemoClusters;
before(async () => {
  // A daemon that starts slowly must not count as a failed cluster.
  clusters = await openDemoClusters([], { gossip: { unknownSeconds: 120 }, replica: {} });
});
after(() => clusters[Symbol.asyncDispose]());

async function get(path: string, from = "north"): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${clusters.of(from).ports.client}/${path}`);
  return `${response.status} ${await response.text()}`;
}

/** Waits until the outcomes of four requests, one for each pod of cart, all match. */
function expectAll(service: string, expected: RegExp, from?: string): Promise<void> {
  return eventually(async () => {
    for (let sent = 0; sent < 4; sent++)
      assert.match(await get(`${service}.shop.svc.clusterset.local`, from), expected);
  });
}

function expectOne(path: string, expected: RegExp): Promise<void> {
  return eventually(async () => assert.match(await get(path), expected));
}

function scale(cluster: string, name: string, replicas: number): void {
  clusters.of(cluster).api.storage.patch(DEPLOYMENTS, { namespace: "shop", name }, { spec: { replicas } });
}

test("a request reaches another cluster once the service is exported", async () => {
  await expectAll("orders", /^502 .* has no IPv4 address in north/);
  for (const name of ["orders", "db"]) exportService(clusters.of("east"), name);
  await expectAll("orders", /^200 Hello from east: pod orders-/);
  await expectAll("db-0.east.db", /^200 Hello from east: pod db-0 /);
});

test("a request succeeds while another replica is starting", async () => {
  await expectAll("cart", /^200 /);
  await using unsynced = await DnsServer.start({ listen: [ANY_PORT], log: silentLog });
  const north = clusters.of("north");
  const starting = { ...north, ports: { ...north.ports, dns: unsynced.addresses[0]!.port } };
  const all = clusters.demo.clusters;
  using power = new Power(`${clusters.folder}/other-power`, new Map(all.map(({ id }) => [id, []])));
  const client = new Client({ ...starting, others: [north] }, all, power);
  for (let sent = 0; sent < 20; sent++)
    assert.match((await client.request("cart.shop.svc.clusterset.local", 80)).text, /^Hello from/);
});

test("a request fails for a wrong port, and is refused for any other host", async () => {
  await expectOne("cart.shop.svc.clusterset.local:81", /^502 .*:81 has no endpoints/);
  for (const path of ["", "localhost", "127.0.0.1:1", "cart.shop.svc.clusterset.local.invalid"])
    assert.match(await get(path), /^404 The path must be/);
});

test("a request for a name that is too long for DNS says so", async () => {
  const nameWith = (length: number) =>
    `${`${"a".repeat(63)}.`.repeat(3)}${"b".repeat(length - 213)}.svc.clusterset.local`;
  for (const length of [254, 276])
    assert.equal(
      await get(nameWith(length)),
      `502 The request failed: a name of ${length} characters is too long for DNS\n`,
    );
  await expectOne(nameWith(253), /^502 .* has no IPv4 address in north/);
});

test("the client's port serves only the files of the page", async () => {
  assert.match(await get("demo/page/browser/main.js"), /^200 /);
  for (const name of ["tsconfig.json", "missing.js", "..%2Fclient-page.ts"])
    assert.match(await get(`demo/page/browser/${name}`), /^404 /);
});

test("another cluster answers after a scale-down, and after a drain", async () => {
  const drainWest = (drain: { reason: string } | null) =>
    patchMember(clusters.of("north"), "west", { drain });
  scale("east", "cart", 0);
  await expectAll("cart", /^200 Hello from west/);
  scale("east", "cart", 2);
  await drainWest({ reason: "a test" });
  await expectAll("cart", /^200 Hello from east/);
  await drainWest(null);
  await expectOne("cart.shop.svc.clusterset.local", /^200 Hello from west/);
});

test("requests to a cluster without power fail, and another cluster takes over if there is one", async () => {
  rmSync(`${clusters.folder}/power/east`);
  await expectAll("cart", /^200 Hello from west/);
  await expectAll("orders", /^502 .* it went to \S+ in east, which has no power/);
  await expectAll("cart", /^502 .* this client runs in east/, "east");
  writeFileSync(`${clusters.folder}/power/east`, "");
  await expectAll("orders", /^200 Hello from east/, "east");
});

test("a request to a deleted pod fails while the EndpointSlices still list it", async () => {
  clusters.of("east").daemon.kill("SIGSTOP");
  scale("east", "orders", 0);
  await expectAll("orders", /^502 .* no pod has that address/);
});
