import type { ImportedService } from "../../model/imported-service.ts";
import { nameOf } from "../../model/names.ts";
import type { Port } from "../../model/record.ts";
import { listText } from "../../text/printable.ts";

/** The port of the import that each port of the Service gets. */
export type PortMatches = ReadonlyMap<Port, Port>;

/** Matches by protocol and number first, as the ports of several exports are merged, and then by protocol and name. */
export function matchPorts(ports: readonly Port[], imported: readonly Port[]): PortMatches {
  return new Map(
    ports.flatMap((port) => {
      const byNumber = imported.find((each) => each.protocol === port.protocol && each.port === port.port);
      const match = byNumber ?? findByName(port, imported);
      return match === undefined ? [] : [[port, match] as const];
    }),
  );
}

function findByName(port: Port, imported: readonly Port[]): Port | undefined {
  return imported.find(({ protocol, name }) => protocol === port.protocol && name === port.name);
}

/** Describes each port whose number and name point to different ports of the import. */
export function listAmbiguousPorts(
  matches: PortMatches,
  { service, ports }: ImportedService,
): readonly string[] {
  return [...matches].flatMap(([port, match]) => {
    const byName = findByName(port, ports);
    return byName === undefined || byName === match
      ? []
      : `Port ${portText(port)} goes to port ${portText(match)} of import ${nameOf(service)}, which has its number, and not to ${portText(byName)}, which has its name: change the number or the name`;
  });
}

/** Describes each port that is matched only because neither side has a name. */
export function listUnnamedMatches(matches: PortMatches, { service }: ImportedService): readonly string[] {
  return [...matches].flatMap(([port, match]) =>
    port.name === "" && port.port !== match.port
      ? `Port ${portText(port)} goes to port ${portText(match)} of import ${nameOf(service)}, because neither has a name`
      : [],
  );
}

export function unmatchedText(ports: readonly Port[], imported: ImportedService): string {
  const list = (some: readonly Port[]) => listText(some.map(portText)) || "none";
  return `Import ${nameOf(imported.service)} has no port with the number or name of ${list(ports)}: its ports are ${list(imported.ports)}`;
}

function portText({ name, port, protocol }: Port): string {
  return `${name} ${port}/${protocol}`.trim();
}
