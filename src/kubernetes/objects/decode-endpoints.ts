import { isDnsLabel } from "../../model/names.ts";
import { parseAddress } from "../../model/network/address.ts";
import type { Endpoint, EndpointPort, IpFamily, Protocol } from "../../model/record.ts";
import type { JsonObject } from "../../text/json.ts";
import { fields, integer, items, text, textOrNone } from "../../text/json.ts";
import { isLabelValue, isQualifiedName } from "../../text/label-syntax.ts";
import { internIf, optional, tight } from "./decode-metadata.ts";
import type { StringInterner } from "./interners.ts";
import { readHealth } from "./reached-endpoints.ts";
import type { ServicePort, SliceOmission } from "./types.ts";

export function isIpFamily(value: unknown): value is IpFamily {
  return value === "IPv4" || value === "IPv6";
}

export function readServicePort(value: unknown, intern: StringInterner): readonly ServicePort[] {
  const { name, protocol, port, appProtocol } = fields(value);
  const number = integer(port, 1, 65_535);
  const label = text(name);
  if (number === undefined || !(label === "" || isDnsLabel(label))) return [];
  return [
    {
      name: intern(label),
      protocol: intern(textOrNone(protocol) ?? "TCP"),
      port: number,
      ...optional("appProtocol", internIf(appProtocol, isQualifiedName, intern)),
    },
  ];
}

/** Skips ports without a number, which stand for all ports. */
export function readEndpointPorts(
  value: unknown,
  intern: StringInterner = (text) => text,
): readonly EndpointPort[] {
  const ports = items(value).flatMap((item) =>
    readServicePort(item, intern).flatMap((port) =>
      isProtocol(port.protocol) ? [{ ...port, protocol: port.protocol }] : [],
    ),
  );
  return tight(ports);
}

export function isProtocol(value: string): value is Protocol {
  return value === "TCP" || value === "UDP" || value === "SCTP";
}

/** A node name is a DNS subdomain. This pattern does not check each DNS label separately. */
const NODE_NAME = /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/;

/** Uses the first address of each endpoint, as kube-proxy does. */
export function readEndpoints(
  value: unknown,
  family: IpFamily,
  ports: readonly EndpointPort[],
  intern: StringInterner,
): readonly Endpoint[] {
  const endpoints: Endpoint[] = [];
  for (const item of items(value)) {
    const { addresses, hostname, zone, nodeName } = fields(item);
    const address = parseAddress(text(items(addresses)[0]));
    if (address?.family !== family) continue;
    endpoints.push({
      family,
      address: address.address,
      ...optional(
        "hostname",
        internIf(hostname, isDnsLabel, (text) => text),
      ),
      ...optional("zone", internIf(zone, isLabelValue, intern)),
      ...optional(
        "node",
        internIf(nodeName, (text) => NODE_NAME.test(text), intern),
      ),
      ...readHealth(item),
      ports,
    });
  }
  return tight(endpoints);
}

/** Lists what {@link readEndpoints} and {@link readEndpointPorts} have left out of an EndpointSlice. */
export function findOmissions(
  slice: JsonObject,
  read: { readonly ports: readonly EndpointPort[]; readonly endpoints: readonly Endpoint[] },
): readonly SliceOmission[] {
  const given = items(slice.endpoints).map(fields);
  if (!isIpFamily(slice.addressType)) return given.length > 0 ? ["addressType"] : [];
  const isComplete = given.length === read.endpoints.length;
  const hasLostField = ({ hostname, zone, nodeName }: JsonObject, at: number) => {
    const kept = read.endpoints[at]!;
    return (
      textOrNone(hostname) !== kept.hostname ||
      textOrNone(zone) !== kept.zone ||
      textOrNone(nodeName) !== kept.node
    );
  };
  const omissions: SliceOmission[] = [];
  if (!isComplete) omissions.push("invalidAddress");
  if (given.some(({ addresses }) => items(addresses).length > 1)) omissions.push("furtherAddresses");
  if (isComplete && given.some(hasLostField)) omissions.push("invalidName");
  if (items(slice.ports).length > read.ports.length) omissions.push("invalidPort");
  return omissions;
}
