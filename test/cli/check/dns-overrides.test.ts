/** Runs `check` on DNS settings that take names from the daemon. The daemon's own query through the cluster's DNS is answered, unless the test expects a critical result. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { facts, imported } from "../../http/facts.ts";
import {
  CLUSTER_DNS,
  configMap,
  coreDns,
  DAEMON,
  DnsObjects,
  kubeDns,
  mainBlock,
  NODE_CACHE,
  nodeCache,
} from "../../setup/cluster-dns/platforms.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

const ZONE = "clusterset.local";
const CART = `cart.shop.svc.${ZONE}`;
const OTHER = "10.96.100.10";
const HOSTS = `hosts {\n192.0.2.7 ${CART}\nfallthrough\n}`;
const CRITICAL = 2;
const FAILED = { state: "broken", reason: "NXDOMAIN" } as const;
const REACHED = /a query through \S+ reached the daemon/;

function block(zone: string, ...lines: readonly string[]): string {
  return `${zone}:53 {\n${lines.join("\n")}\n}\n`;
}

function zoneBlock(...lines: readonly string[]): string {
  return block(ZONE, ...lines, `forward . ${DAEMON}`);
}

const FORWARDING = mainBlock() + zoneBlock();

function withCache(more: string): readonly KubeObject[] {
  return [...coreDns(FORWARDING), ...nodeCache("node-local-dns", { more })];
}

function withCustom(key: string, text: string, corefile: string): readonly KubeObject[] {
  return [...coreDns(corefile, { hasCustom: true }), configMap("coredns-custom", { [key]: text })];
}

function openShift(zones: Readonly<Record<string, string>>): readonly KubeObject[] {
  const servers = Object.entries(zones).map(([zone, server]) => ({
    zones: [zone],
    forwardPlugin: { upstreams: [server] },
  }));
  return [
    { apiVersion: "operator.openshift.io/v1", kind: "DNS", metadata: { name: "default" }, spec: { servers } },
  ];
}

/** Runs the command in a cluster that imports shop/cart. */
async function check(
  objects: readonly KubeObject[],
  code: number,
  ...patterns: readonly RegExp[]
): Promise<string> {
  const hasCache = objects.some(({ kind }) => kind === "DaemonSet");
  const servers = [`${hasCache ? NODE_CACHE : CLUSTER_DNS}:53`];
  const result = code === CRITICAL ? FAILED : ({ state: "verified", reason: "" } as const);
  const forwarding = [{ zone: ZONE, servers, ...result }];
  const status = () => {
    const all = facts({ imports: [{ imported: imported("shop/cart") }] });
    return { ...all, dns: { ...all.dns, forwarding } };
  };
  await using cluster = await fakeCluster({ leader: { status } });
  const all = new DnsObjects(objects).objects;
  for (const [list, items] of Map.groupBy(all, listPath)) {
    cluster.answer(`${list} `, { items });
    for (const object of items) cluster.answer(`${list}/${object.metadata.name} `, object);
  }
  return await expectCommand("check --only dns", code, ...patterns);
}

function listPath({ kind, metadata: { namespace = "v1" } }: KubeObject): string {
  return `/${namespace}/${kind.toLowerCase()}${kind === "DNS" ? "es" : "s"}`;
}

const IN_CONFIG_MAP = "a server block in key Corefile of ConfigMap kube-system";

for (const [name, objects, setting] of [
  ["a server block", coreDns(FORWARDING + block(CART, HOSTS)), `${IN_CONFIG_MAP}/coredns`],
  [
    "a server block for its namespace",
    coreDns(FORWARDING + block(`shop.svc.${ZONE}`, `forward . ${OTHER}`)),
    IN_CONFIG_MAP,
  ],
  ["a server block for one of its pods", coreDns(FORWARDING + block(`a.west.${CART}`, HOSTS)), IN_CONFIG_MAP],
  [
    "a file of coredns-custom",
    withCustom("old.server", block(CART, HOSTS), `${FORWARDING}import custom/*.server\n`),
    "key old.server of ConfigMap kube-system/coredns-custom",
  ],
  ["an entry of hosts", coreDns(mainBlock() + zoneBlock(HOSTS)), '"hosts"'],
  [
    "a hosts file",
    withCustom(
      "names",
      `# old\n192.0.2.7 ${CART} # cart\n`,
      mainBlock() + zoneBlock("hosts /etc/coredns/custom/names"),
    ),
    '"hosts /etc/coredns/custom/names"',
  ],
  ["a rewrite", coreDns(mainBlock() + zoneBlock(`rewrite name ${CART} cart.corp`)), '"rewrite name'],
  ["an earlier forward", coreDns(mainBlock() + zoneBlock(`forward ${CART} ${OTHER}`)), `"forward ${CART}`],
  [
    "an exception",
    coreDns(mainBlock(".:53", `forward ${ZONE} ${DAEMON} {\nexcept ${CART}\n}`)),
    `"forward ${ZONE}`,
  ],
  [
    "a block of the node cache",
    withCache(zoneBlock() + block(CART, HOSTS)),
    `${IN_CONFIG_MAP}/node-local-dns`,
  ],
  [
    "a directive of the node cache",
    withCache(zoneBlock(HOSTS)),
    '"hosts" (ConfigMap kube-system/node-local-dns)',
  ],
  [
    "a stub domain of the node cache",
    [...withCache(zoneBlock()), configMap("kube-dns", { stubDomains: JSON.stringify({ [CART]: [OTHER] }) })],
    "a stub domain",
  ],
  ["a stub domain of kube-dns", kubeDns({ [ZONE]: [DAEMON], [CART]: [OTHER] }), "a stub domain"],
  ["a server of OpenShift", openShift({ [ZONE]: DAEMON, [CART]: OTHER }), "spec.servers"],
] as const)
  test(`check warns if an imported service does not fail over because of ${name}`, async () => {
    const warning = String.raw`! ClusterDns: Queries for \S*shop\.svc\.clusterset\.local do not reach the daemon, because of .*`;
    const output = await check(objects, 1, new RegExp(warning + RegExp.escape(setting)));
    assert.equal(output.match(/^ *(dns +)?! \w+:/gm)?.length, 1, output);
  });

