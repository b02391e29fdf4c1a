import assert from "node:assert/strict";
import { test } from "node:test";
import { outdatedFindings } from "../../../src/cli/check/cluster-dns.ts";
import { findingLines, healthOfFindings } from "../../../src/cli/check/finding.ts";
import { stepsOf } from "../../../src/setup/cluster-dns/dns-plan.ts";
import { removeForwarding } from "../../../src/setup/cluster-dns/remove-forwarding.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import { coreDns, DAEMON, DnsObjects, mainBlock, NODE_CACHE, nodeCache } from "./platforms.ts";

/** The block of 0.5.0 for CoreDNS before 1.14.4, without its markers. */
const RELEASED = `clusterset.local:53 {
    errors
    cache {
        success 9984 5 0
        denial 9984 1 0
        servfail 0
        serve_stale 1h verify
    }
    loadbalance
    forward . ${DAEMON} {
        force_tcp
        expire 9s
        max_fails 1
    }
}
`;
const CURRENT = RELEASED.replace("force_tcp", "prefer_udp");
const FOR_NEWER = RELEASED.replace("denial 9984 1 0", "denial 9984 1 1").replace("verify", "verify 500ms");

async function afterInstall(block: string, tag = "v1.11.1"): Promise<string> {
  const cluster = new DnsObjects(coreDns(mainBlock() + block, { tag }));
  await cluster.install();
  const { changes, outdatedBlocks } = await cluster.plan();
  assert.deepEqual([changes, outdatedBlocks], [[], []]);
  return cluster.filesOf("coredns").Corefile!.replace(mainBlock(), "");
}

async function checkOutput(cluster: DnsObjects, resolver?: string): Promise<string> {
  const operate = (...args: readonly string[]) => `causeway ${args.join(" ")}`;
  const findings = outdatedFindings(await cluster.plan(resolver), { operate });
  assert.equal(healthOfFindings(findings), "ok");
  return findingLines(findings, true)
    .filter((line) => typeof line === "string")
    .join("\n");
}

test("planClusterDns replaces only force_tcp in a released block, and keeps the administrator's edits", async () => {
  assert.equal(await afterInstall(RELEASED), CURRENT);
  const edit = (block: string) =>
    block
      .replace("serve_stale 1h", "serve_stale 5m")
      .replace("errors", "errors # ours\n    log")
      .replace("max_fails 1", "max_fails 3");
  for (const tag of ["v1.9.4", "v1.15.0"])
    assert.equal(await afterInstall(edit(RELEASED), tag), edit(CURRENT), tag);
});

test("planClusterDns keeps the transport of a block whose cache does not wait for it, or that names both", async () => {
  for (const [block, tag] of [
    [FOR_NEWER, "v1.14.4"],
    [FOR_NEWER.replace("force_tcp", "prefer_udp"), "v1.14.4"],
    [RELEASED.replace("verify", "immediate"), "v1.11.1"],
    [RELEASED.replace("force_tcp", "force_tcp\n        prefer_udp"), "v1.11.1"],
  ] as const)
    assert.equal(await afterInstall(block, tag), block);
});

test("planClusterDns turns an unedited block into the one for the version of CoreDNS", async () => {
  for (const block of [RELEASED, CURRENT]) assert.equal(await afterInstall(block, "v1.14.4"), FOR_NEWER);
  assert.equal(await afterInstall(FOR_NEWER, "v1.14.3"), CURRENT);
});

test("planClusterDns keeps the comments, indentation and line ends of a block whose options it replaces", async () => {
  const edit = (block: string) =>
    block
      .replace("servfail 0", "# reviewed\n        servfail 0 # keep")
      .replaceAll("    ", "\t")
      .replaceAll("\n", "\r\n");
  assert.equal(await afterInstall(edit(RELEASED)), edit(CURRENT));
  assert.equal(await afterInstall(edit(RELEASED), "v1.14.4"), edit(FOR_NEWER));
  assert.equal(await afterInstall(edit(FOR_NEWER), "v1.14.3"), edit(CURRENT));
});

test("removeForwarding removes a block without markers, with either transport", async () => {
  for (const block of [RELEASED, CURRENT]) {
    const cluster = new DnsObjects(coreDns(mainBlock() + block));
    await removeForwarding(cluster.api, NAMESPACE);
    assert.equal(cluster.filesOf("coredns").Corefile, mainBlock());
  }
});

test("check mentions an outdated block with its repair, and stays healthy", async () => {
  const cluster = new DnsObjects(coreDns(mainBlock() + RELEASED));
  assert.match(
    await checkOutput(cluster),
    /- ClusterDnsOutdated: .* ConfigMap kube-system\/coredns is outdated.*\n +repair: +causeway check --fix dns$/,
  );
  assert.deepEqual(stepsOf(await cluster.install()), []);
  assert.equal(await checkOutput(cluster), "");
});

test("check and install say where to update a block that they must not change", async () => {
  const withLabels = (labels: Record<string, string>) => coreDns(mainBlock() + RELEASED, { labels });
  const cache = nodeCache("node-local-dns", { more: RELEASED });
  for (const [objects, place, resolver] of [
    [withLabels({ "eks.amazonaws.com/component": "coredns" }), '"corefile" of the CoreDNS add-on'],
    [
      withLabels({ "kustomize.toolkit.fluxcd.io/name": "dns" }),
      "the source of ConfigMap kube-system/coredns",
    ],
    [[...coreDns(mainBlock() + CURRENT), ...cache], "ConfigMap kube-system/node-local-dns", NODE_CACHE],
  ] as const) {
    const cluster = new DnsObjects(objects);
    const plan = await cluster.plan(resolver);
    assert.deepEqual([plan.changes, plan.instructions], [[], []]);
    for (const text of [stepsOf(plan).join(), await checkOutput(cluster, resolver)])
      assert.match(text, new RegExp(`${place} is outdated.*replace force_tcp by prefer_udp`, "s"));
  }
});
