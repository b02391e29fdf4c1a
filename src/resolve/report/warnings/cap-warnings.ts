/** Says what is left of the lists that exceed their caps. */
import type { ImportedService } from "../../../model/imported-service.ts";
import { MAX_ADDRESSES_PER_NAME, MAX_ENDPOINTS_PER_ENTRY } from "../../../model/limits.ts";
import { listText } from "../../../text/printable.ts";
import {
  type DnsCandidate,
  fitIntoName,
  groupSrvAnswers,
  hasDnsCap,
  listCandidates,
  type SrvAnswer,
} from "../../outputs/dns-cap.ts";
import { createPortKeys, firstPriority } from "../../outputs/endpoint-priorities.ts";
import { isNodeLocal } from "../../selection/node-local.ts";

interface Sample {
  readonly cluster: string;
  readonly kept: number;
  readonly total: number;
}

/** One warning for each IP family in which the name of a headless service lacks selected pods. */
export function dnsCapWarnings(imported: ImportedService): readonly string[] {
  if (!hasDnsCap(imported)) return [];
  const listed = listCandidates(imported).filter((each) => each.listed);
  return [...Map.groupBy(listed, ({ endpoint }) => endpoint.family)].flatMap(([family, all]) => {
    if (all.length <= MAX_ADDRESSES_PER_NAME) return [];
    const kept = new Set(fitIntoName(imported, all));
    const samples = samplesOf(all, (each) => kept.has(each));
    return `The name has room for ${MAX_ADDRESSES_PER_NAME} ${family} addresses, so it lists ${samplesText(samples)}`;
  });
}

/** One warning for each different sample among the SRV answers that lack pods. */
export function srvCapWarnings(imported: ImportedService, answers: readonly SrvAnswer[]): readonly string[] {
  const portsBySample = new Map<string, string[]>();
  for (const { ports, candidates, addresses } of groupSrvAnswers(imported, answers)) {
    const samples = samplesOf(candidates, ({ endpoint }) => addresses.has(endpoint.address));
    if (samples.some(({ kept, total }) => kept < total))
      portsBySample.getOrInsert(samplesText(samples), []).push(...ports);
  }
  return Array.from(portsBySample, ([sample, ports]) => {
    const ofPorts = `${ports.length === 1 ? "port" : "each of the ports"} ${listText(ports)}`;
    return `The SRV answer of ${ofPorts} has room for 64 KiB and ${MAX_ADDRESSES_PER_NAME} addresses, so it lists ${sample}`;
  });
}

function samplesOf(all: readonly DnsCandidate[], isKept: (each: DnsCandidate) => boolean): readonly Sample[] {
  return Array.from(
    Map.groupBy(all, ({ cluster }) => cluster.cluster),
    ([cluster, some]) => ({ cluster, kept: some.filter(isKept).length, total: some.length }),
  );
}

/** One warning for each different sample among the ports of a service's ServiceEntries. */
export function serviceEntryCapWarnings(imported: ImportedService): readonly string[] {
  const { ips, ports, clusters } = imported;
  if (ips.length === 0 || isNodeLocal(imported)) return [];
  const tcpPorts = ports.filter(({ protocol }) => protocol === "TCP");
  const warnings = [...Map.groupBy(tcpPorts, createPortKeys(imported)).values()].flatMap(([port]) => {
    // The sizes of the samples are the same for each importer.
    const samples = firstPriority(imported, port!, clusters[0]!.cluster, MAX_ENDPOINTS_PER_ENTRY).map(
      ({ exporter: { cluster }, endpoints: { length: kept }, omitted }) => ({
        cluster,
        kept,
        total: kept + omitted,
      }),
    );
    if (samples.every(({ kept, total }) => kept === total)) return [];
    return `Istio's ServiceEntry has room for ${MAX_ENDPOINTS_PER_ENTRY} endpoints, so it lists ${samplesText(samples)}. Their weights keep the shares of the clusters`;
  });
  return [...new Set(warnings)];
}

function samplesText(samples: readonly Sample[]): string {
  return listText(samples.map(({ cluster, kept, total }) => `${kept} of ${total} in ${cluster}`));
}
