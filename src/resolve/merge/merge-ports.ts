import type { BackingPorts, EndpointPort, Port, Protocol, ServiceRecord } from "../../model/record.ts";
import type { Exporter } from "./precedence.ts";

/** An exported port that is not part of the imported service. */
export interface DroppedPort {
  readonly cluster: string;
  readonly port: Port;
  readonly because: string;
}

interface MergedPorts {
  readonly ports: readonly Port[];
  readonly dropped: readonly DroppedPort[];
}

/**
 * Merges the ports of all exports. If two ports have the same name, or the same protocol and number, the port of the older
 * export wins (KEP-1645, Service Port).
 * @param exporters in order of precedence
 */
export function mergePorts(exporters: readonly Exporter[]): MergedPorts {
  const ports: Port[] = [];
  const dropped: DroppedPort[] = [];
  const names = new Set<string>();
  const numbers = new Set<string>();
  for (const { state } of exporters) {
    for (const port of state.record.ports) {
      const because = findConflict(port, names, numbers);
      if (because !== undefined) {
        dropped.push({ cluster: state.cluster, port, because });
        continue;
      }
      ports.push(port);
      names.add(port.name);
      numbers.add(numberKey(port.protocol, port.port));
    }
  }
  if (exporters.length === 1 && dropped.length === 0)
    return { ports: exporters[0]!.state.record.ports, dropped };
  // A dropped port is still reachable if a merged port has the same protocol and number. Report only the other dropped ports.
  const lost = dropped.filter(({ port }) => !numbers.has(numberKey(port.protocol, port.port)));
  return { ports: ports.slice(), dropped: lost }; // Copying frees the extra space that V8 reserves in arrays that grew.
}

/** @returns why a port cannot be added. A Service with several ports needs a name for each, so an unnamed port must be alone. */
function findConflict(
  port: Port,
  names: ReadonlySet<string>,
  numbers: ReadonlySet<string>,
): string | undefined {
  if (names.has(port.name))
    return port.name === "" ? "there is an unnamed port" : `the name "${port.name}" is taken`;
  if (numbers.has(numberKey(port.protocol, port.port))) return "protocol and number are taken";
  if (names.size > 0 && port.name === "") return "an unnamed port cannot stand beside named ones";
  if (names.has("")) return "a named port cannot stand beside the unnamed one";
  return undefined;
}

function numberKey(protocol: Protocol, port: number): string {
  return `${protocol}/${port}`;
}

/** Converts the ports of one cluster's endpoints to those of the imported service. */
export type PortMapper = (ports: readonly EndpointPort[]) => readonly EndpointPort[];

/**
 * Returns a function that renames endpoint ports to the port names of the merged service, because kube-proxy matches endpoint
 * ports and Service ports by name. The function removes ports that the merged service lacks. For equal results it returns the
 * same array, so that callers can compare by reference.
 */
export function portMapper(record: ServiceRecord, merged: readonly Port[]): PortMapper {
  const nameOfNumber = new Map(merged.map((port) => [numberKey(port.protocol, port.port), port.name]));
  const newNames = new Map<string, string>();
  for (const port of record.ports) {
    const name = nameOfNumber.get(numberKey(port.protocol, port.port));
    if (name !== undefined) newNames.set(`${port.protocol}/${port.name}`, name);
  }
  const byContent = new Map<string, readonly EndpointPort[]>();
  return memoizeByPorts((ports) => {
    const mapped = renamePorts(ports, newNames);
    return byContent.getOrInsert(portsKey(mapped), mapped);
  });
}

export function mapBackingPorts({ present, serving }: BackingPorts, mapPorts: PortMapper): BackingPorts {
  return { present: mapPorts(present), serving: mapPorts(serving) };
}

function renamePorts(
  ports: readonly EndpointPort[],
  newNames: ReadonlyMap<string, string>,
): readonly EndpointPort[] {
  const mapped: EndpointPort[] = [];
  const taken = new Set<string>();
  for (const port of ports) {
    const name = newNames.get(`${port.protocol}/${port.name}`);
    if (name === undefined || taken.has(name)) continue;
    taken.add(name);
    mapped.push(name === port.name ? port : { ...port, name });
  }
  const isSame = mapped.length === ports.length && mapped.every((port, at) => port === ports[at]);
  return isSame ? ports : mapped;
}

/** Returns a key that two lists of ports share only if they are equal. */
export function portsKey(ports: readonly EndpointPort[]): string {
  let key = "";
  for (const { name, protocol, port, appProtocol } of ports)
    key += `${name}/${protocol}/${port}/${appProtocol ?? ""} `;
  return key;
}

/** Computes a value once for each array of ports, because many endpoints share the same array. */
export function memoizeByPorts<T>(
  compute: (ports: readonly EndpointPort[]) => T,
): (ports: readonly EndpointPort[]) => T {
  const known = new Map<readonly EndpointPort[], T>();
  return (ports) => known.getOrInsertComputed(ports, compute);
}
