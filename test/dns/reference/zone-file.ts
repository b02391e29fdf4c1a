import { answersOf, zoneAnswers } from "../../../src/dns/table/answers.ts";
import { type NameAnswers, portsIn, type RecordSet } from "../../../src/dns/table/name-answers.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";

export interface ZoneFileOptions {
  readonly zone: string;
  readonly ttlSeconds: number;
  readonly negativeTtlSeconds: number;
  readonly serial: number;
  /** Addresses of `ns.dns.<zone>`. Other servers require at least one. */
  readonly nameServers: readonly string[];
}

/** Returns a zone file (RFC 1035, section 5). Names without records are omitted, because a zone file cannot express them. */
export function zoneFile(services: readonly ImportedService[], options: ZoneFileOptions): string {
  const answers = services.flatMap((service) => answersOf(service, { maxAddresses: 1_000 }).names);
  return [
    `$ORIGIN ${options.zone}.`,
    `$TTL ${options.ttlSeconds}`,
    ...[...zoneAnswers(options.nameServers), ...answers].flatMap((name) => nameLines(name, options)),
    "",
  ].join("\n");
}

function nameLines({ name, sets }: NameAnswers, options: ZoneFileOptions): string[] {
  const owner = name === "" ? "@" : name;
  return sets.flatMap((set) => setLines(set, options).map((line) => `${owner} ${line}`));
}

function setLines(set: RecordSet, { ttlSeconds, negativeTtlSeconds, serial }: ZoneFileOptions): string[] {
  switch (set.kind) {
    case "soa":
      return [`${ttlSeconds} IN SOA ns.dns hostmaster ${serial} 7200 1800 86400 ${negativeTtlSeconds}`];
    case "ns":
      return [`IN NS ${set.target}`];
    case "externalNs":
      return set.hosts.map((host) => `${set.ttlSeconds} IN NS ${host}.`);
    case "ptr":
      return set.targets.map((target) => `IN PTR ${target}`);
    case "txt":
      return [`${set.ttlSeconds} IN TXT "${set.text}"`];
    case "address":
      return set.tiers.flat().map((address) => `IN ${set.family === "IPv6" ? "AAAA" : "A"} ${address}`);
    case "srv":
      break;
  }
  return set.tiers
    .flat()
    .flatMap((target) => portsIn(set, target).map((port) => `IN SRV 0 1 ${port} ${target.name}`));
}
