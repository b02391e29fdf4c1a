/** Takes each step as a narrow terminal shows it, and compares the whole object that results. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { parse } from "yaml";
import { judgeClusterDns } from "../../../src/cli/check/cluster-dns.ts";
import { findingLines } from "../../../src/cli/check/finding.ts";
import { type Line, Printer } from "../../../src/cli/common/printer.ts";
import { warningLines } from "../../../src/cli/install/configure-dns.ts";
import { screen, terminal } from "../../../src/cli/output.ts";
import { contentOf, parseCorefile } from "../../../src/setup/cluster-dns/corefile.ts";
import { stepsOf } from "../../../src/setup/cluster-dns/dns-plan.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import {
  configMap,
  coreDns,
  DAEMON,
  DnsObjects,
  kubeDns,
  mainBlock,
  nodeCache,
  RECONCILE,
} from "./platforms.ts";

interface ChartServer {
  readonly zones: readonly { zone: string; scheme?: string; use_tcp?: boolean }[];
  readonly port: number;
  readonly servicePort?: number;
  readonly plugins: readonly Record<string, string>[];
}

const CORP = "corp.example:53 {\r\n\tforward . 10.0.0.2\r\n}\r\n";

function onTerminal(lines: readonly Line[]): string {
  const width = mock.method(screen, "widthOf", () => 40);
  const log = mock.method(terminal, "log", () => {});
  new Printer("table").progress(...lines);
  const text = String(log.mock.calls[0]?.arguments[0]);
  for (const each of [width, log]) each.mock.restore();
  return text;
}

/** @returns the indented text of each step */
async function textsToCopy(objects: readonly KubeObject[]): Promise<readonly string[]> {
  const steps = stepsOf(await new DnsObjects(objects).plan());
  return steps.map(
    (step) =>
      `${onTerminal(warningLines([step]))
        .match(/(?<=^ {4}).*/gm)
        ?.join("\n")}\n`,
  );
}

async function assertFinished(objects: readonly KubeObject[]): Promise<void> {
  const plan = await new DnsObjects(objects).plan();
  assert.deepEqual([plan.missingZones, plan.changes, stepsOf(plan)], [[], [], []]);
}

function assertOneMoreBlock(before: string, after: string): void {
  assert.deepEqual(parseCorefile(after).slice(0, -1).map(contentOf), parseCorefile(before).map(contentOf));
}

function chartBlock({ zones, port, plugins }: ChartServer): string {
  const lines = plugins.map(
    ({ name, parameters = "", configBlock }) =>
      `${name} ${parameters}${configBlock ? ` {\n${configBlock}\n}` : ""}\n`,
  );
  return `${zones.map(({ scheme = "", zone }) => scheme + zone).join(" ")}:${port} {\n${lines.join("")}}\n`;
}

function chartServicePorts({ zones, port, servicePort = port }: ChartServer): readonly string[] {
  return zones
    .flatMap(({ scheme = "dns://", use_tcp }) =>
      scheme === "dns://" ? ["UDP", ...(use_tcp ? ["TCP"] : [])] : ["TCP"],
    )
    .map((protocol) => `${servicePort}/${protocol}`);
}

test("the values for RKE2 keep every server block, and every port of the DNS Service", async () => {
  for (const port of [53, 1053]) {
    const options = { name: "rke2-coredns-rke2-coredns", port };
    const before = `${mainBlock(`dns://.:${port}`)}tls://.:853 {\n    forward . 10.0.0.2\n}\n`;
    const [values = ""] = await textsToCopy(coreDns(before, options));
    const { servers } = parse(values, { version: "1.1" }) as { servers: ChartServer[] };
    assert.deepEqual(new Set(servers.flatMap(chartServicePorts)), new Set(["53/UDP", "53/TCP", "853/TCP"]));
    const after = servers.map(chartBlock).join("");
    assertOneMoreBlock(before, after);
    await assertFinished(coreDns(after, options));
  }
});

test("the Corefile for EKS keeps every server block, from install and from check", async () => {
  const options = { labels: { "eks.amazonaws.com/component": "coredns" } };
  const objects = coreDns(mainBlock() + CORP, options);
  const finding = judgeClusterDns(await new DnsObjects(objects).plan(), [], DAEMON, {
    operate: String,
    kubectl: String,
    inDaemonNamespace: String,
    policyRemedy: () => ({ next: "" }),
  });
  const [fromCheck = ""] = /\.:53 .*\}/s.exec(onTerminal(findingLines([finding], false))) ?? [];
  for (const after of [...(await textsToCopy(objects)), fromCheck]) {
    assertOneMoreBlock(mainBlock() + CORP, after);
    await assertFinished(coreDns(after, options));
  }
});

test("the stub domains for kube-dns keep the other zones", async () => {
  const corp = { "corp.example": ["10.0.0.2"] };
  const [json = ""] = await textsToCopy(kubeDns({ ...corp, "clusterset.local": ["10.96.0.5"] }));
  assert.deepEqual(JSON.parse(json), { ...corp, "clusterset.local": [DAEMON] });
});

test("the servers for OpenShift keep the other zones, and have each zone once", async () => {
  const entry = (name: string, upstream: string, ...zones: string[]) => ({
    name,
    zones,
    forwardPlugin: { policy: "Random", upstreams: [upstream] },
  });
  const servers = [
    entry("causeway", "10.96.0.5", "old.example"),
    entry("corp", "10.0.0.2", "corp.example", "clusterset.local"),
  ];
  const [json = ""] = await textsToCopy([
    { apiVersion: "operator.openshift.io/v1", kind: "DNS", metadata: { name: "default" }, spec: { servers } },
  ]);
  assert.deepEqual(JSON.parse(json), [
    entry("corp", "10.0.0.2", "corp.example"),
    entry("causeway", DAEMON, "clusterset.local"),
  ]);
});

test("the blocks for a node cache and for a managed Corefile complete the forwarding", async () => {
  const objects = (more = "", block = "") => [
    ...coreDns(mainBlock() + block, { labels: RECONCILE }),
    ...nodeCache("node-local-dns", { more }),
  ];
  await assertFinished(objects(...(await textsToCopy(objects()))));
});

test("the entries for Kubespray complete the forwarding", async () => {
  const objects = (more = "", block = "") => [
    ...coreDns(block + mainBlock()),
    ...nodeCache("nodelocaldns", { more }),
  ];
  const inventory = parse((await textsToCopy(objects())).join("")) as Record<
    string,
    { zones: string[]; nameservers: string[] }[]
  >;
  const render = (variable: string) =>
    inventory[variable]
      ?.map(({ zones, nameservers }) => `${zones.join(" ")} {\nforward . ${nameservers.join(" ")}\n}\n`)
      .join("");
  await assertFinished(objects(render("nodelocaldns_external_zones"), render("coredns_external_zones")));
});

for (const [pattern, key] of [
  ["Corefile", "Corefile"],
  ["*.conf", "causeway.conf"],
] as const)
  test(`the warning of a revert names the ConfigMap from which a managed Corefile imports ${pattern}`, async () => {
    const managed = coreDns(`${mainBlock()}import /etc/coredns/custom/${pattern}\n`, {
      hasCustom: true,
      labels: RECONCILE,
    });
    const [warning = ""] = (await new DnsObjects(managed).plan()).warnings;
    assert.ok(
      warning.includes(`move this block to the key ${key} of ConfigMap kube-system/coredns-custom`),
      warning,
    );
    const [block] = await textsToCopy(managed);
    await assertFinished([...managed, configMap("coredns-custom", { [key]: CORP + block! })]);
  });
