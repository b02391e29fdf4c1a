import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeClusterDns } from "../../../src/cli/check/cluster-dns.ts";
import type { ZoneForwarding } from "../../../src/model/network/zone-forwarding.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import {
  coreDns,
  DAEMON,
  DnsObjects,
  daemonSettings,
  kubeDns,
  mainBlock,
} from "../../setup/cluster-dns/platforms.ts";

const forwardingTo = (address: string) => mainBlock(".:53", `forward clusterset.local ${address}`);
const CONFIGURED = coreDns(forwardingTo(DAEMON));

async function judge(objects: readonly KubeObject[], state?: ZoneForwarding["state"]): Promise<string> {
  const reason = state === "unverified" ? "no reply" : "";
  const forwarding = state ? [{ zone: "clusterset.local", state, servers: ["10.96.0.10:53"], reason }] : [];
  const commands = {
    operate: () => "",
    kubectl: () => "",
    inDaemonNamespace: () => "",
    policyRemedy: () => ({ next: "" }),
  };
  const plan = await new DnsObjects(objects).plan();
  const { result, message, details = [] } = judgeClusterDns(plan, forwarding, DAEMON, commands);
  return [`${result}: ${message}`, ...details].join("\n");
}

test("judgeClusterDns passes only after a query was answered", async () => {
  assert.match(await judge(CONFIGURED, "verified"), /^ok: .*a query through 10\.96\.0\.10:53/);
  assert.match(await judge([], "verified"), /^ok/);
  assert.match(await judge(CONFIGURED, "pending"), /^info: .*no query has tested this/);
  assert.match(await judge(CONFIGURED), /^info/);
  assert.match(await judge(kubeDns()), /^warning: .*stubDomains/s);
  const withoutReload = coreDns(forwardingTo(DAEMON).replace("reload", "log"));
  assert.match(
    await judge(withoutReload, "unverified"),
    /^warning: .*do not reach the daemon\n.*rollout restart/,
  );
});

test("judgeClusterDns is critical for a missing block or an old address, before CoreDNS has loaded it", async () => {
  const outdated = "clusterset.local:53 {\n forward . 10.96.0.99 {\n prefer_udp\n expire 9s\n }\n}\n";
  for (const corefile of [mainBlock(), mainBlock() + outdated])
    assert.match(
      await judge(coreDns(corefile), "verified"),
      /^critical: CoreDNS does not forward clusterset\.local/,
    );
});

test("judgeClusterDns warns of reverse ranges that are not forwarded", async () => {
  const settings = daemonSettings({ reverseRanges: ["10.1.0.0/17"] });
  for (const objects of [CONFIGURED, kubeDns({ "clusterset.local": [DAEMON] })])
    assert.match(
      await judge([...objects, settings], "verified"),
      /^warning: .* 0\.1\.10\.in-addr\.arpa, .* and 125 more/,
    );
});

test("judgeClusterDns does not take the answers of CoreDNS's own plugin for those of the daemon", async () => {
  for (const corefile of [
    mainBlock(".:53", "multicluster clusterset.local"),
    `${mainBlock()}clusterset.local:53 {\n multicluster\n}\n`,
  ])
    assert.match(await judge(coreDns(corefile), "verified"), /^warning: found no setting/);
});
