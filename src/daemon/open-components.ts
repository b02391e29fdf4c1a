import type { Logger } from "pino";
import type { Config } from "../config/config.ts";
import { serviceNameServers } from "../dns/name-servers.ts";
import type { DnsOptions } from "../dns/options.ts";
import { RequestRate } from "../dns/respond/request-rate.ts";
import { SelfCheck } from "../dns/self-check.ts";
import { DnsServer } from "../dns/server.ts";
import { TlsCredentials } from "../grpc/tls-credentials.ts";
import { createMetrics } from "../http/metrics/metrics.ts";
import { serveHttp } from "../http/server.ts";
import { connectKubernetes } from "../kubernetes/client/client.ts";
import type { ClusterId } from "../model/names.ts";
import { formatHostPort } from "../model/network/host-port.ts";
import { forecastOf } from "../resolve/what-if.ts";
import { systemClock } from "../runtime/clock.ts";
import { ownRanges, toBindAddress } from "./bind-address.ts";
import type { Components } from "./components.ts";
import { gatherCounters } from "./facts/counter-facts.ts";
import { findReadinessNotes, findReasonsNotReady } from "./facts/readiness.ts";
import {
  explainService,
  gatherGauges,
  gatherStatus,
  listOwnProblems,
  whyNotImported,
} from "./facts/status-facts.ts";
import { ProblemLog } from "./logging/problem-log.ts";
import { openClusterDnsChecks } from "./open-cluster-dns-checks.ts";

const PROBLEM_CHECK_INTERVAL_MS = 5_000;

export function connect(config: Config, log: Logger) {
  const { kubeconfig, context } = config.kubernetes;
  return connectKubernetes({
    ...(kubeconfig !== "" && { kubeconfig }),
    ...(context !== "" && { context }),
    clock: systemClock,
    log,
  });
}

/** @param cluster if absent, the certificate may name any cluster */
export function openCredentials(
  config: Config,
  cluster: ClusterId | undefined,
  log: Logger,
): Promise<TlsCredentials> {
  const { trust, trustDomain, clusterset } = config;
  const { caFile, ...tls } = config.tls;
  const options = {
    ...tls,
    ...(caFile !== "" && { caFile }),
    trust,
    trustDomain,
    clusterset,
    clock: systemClock,
    log,
  };
  return TlsCredentials.load(cluster === undefined ? options : { ...options, cluster });
}

export async function openDns(components: Components, stack: AsyncDisposableStack): Promise<DnsServer> {
  const { config, log } = components;
  const dns = stack.use(await DnsServer.start(dnsOptions(config, log)));
  components.dns = dns;
  components.selfCheck = stack.use(
    new SelfCheck({ addresses: dns.addresses, zone: dns.zones[0] ?? "", clock: systemClock }),
  );
  components.dnsLoad = stack.use(new RequestRate(systemClock, () => dns.threadCounts()));
  components.clusterDnsChecks = openClusterDnsChecks(components, dns, stack);
  if (config.outside.listen.length > 0) {
    const { OutsideZone } = await import("./outside-zone.ts");
    components.outside = stack.use(await OutsideZone.open(components));
  }
  return dns;
}

function dnsOptions({ dns }: Config, log: Logger): DnsOptions {
  const { zones, ttlSeconds, negativeTtlSeconds, backend, workers, allow, rateLimit, queryLog } = dns;
  const listen = dns.listen.map(toBindAddress);
  const nameServers = serviceNameServers(process.env);
  return {
    listen,
    ...(nameServers && { nameServers }),
    zones,
    ttlSeconds,
    negativeTtlSeconds,
    backend,
    workers,
    limits: { maxUdpBytes: dns.maxUdpAnswerBytes },
    ...(allow.length > 0 && { allow: [...allow, ...ownRanges(listen)] }),
    ...(rateLimit.repliesPerSecond > 0 && { rateLimit }),
    ...(queryLog.every > 0 && { queryLog }),
    log,
  };
}

export async function openHttp(components: Components, stack: AsyncDisposableStack): Promise<void> {
  const { config, log, signal } = components;
  const metrics = createMetrics(() => ({
    facts: gatherGauges(components),
    counters: gatherCounters(components),
  }));
  const http = await serveHttp({
    probes: toBindAddress(config.http.listen),
    status: toBindAddress(config.status.listen),
    allowedHosts: config.status.allowedHosts,
    sources: {
      notReady: () => findReasonsNotReady(components),
      notes: () => findReadinessNotes(components),
      metrics: () => metrics.render(),
      status: () => gatherStatus(components),
      explain: (service) => explainService(components, service),
      whyNotImported: (service) => whyNotImported(components, service),
      trace: (service) => components.changes?.traceOf(service),
      known: () => components.resolver?.known() ?? { cluster: new Set(), region: new Set(), zone: new Set() },
      whatIf: async (losses, client) =>
        components.resolver === undefined
          ? forecastOf(new Map())
          : components.resolver.forecast(
              losses,
              client,
              (service) => components.kubernetes?.controllers?.attached.services.of(service) ?? [],
            ),
      failed: (error, url) => log.error({ err: error, url }, "bug: HTTP request failed"),
    },
  });
  stack.use(http);
  const problems = new ProblemLog(log);
  const timer = setInterval(() => {
    if (!signal.aborted) problems.update(listOwnProblems(components)); // Disconnected peers are normal while the daemon stops.
  }, PROBLEM_CHECK_INTERVAL_MS);
  stack.defer(() => clearInterval(timer));
  log.info({ probes: formatHostPort(http.probes), status: formatHostPort(http.status) }, "HTTP listening");
}
