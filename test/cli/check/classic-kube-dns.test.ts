import assert from "node:assert/strict";
import { test } from "node:test";
import { checkClassicKubeDns } from "../../../src/cli/check/classic-kube-dns.ts";
import type { AttachMode } from "../../../src/model/attached-service.ts";
import { serviceName } from "../../../src/model/names.ts";
import type { AttachmentReport } from "../../../src/resolve/report/attachment-report.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { facts } from "../../http/facts.ts";
import {
  CLUSTER_DNS,
  coreDns,
  DAEMON,
  DnsObjects,
  kubeDns,
  mainBlock,
  service,
} from "../../setup/cluster-dns/platforms.ts";
import { expectCommand } from "../common/expect-command.ts";
import { FORBIDDEN } from "../common/fake-api.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

function reportOf(name: string, mode: AttachMode): AttachmentReport {
  const traffic = { keepsOwnPods: true, rule: "", shares: [], reserve: [] };
  return { service: serviceName("shop", name), attached: true, mode, ...traffic, problems: [] };
}

test("check warns of attached headless Services in both modes beside classic kube-dns", async () => {
  const attached = [
    reportOf("db", "all-pods"),
    reportOf("peers", "local-first"),
    reportOf("web", "local-first"),
  ];
  await using cluster = await fakeCluster({ leader: { status: () => facts({ attached }) } });
  const [, deployment, dnsService] = kubeDns();
  cluster.answer("/kube-system/deployments ", { items: [deployment] });
  cluster.answer("/kube-system/services ", { items: [dnsService] });
  for (const [name, address] of Object.entries({ "causeway-dns": DAEMON, peers: "None", web: "10.96.0.7" }))
    cluster.answer(`/services/${name} `, service(name, address, {}));
  await expectCommand("check --only dns", 1, /! ClassicKubeDns: .* of shop\/db, shop\/peers$/m);

  cluster.answer("/services/peers ", FORBIDDEN);
  await expectCommand(
    "check --only dns",
    1,
    /! ClassicKubeDns: .* of shop\/db$/m,
    /unknown whether kube-dns/,
  );
});

test("checkClassicKubeDns warns only if pods query a server with dnsmasq", async () => {
  const countIn = async (objects: readonly KubeObject[], resolver = CLUSTER_DNS) =>
    (
      await checkClassicKubeDns(new DnsObjects(objects).api, resolver, async () => [
        reportOf("db", "all-pods"),
      ])
    ).length;
  const ofNewGke = JSON.parse(JSON.stringify(kubeDns()).replace("k8s-dns-dnsmasq-nanny", "gke-coredns"));
  assert.equal(await countIn(kubeDns()), 1);
  assert.equal(await countIn(ofNewGke), 0);
  assert.equal(await countIn(coreDns(mainBlock())), 0);
  assert.equal(await countIn(kubeDns(), "192.0.2.53"), 0);
});
