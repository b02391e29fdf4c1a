import { MAX_EXTERNAL_ADDRESSES } from "../../model/limits.ts";
import { type Address, addressKey, isEndpointAddress, parseAddress } from "../../model/network/address.ts";
import type { Endpoint, EndpointPort, ExternalAddresses, Port } from "../../model/record.ts";
import { keepWithinCap } from "../../resolve/outputs/shared-cap.ts";
import { hashText } from "../../resolve/selection/hash.ts";
import type { NodeObject, ServiceExposure } from "../objects/types.ts";

/** Maximum number of selected nodes. Each can have two addresses, one for each IP family. */
const MAX_NODES = MAX_EXTERNAL_ADDRESSES / 2;

export interface ExternalAddressesInput {
  readonly exposure: ServiceExposure;
  readonly ports: readonly Port[];
  readonly endpoints: readonly Endpoint[];
  /** The nodes that {@link someNodes} selects from all nodes of the cluster. */
  readonly nodes: readonly NodeObject[];
  readonly nodeOf: (name: string) => NodeObject | undefined;
  /** The addresses of a host name; empty until they are known. */
  readonly addressesOf: (host: string) => readonly string[];
}

/**
 * Finds the addresses at which other networks reach a Service: those of its load balancer if they are known, else node ports.
 * @returns undefined if there are none
 */
export function findExternalAddresses(input: ExternalAddressesInput): ExternalAddresses | undefined {
  const { exposure, ports, addressesOf } = input;
  const balancers = exposure.loadBalancer.flatMap((text) =>
    parseAddress(text) ? [text] : addressesOf(text),
  );
  const balanced = readAddresses(balancers);
  if (balanced.length > 0 && ports.length > 0) return { kind: "LoadBalancer", addresses: balanced, ports };
  const addresses = readAddresses(nodesOf(input).flatMap(({ nodePortAddresses }) => nodePortAddresses));
  const dialed = ports.flatMap((port) => atNodes(port, exposure));
  return addresses.length === 0 || dialed.length === 0
    ? undefined
    : { kind: "NodePort", addresses, ports: dialed };
}

/**
 * Selects a few nodes for node port traffic. A few are enough, because every node forwards to all pods. Nodes are selected by the
 * hash of their name, so that new nodes rarely change the selection. Nodes that the cluster autoscaler is about to delete are
 * used only if there are no others.
 */
export function someNodes(nodes: Iterable<NodeObject>): readonly NodeObject[] {
  const usable = [...nodes].filter(({ nodePortAddresses }) => nodePortAddresses.length > 0);
  const staying = usable.filter(({ isToBeDeleted }) => isToBeDeleted !== true);
  const keyed = (staying.length > 0 ? staying : usable).map((node) => ({
    node,
    key: hashText(node.meta.name),
  }));
  return keyed
    .sort((a, b) => a.key - b.key)
    .slice(0, MAX_NODES)
    .map(({ node }) => node);
}

function nodesOf({ exposure, endpoints, nodes, nodeOf }: ExternalAddressesInput): readonly NodeObject[] {
  if (!exposure.localOnly) return nodes;
  const names = new Set(endpoints.flatMap(({ ready, node }) => (ready && node !== undefined ? [node] : [])));
  return someNodes([...names].flatMap((name) => nodeOf(name) ?? []));
}

function atNodes(port: Port, { nodePorts }: ServiceExposure): readonly EndpointPort[] {
  const number = nodePorts[`${port.protocol}/${port.port}`];
  return number === undefined ? [] : [{ ...port, port: number }];
}

/** Returns the usable addresses, sorted and without duplicates. */
export function readAddresses(texts: readonly string[]): readonly Address[] {
  const byKey = new Map<string, Address>();
  for (const text of texts) {
    const address = parseAddress(text);
    if (address !== undefined && isEndpointAddress(address)) byKey.set(addressKey(address), address);
  }
  const sorted = [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, address]) => address);
  // The IP families share the cap as clusters do. A load balancer that lists all nodes would otherwise lose its IPv6 addresses.
  const placeOf = ({ family, address }: Address) => ({ cluster: family, key: address });
  return keepWithinCap(sorted, MAX_EXTERNAL_ADDRESSES, placeOf, "");
}