test("check only informs of a setting for a name that no imported service has", async () => {
  const corefile = FORWARDING + block(`legacy.shop.svc.${ZONE}`, `forward . ${OTHER}`);
  await check(coreDns(corefile), 0, REACHED, /- ClusterDns: Queries for legacy\.shop\./);
});

test("check accepts narrower settings that lead to the daemon, or that pods do not reach", async () => {
  for (const objects of [
    coreDns(FORWARDING + block(CART, "log", `forward . ${DAEMON}`)),
    coreDns(`${FORWARDING}${CART}:5353 {\n${HOSTS}\n}\n`),
    coreDns(mainBlock(".:53", HOSTS) + zoneBlock()),
    withCache(zoneBlock() + block(CART, `forward . ${CLUSTER_DNS}`)),
    kubeDns({ [ZONE]: [DAEMON], [CART]: [DAEMON], "corp.example": [OTHER] }),
  ])
    assert.doesNotMatch(await check(objects, 0, REACHED), /Queries for/);
});

test("check does not take the answer of a second CoreDNS for one of the daemon", async () => {
  for (const objects of [
    coreDns(mainBlock(".:53", `forward ${ZONE} ${OTHER}`)),
    coreDns(mainBlock() + block(ZONE, `forward . ${OTHER}`)),
    coreDns(FORWARDING + block(`svc.${ZONE}`, `forward . ${OTHER}`)),
    withCache(block(ZONE, `forward . ${OTHER}`)),
    kubeDns({ [ZONE]: [OTHER] }),
    openShift({ [ZONE]: OTHER }),
  ])
    assert.doesNotMatch(await check(objects, 1, /! ClusterDns: /), REACHED);
});

test("check warns of a pattern only if it matches an imported name", async () => {
  for (const [start, code, mark] of [
    [String.raw`^legacy\.(.*)`, 0, "-"],
    [String.raw`^(.*)\.(old|older)`, 0, "-"],
    [String.raw`^cart\.(.*)`, 1, "!"],
    [String.raw`^(.*)\.(shop|blog)`, 1, "!"],
    [String.raw`^(?P<name>[a-z0-9-]{1,63})\.(\w+)`, 1, "!"],
  ] as const) {
    const pattern = String.raw`${start}\.svc\.clusterset\.local\.$`;
    for (const directive of [
      `template IN A ${ZONE} {\nmatch ${pattern}\nanswer "{{ .Name }} 5 IN A 192.0.2.7"\nfallthrough\n}`,
      `rewrite name regex ${pattern} {1}.corp`,
    ])
      await check(
        coreDns(mainBlock() + zoneBlock(directive)),
        code,
        new RegExp(`${mark} ClusterDns: Queries for`),
      );
  }
});

test("check is critical if an entry of hosts keeps the zone's block out, and either step lets it be added", async () => {
  const steps = /remove their entries, or else move that to a server block for only cart\./;
  await check(coreDns(mainBlock(".:53", HOSTS)), CRITICAL, /does not forward/, steps, /check --fix dns/);
  const emptied = mainBlock(".:53", "hosts {\nfallthrough\n}");
  for (const corefile of [emptied, emptied + block(CART, HOSTS)])
    assert.doesNotMatch(await check(coreDns(corefile), CRITICAL, /check --fix dns/), /already serves/);
});

test("check warns of a pattern for all services that has literal text in a group", async () => {
  for (const start of [String.raw`^(.*)\.(svc|pod)\.`, String.raw`(.*)\.(svc\.)?`]) {
    const directive = String.raw`rewrite name regex ${start}clusterset\.local\.$ {1}.corp`;
    await check(
      coreDns(mainBlock() + zoneBlock(directive)),
      1,
      /! ClusterDns: Queries for clusterset\.local /,
    );
  }
});
