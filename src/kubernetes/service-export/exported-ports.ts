import { MAX_PORTS_PER_SERVICE } from "../../model/limits.ts";
import { byText } from "../../model/names.ts";
import type { EndpointPort, ExternalAddresses, Port, ServiceExportState } from "../../model/record.ts";
import { isProtocol } from "../objects/decode-endpoints.ts";
import type { ServicePort } from "../objects/types.ts";

/** Maximum number of port ranges in a message about ports that are left out. */
const MAX_RANGES = 50;

/** Maximum total length of the `appProtocol` values in external addresses. Above it, all these values are left out. */
const MAX_EXTERNAL_PROTOCOL_CHARS = 4_096;

interface ExportedPorts {
  readonly ports: readonly Port[];
  /** What was left out, and why. */
  readonly notes: readonly string[];
}

/**
 * Selects the ports to export. If an API server would refuse two of the ports in one Service, for example because they have the
 * same name, the second port is left out.
 * @param before the ports exported until now: they have precedence over new ones if there are too many
 */
export function exportedPorts(ports: readonly ServicePort[], before: readonly Port[] = []): ExportedPorts {
  const notes: string[] = [];
  const names = new Set<string>();
  const numbers = new Set<string>();
  const valid: Port[] = [];
  for (const { protocol, ...port } of ports) {
    const number = `${port.port}/${protocol}`;
    if (!isProtocol(protocol))
      notes.push(`Port ${port.port} is left out: protocol ${protocol} is not supported`);
    else if (
      names.has(port.name) ||
      names.has("") ||
      (port.name === "" && names.size > 0) ||
      numbers.has(number)
    ) {
      notes.push(
        `Port ${port.port} is left out: another port has the same name, or the same protocol and number`,
      );
    } else {
      valid.push({ ...port, protocol });
      names.add(port.name);
      numbers.add(number);
    }
  }
  const { kept, excess } = cutPorts(valid, before);
  if (excess.length > 0) {
    const subject = excess.length === 1 ? "Port" : "Ports";
    const verb = excess.length === 1 ? "is" : "are";
    notes.push(
      `${subject} ${portsText(excess)} ${verb} left out: at most ${MAX_PORTS_PER_SERVICE} ports are exported`,
    );
  }
  return { ports: kept, notes: notes.slice(-MAX_PORTS_PER_SERVICE) };
}

function cutPorts(
  ports: readonly Port[],
  before: readonly Port[],
): { readonly kept: readonly Port[]; readonly excess: readonly Port[] } {
  if (ports.length <= MAX_PORTS_PER_SERVICE) return { kept: ports, excess: [] };
  const known = new Set(before.map(keyOf));
  const isKnown = (port: Port) => known.has(keyOf(port));
  const byPrecedence = [...ports.filter(isKnown), ...ports.filter((port) => !isKnown(port))];
  const kept = new Set(byPrecedence.slice(0, MAX_PORTS_PER_SERVICE));
  return { kept: ports.filter((port) => kept.has(port)), excess: ports.filter((port) => !kept.has(port)) };
}

/** Formats ports as ranges, such as `5060/TCP, 20001-20100/UDP`. */
function portsText(ports: readonly Port[]): string {
  const ranges: { readonly protocol: string; readonly from: number; to: number }[] = [];
  const sorted = ports.toSorted((a, b) => byText(a.protocol, b.protocol) || a.port - b.port);
  for (const { protocol, port } of sorted) {
    const last = ranges.at(-1);
    if (last?.protocol === protocol && port <= last.to + 1) last.to = port;
    else ranges.push({ protocol, from: port, to: port });
  }
  const texts = ranges.map(({ protocol, from, to }) => `${from === to ? from : `${from}-${to}`}/${protocol}`);
  const more = texts.length > MAX_RANGES ? [`and ${texts.length - MAX_RANGES} more ranges`] : [];
  return [...texts.slice(0, MAX_RANGES), ...more].join(", ");
}

/** Limits the ports of an endpoint: an EndpointSlice can have thousands. Ports that the Service exports have precedence. */
export function fittingPorts(
  ports: readonly EndpointPort[],
  exported: readonly Port[],
): readonly EndpointPort[] {
  if (ports.length <= MAX_PORTS_PER_SERVICE) return ports;
  const keys = new Set(exported.map(keyOf));
  const used = ports.filter((port) => keys.has(keyOf(port)));
  const others = ports.filter((port) => !keys.has(keyOf(port)));
  return [...used, ...others].slice(0, MAX_PORTS_PER_SERVICE);
}

/**
 * Removes the `appProtocol` values from the external addresses (load balancer or node ports) if they are long. The exported
 * record has the same values in the Service's ports, and two copies could exceed its size limit.
 */
export function withoutLongProtocols(externalAddresses: ExternalAddresses): ExternalAddresses {
  const chars = externalAddresses.ports.reduce((sum, { appProtocol = "" }) => sum + appProtocol.length, 0);
  if (chars <= MAX_EXTERNAL_PROTOCOL_CHARS) return externalAddresses;
  return {
    ...externalAddresses,
    ports: externalAddresses.ports.map(({ name, protocol, port }) => ({ name, protocol, port })),
  };
}

/**
 * Whether the EndpointSlices still have the former ports of the Service: the slices have a port that the Service lacks, and the
 * Service has a port that the slices lack. Kubernetes writes only ports of the Service to its slices.
 */
export function isAheadOfSlices({ record, endpoints }: ServiceExportState): boolean {
  const lists = new Set<readonly EndpointPort[]>();
  for (const { ports } of endpoints) lists.add(ports);
  const ofSlices = new Set([...lists].flatMap((ports) => ports.map(keyOf)));
  const ofService = new Set(record.ports.map(keyOf));
  return !ofService.isSubsetOf(ofSlices) && !ofSlices.isSubsetOf(ofService);
}

function keyOf({ protocol, name }: EndpointPort): string {
  return `${protocol}/${name}`;
}
