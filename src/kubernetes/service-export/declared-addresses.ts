import { MAX_EXTERNAL_ADDRESSES } from "../../model/limits.ts";
import { isEndpointAddress, parseAddress } from "../../model/network/address.ts";
import type { AddressRanges } from "../../model/network/ranges.ts";
import type { EndpointPort, ExternalAddresses, ServiceRecord } from "../../model/record.ts";
import { EXTERNAL_ADDRESSES_ANNOTATION, EXTERNAL_PORTS_ANNOTATION } from "../../model/well-known-labels.ts";
import { quoteValue } from "../../text/printable.ts";
import type { DeclaredAddresses } from "../objects/types.ts";
import { readAddresses } from "./external-addresses.ts";

/**
 * Reads the addresses that the annotations of a ServiceExport name, such as that of a port forward. They are published as those of
 * a load balancer, which every version can import.
 * @param allowed the setting `externalAddresses.allowedRanges`. Without it, a tenant could direct other clusters to any host
 * @returns the addresses, or a note for the condition `Valid` if any part is invalid
 */
export function readDeclaredAddresses(
  declared: DeclaredAddresses,
  service: Pick<ServiceRecord, "type" | "ports" | "ipFamilies">,
  allowed: AddressRanges | undefined,
): ExternalAddresses | string {
  const ignored = (cause: string) => `Annotation ${EXTERNAL_ADDRESSES_ANNOTATION} is ignored: ${cause}`;
  if (service.type === "Headless") return ignored("a headless Service is reached only at its pods");
  const texts = split(declared.addresses, MAX_EXTERNAL_ADDRESSES + 1);
  if (texts.length > MAX_EXTERNAL_ADDRESSES)
    return ignored(`it has more than ${MAX_EXTERNAL_ADDRESSES} addresses`);
  for (const text of texts) {
    const address = parseAddress(text);
    if (address === undefined)
      return ignored(
        `it must be IP addresses without ports, separated by commas: got ${quoteValue(text, 60)}`,
      );
    if (!isEndpointAddress(address))
      return ignored(`other clusters refuse addresses such as ${address.address}`);
    if (!service.ipFamilies.includes(address.family))
      return ignored(
        `${address.address} is an ${address.family} address, and the Service lacks that IP family`,
      );
    if (allowed?.has(address) !== true)
      return ignored(
        `an administrator must add ${address.address} to the daemon's setting externalAddresses.allowedRanges`,
      );
  }
  const ports = declared.ports === undefined ? service.ports : readPorts(declared.ports, service.ports);
  if (typeof ports === "string") return ignored(`${EXTERNAL_PORTS_ANNOTATION} ${ports}`);
  if (ports.length === 0) return ignored("the Service has no exported port");
  return { kind: "LoadBalancer", addresses: readAddresses(texts), ports };
}

/**
 * Reads a list such as `80=8080,dns=5353`. A port that it does not name is left out: its number may lead to another program.
 * @returns a text if the list is invalid
 */
function readPorts(list: string, ports: readonly EndpointPort[]): readonly EndpointPort[] | string {
  const numbers = new Map<EndpointPort, number>();
  for (const entry of split(list, ports.length + 1)) {
    const [, key = "", value] = /^([a-z0-9-]{1,63})=(\d{1,5})$/.exec(entry) ?? [];
    const number = Number(value);
    if (!(number >= 1 && number <= 65_535))
      return `must be entries such as 80=8080 or http=8080, separated by commas: got ${quoteValue(entry, 60)}`;
    const named = ports.filter(({ name, port }) => name === key || String(port) === key);
    if (named.length === 0) return `names port ${key}, which the Service does not have`;
    if (named.some((port) => numbers.has(port))) return `names port ${key} twice`;
    for (const port of named) numbers.set(port, number);
  }
  return ports.flatMap((port) => (numbers.has(port) ? { ...port, port: numbers.get(port)! } : []));
}

function split(list: string, maxCount: number): readonly string[] {
  return list.split(",", maxCount).map((each) => each.trim());
}
