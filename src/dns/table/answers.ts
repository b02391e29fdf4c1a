import type { ImportedService } from "../../model/imported-service.ts";
import { nameOf, namespaceOf } from "../../model/names.ts";
import { type AnswerLimits, HeadlessChanges, headlessAnswers } from "./headless-answers.ts";
import {
  addressSets,
  type NameAnswers,
  NameTable,
  parentOf,
  portName,
  type ServiceAnswers,
  srvSets,
  type Target,
  type ZoneContent,
} from "./name-answers.ts";

/** The names of `clusterset.local`. @param nameServers see {@link zoneAnswers} */
export function clustersetContent(nameServers: readonly string[], limits: AnswerLimits): ZoneContent {
  const changes = new HeadlessChanges(limits);
  return {
    fixedNames: zoneAnswers(nameServers),
    namespaceName: (namespace) => `${namespace}.svc`,
    answersOf: (service) => answersOf(service, limits),
    changeOf: (before, after) =>
      [before, after].every(({ type, namespaceExists }) => type === "Headless" && namespaceExists)
        ? changes.compare(before, after, baseOf(after))
        : undefined,
  };
}

function baseOf({ service }: ImportedService): string {
  return `${nameOf(service)}.${namespaceOf(service)}.svc`;
}

/**
 * Returns the names of an imported service with their records. Names are relative to the zone.
 * @see KEP-1645, "Multicluster DNS" (kubernetes/enhancements,
 *   keps/sig-multicluster/1645-multi-cluster-services-api/specification.md)
 */
export function answersOf(service: ImportedService, limits: AnswerLimits): ServiceAnswers {
  if (!service.namespaceExists) return { names: [], omittedCount: 0 };
  const base = baseOf(service);
  return service.type === "Headless"
    ? headlessAnswers(service, base, limits)
    : clusterSetIpAnswers(service, base);
}

/**
 * Returns the names of a ClusterSetIP service. They exist even without ready endpoints, and have no records until IPs are
 * allocated.
 */
function clusterSetIpAnswers(service: ImportedService, base: string): ServiceAnswers {
  const table = new NameTable();
  table.add(base, addressSets([service.ips]));
  const glue = [{ name: base, addresses: service.ips }];
  const ports = new Map<number, Target>();
  for (const port of service.ports) {
    if (port.name === "") continue; // Unnamed ports have no SRV record (KEP-1645).
    ports.set(port.port, { name: base, ports: [port.port] });
    const name = portName(port.name, port.protocol, base);
    if (name === undefined) table.omitLongName();
    else {
      table.add(parentOf(name), []);
      table.add(name, service.ips.length === 0 ? [] : srvSets([[ports.get(port.port)!]], glue));
    }
  }
  if (service.ips.length > 0) table.add(base, srvSets([[...ports.values()]], glue));
  return table.toAnswers();
}

/** Version of the DNS schema (KEP-1645, "Record for schema version"). */
const SCHEMA_VERSION = "1.0.0";
const SCHEMA_VERSION_TTL_SECONDS = 28_800;
const NAME_SERVER = "ns.dns";

/**
 * Returns the names that a zone has even without services.
 * @param nameServers addresses of this server for the zone's NS record; may be empty
 */
export function zoneAnswers(nameServers: readonly string[]): NameAnswers[] {
  const stale = false;
  return [
    { name: NAME_SERVER, sets: addressSets([nameServers]), stale },
    { name: "dns", sets: [], stale },
    { name: "", sets: [{ kind: "soa" }, { kind: "ns", target: NAME_SERVER, addresses: nameServers }], stale },
    {
      name: "dns-version",
      sets: [{ kind: "txt", text: SCHEMA_VERSION, ttlSeconds: SCHEMA_VERSION_TTL_SECONDS }],
      stale,
    },
    { name: "svc", sets: [], stale },
  ];
}
