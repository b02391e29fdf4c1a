import { lookup } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { queryDns } from "../../dns/dns-client.ts";
import { clusterNameServers, PodResolver } from "../../dns/pod-resolver.ts";
import { formatHostPort, type HostPort } from "../../model/network/host-port.ts";
import { type Group, kindOf, runbookOf } from "../../model/problems.ts";
import { httpGet } from "../../runtime/http-get.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import { bodyOf } from "../common/daemon-client.ts";
import { oneLine, type SessionOptions } from "../common/session.ts";
import { countText } from "../common/text.ts";
import { type CheckFinding, passed, type Remedy } from "./finding.ts";

const ZONE = "clusterset.local";
/** This name exists in every clusterset (KEP-1645). */
const VERSION_NAME = `dns-version.${ZONE}`;
const DNS_TIMEOUT_MS = 4_000;

/** Checks the daemon from inside a pod, with DNS queries and requests to `/readyz` and `/metrics`. Needs no Kubernetes API. */
export async function checkFromPod(
  options: SessionOptions,
  groups: readonly Group[],
  httpPort: number,
): Promise<readonly CheckFinding[]> {
  const { namespace = NAMESPACE } = options;
  const next = `causeway check --daemon-namespace ${namespace}`;
  const findings = await attempt("daemon", "Replicas", { next }, async () => {
    const replicas = await lookup(`causeway-replicas.${namespace}.svc`, { all: true });
    const metrics = await Promise.all(
      replicas.map(({ address }) => readMetrics(formatHostPort({ host: address, port: httpPort }), options)),
    );
    return [
      passed("daemon", "Replicas", `${countText(replicas.length, "replica")} ready`),
      ...metricFindings(metrics.join("\n"), next),
    ].filter(({ group }) => groups.includes(group));
  });
  if (!groups.includes("dns")) return findings;
  return [
    ...findings,
    ...(await attempt("dns", "DnsServer", { next }, async () => {
      await resolveVersion({ host: (await lookup(`causeway-dns.${namespace}.svc`)).address, port: 53 });
      return [passed("dns", "DnsServer", "Service causeway-dns answers")];
    })),
    ...(await attempt("dns", "ClusterDns", { repair: `${next} --fix dns` }, async () => {
      const servers = clusterNameServers(await readFile("/etc/resolv.conf", "utf8"));
      if (servers.length === 0)
        throw new Error("this pod does not use the cluster's DNS: check its dnsPolicy");
      const forwarding = await new PodResolver(servers).checkForwarding(ZONE);
      if (forwarding.kind !== "forwarded") throw new Error(forwarding.reason);
      return [passed("dns", "ClusterDns", "the cluster's DNS server forwards clusterset.local")];
    })),
  ];
}

function attempt(
  group: Group,
  code: string,
  remedy: Remedy,
  check: () => Promise<readonly CheckFinding[]>,
): Promise<readonly CheckFinding[]> {
  return check().catch((error: unknown) => [
    { group, code, result: "critical", message: oneLine(error), ...remedy },
  ]);
}

/** @throws Error if the replica is not ready */
async function readMetrics(address: string, { requestTimeoutMs }: SessionOptions): Promise<string> {
  const timeout = AbortSignal.timeout(requestTimeoutMs);
  try {
    bodyOf(await httpGet(`http://${address}/readyz`, timeout));
    return bodyOf(await httpGet(`http://${address}/metrics`, timeout));
  } catch (cause) {
    throw new Error(`${address}: ${timeout.aborted ? "no response" : oneLine(cause)}`, { cause });
  }
}

export function metricFindings(metrics: string, next: string): readonly CheckFinding[] {
  const samples = metrics.matchAll(/^causeway_problems\{[^}]*?\bcode="([^"]+)"[^}]*\} ([1-9]\d*)$/gm);
  const counts = new Map(samples.map(([, code = "", count]) => [code, Number(count)]));
  return [...counts].map(([code, count]) => ({
    group: kindOf(code).group,
    code,
    result: kindOf(code).severity,
    message: `the daemon reports ${countText(count, "problem")} with this code`,
    runbook: runbookOf(code),
    next,
  }));
}

/** Uses TCP, as CoreDNS does for the zone. The firewall between nodes may block UDP to the daemon's port. */
export async function resolveVersion(server: HostPort): Promise<void> {
  const { rcode, answers } = await queryDns({
    server,
    transport: "tcp",
    name: VERSION_NAME,
    type: "TXT",
    timeoutMs: DNS_TIMEOUT_MS,
  });
  if (answers.length === 0) throw new Error(`no answer for ${VERSION_NAME}: response code ${rcode}`);
}
