import { create, toBinary } from "@bufbuild/protobuf";
import { isDnsLabel, type ServiceName } from "../../model/names.ts";
import { compareAtAddress, familyOf, sortEndpoints } from "../../model/network/address.ts";
import { byPort, type Endpoint, type EndpointPort } from "../../model/record.ts";
import { checkCount, checkInteger, checkText, type FieldError, fieldError } from "../checks.ts";
import {
  type EndpointsPayload,
  EndpointsPayloadSchema,
  type SharingEndpoint,
  SharingEndpointSchema,
} from "../gen/gossip_pb.js";
import { type Interner, keyOfPorts } from "../interner.ts";
import { SHARD_MAX_ENDPOINTS } from "../list-limits.ts";
import { PAYLOAD_MAX_BYTES, parseMessage } from "../payload.ts";
import { addressesFromWire } from "./addresses.ts";
import { checkPorts, portsFromWire, portsToWire } from "./ports.ts";
import { encodeLeaves, type PlacedEndpoint, placeEndpoints } from "./shards.ts";

const READY = 1;
const SERVING = 2;
const TERMINATING = 4;
/** Any printable text, because the API server accepts any text as the zone of an endpoint. */
const ZONE = /^[ -~]{1,253}$/;
const NODE = /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/;

/**
 * Encodes the endpoints of a service, split into small groups (shards). The result does not depend on their order.
 * @returns the payload of each shard, by the shard's path in the trie of `shards.ts`
 */
export function encodeEndpoints(
  service: ServiceName,
  endpoints: readonly Endpoint[],
): ReadonlyMap<string, Uint8Array> {
  const invalid = errorFor(service);
  const ports = new PortLists(invalid);
  return encodeLeaves(placeEndpoints(invalid, endpoints), (leaf) => encodeLeaf(invalid, leaf, ports));
}

/** Checks and sorts each port list once. All endpoints of an EndpointSlice usually share one list. */
class PortLists {
  readonly #invalid: FieldError;
  readonly #known = new Map<readonly EndpointPort[], SortedPorts>();

  constructor(invalid: FieldError) {
    this.#invalid = invalid;
  }

  sorted(ports: readonly EndpointPort[]): SortedPorts {
    const known = this.#known.get(ports);
    if (known !== undefined) return known;
    checkPorts(this.#invalid, "ports", ports);
    const set = [...ports].sort(byPort);
    const sorted = { set, key: keyOfPorts(set) };
    this.#known.set(ports, sorted);
    return sorted;
  }
}

interface SortedPorts {
  readonly set: readonly EndpointPort[];
  readonly key: string;
}

export function decodeEndpoints(payload: Uint8Array, service: ServiceName, interner: Interner): Endpoint[] {
  const invalid = errorFor(service);
  const wire = parseMessage(invalid, EndpointsPayloadSchema, payload, PAYLOAD_MAX_BYTES);
  const endpoints = readColumns(invalid, wire, interner);
  if (wire.sharing.length === 0) return endpoints;
  const sharing = readSharing(invalid, wire.sharing, endpoints, interner);
  const sorted = [...sortEndpoints([...endpoints, ...sharing])];
  checkSharing(invalid, sorted);
  return sorted;
}

function readColumns(invalid: FieldError, wire: EndpointsPayload, interner: Interner): Endpoint[] {
  const addresses = addressesFromWire(invalid, wire);
  const count = addresses.length;
  checkInteger(invalid, "its endpoints", count, 1, SHARD_MAX_ENDPOINTS);
  const portSets = portSetsOf(invalid, wire).map((ports) => interner.ports(ports));
  const intern = (text: string): string => interner.text(text);
  const zones = columnOf(invalid, "zone", wire.zones.map(intern), wire.zoneOf, count, (zone) =>
    ZONE.test(zone),
  );
  const nodes = columnOf(invalid, "node", wire.nodes.map(intern), wire.nodeOf, count, (node) =>
    NODE.test(node),
  );
  const hostnames = columnOf(invalid, "hostname", wire.hostnames, wire.hostnameOf, count, isDnsLabel);
  checkColumn(invalid, "conditions", wire.conditions, count, READY | SERVING | TERMINATING);
  if (wire.nodeDown.length > 0) checkColumn(invalid, "node_down", wire.nodeDown, count, 1);
  if (wire.portSetOf.length > 0)
    checkColumn(invalid, "port_set_of", wire.portSetOf, count, portSets.length - 1);
  return addresses.map((address, index): Endpoint => {
    const conditions = wire.conditions[index]!;
    const [hostname, zone, node] = [hostnames(index), zones(index), nodes(index)];
    const fields = {
      family: familyOf(address),
      ...conditionsFrom(conditions),
      ports: portSets[wire.portSetOf[index] ?? 0]!,
    };
    return withNodeState(endpointOf(address, fields, { hostname, zone, node }), wire.nodeDown[index] === 1);
  });
}

/**
 * Reads the endpoints that share their address with another endpoint.
 * @param endpoints the first endpoint of each address
 */
function readSharing(
  invalid: FieldError,
  wire: readonly SharingEndpoint[],
  endpoints: readonly Endpoint[],
  interner: Interner,
): readonly Endpoint[] {
  checkInteger(invalid, "its endpoints", endpoints.length + wire.length, 1, SHARD_MAX_ENDPOINTS);
  return wire.map((one, index): Endpoint => {
    const field = `sharing[${index}]`;
    checkInteger(
      invalid,
      `${field}.address`,
      one.address,
      wire[index - 1]?.address ?? 0,
      endpoints.length - 1,
    );
    checkInteger(invalid, `${field}.conditions`, one.conditions, 0, READY | SERVING | TERMINATING);
    const ports = portsFromWire(invalid, `${field}.ports`, one.ports);
    checkPorts(invalid, `${field}.ports`, ports);
    const { address, family } = endpoints[one.address]!;
    const place = {
      zone: one.zone === "" ? undefined : interner.text(one.zone),
      node: one.node === "" ? undefined : interner.text(one.node),
      hostname: one.hostname === "" ? undefined : one.hostname,
    };
    checkPlace(invalid, place);
    const fields = { family, ...conditionsFrom(one.conditions), ports: interner.ports(ports) };
    return withNodeState(endpointOf(address, fields, place), one.nodeDown);
  });
}

function checkSharing(invalid: FieldError, endpoints: readonly Endpoint[]): void {
  for (const [at, endpoint] of endpoints.entries()) {
    const before = endpoints[at - 1];
    if (before?.address === endpoint.address && compareAtAddress(before, endpoint) === 0)
      throw invalid("address", "of one endpoint only with the same ports and hostname", endpoint.address);
  }
}

type Place = { readonly [Key in "hostname" | "zone" | "node"]: string | undefined };

/**
 * Creates an endpoint. The usual case (zone and node, no hostname) has its own object literal, because such an object needs 20 %
 * less memory than one that is built with the spread syntax.
 */
function endpointOf(
  address: string,
  { family, ready, serving, terminating, ports }: Omit<Endpoint, "address" | keyof Place>,
  { hostname, zone, node }: Place,
): Endpoint {
  if (hostname === undefined && zone !== undefined && node !== undefined)
    return { family, address, zone, node, ready, serving, terminating, ports };
  return {
    family,
    address,
    ...(hostname !== undefined && { hostname }),
    ...(zone !== undefined && { zone }),
    ...(node !== undefined && { node }),
    ready,
    serving,
    terminating,
    ports,
  };
}

function withNodeState(endpoint: Endpoint, isNodeDown: boolean): Endpoint {
  return isNodeDown && endpoint.ready ? { ...endpoint, isNodeDown } : endpoint;
}

function encodeLeaf(invalid: FieldError, leaf: readonly PlacedEndpoint[], lists: PortLists): Uint8Array {
  checkInteger(invalid, "endpoints of one address", leaf.length, 1, SHARD_MAX_ENDPOINTS);
  const all = [...leaf].sort(byAddress);
  const sorted = all.filter(({ address }, at) => !isSameAddress(address, all[at - 1]?.address));
  const ports = new Dictionary();
  const zones = new Dictionary();
  const nodes = new Dictionary();
  const hostnames = new Dictionary();
  const portSets: (readonly EndpointPort[])[] = [];
  for (const { endpoint } of sorted) {
    checkPlace(invalid, endpoint);
    const { set, key } = lists.sorted(endpoint.ports);
    if (ports.add(key)) portSets.push(set);
    zones.add(endpoint.zone);
    nodes.add(endpoint.node);
    hostnames.add(endpoint.hostname);
  }
  return toBinary(
    EndpointsPayloadSchema,
    create(EndpointsPayloadSchema, {
      ipv4: concat(sorted.filter(({ endpoint }) => endpoint.family === "IPv4")),
      ipv6: concat(sorted.filter(({ endpoint }) => endpoint.family === "IPv6")),
      conditions: Uint8Array.from(sorted, ({ endpoint }) => conditionsOf(endpoint)),
      portSets: portSets.map((set) => ({ ports: portsToWire(set) })),
      portSetOf: ports.column(-1),
      zones: zones.words(),
      zoneOf: zones.column(0),
      nodes: nodes.words(),
      nodeOf: nodes.column(0),
      hostnames: hostnames.words(),
      hostnameOf: hostnames.column(0),
      sharing: all.length === sorted.length ? [] : sharingToWire(invalid, all, lists),
      ...(sorted.some(({ endpoint }) => endpoint.isNodeDown) && {
        nodeDown: Uint8Array.from(sorted, ({ endpoint }) => (endpoint.isNodeDown ? 1 : 0)),
      }),
    }),
  );
}

/** Encodes all endpoints except the first of each address. @param leaf must be sorted by address */
function sharingToWire(
  invalid: FieldError,
  leaf: readonly PlacedEndpoint[],
  lists: PortLists,
): SharingEndpoint[] {
  checkSharing(invalid, sortEndpoints(leaf.map(({ endpoint }) => endpoint)));
  const sharing: SharingEndpoint[] = [];
  let address = -1;
  for (const [at, { endpoint, address: bytes }] of leaf.entries()) {
    if (!isSameAddress(bytes, leaf[at - 1]?.address)) {
      address += 1;
      continue;
    }
    checkPlace(invalid, endpoint);
    const { zone = "", node = "", hostname = "", isNodeDown: nodeDown = false } = endpoint;
    const ports = portsToWire(lists.sorted(endpoint.ports).set);
    const conditions = conditionsOf(endpoint);
    sharing.push(
      create(SharingEndpointSchema, { address, conditions, ports, zone, node, hostname, nodeDown }),
    );
  }
  return sharing;
}

/** Encodes one text for each endpoint as a list of distinct texts and a column of indexes. */
class Dictionary {
  readonly #numbers = new Map<string, number>();
  readonly #column: number[] = [];

  add(word: string | undefined): boolean {
    const known = word === undefined ? 0 : this.#numbers.get(word);
    this.#column.push(known ?? this.#numbers.size + 1);
    if (word === undefined || known !== undefined) return false;
    this.#numbers.set(word, this.#numbers.size + 1);
    return true;
  }

  words(): string[] {
    return [...this.#numbers.keys()];
  }

  /**
   * Returns one byte for each endpoint: the number of its text plus `shift`. Texts are numbered from 1, and 0 means no text. The
   * result is empty if all bytes are 0.
   */
  column(shift: number): Uint8Array {
    const shifted = this.#column.map((number) => number + shift);
    return shifted.every((number) => number === 0) ? new Uint8Array(0) : Uint8Array.from(shifted);
  }
}

function checkPlace(invalid: FieldError, { zone, node, hostname }: Partial<Place>): void {
  if (zone !== undefined) checkText(invalid, "zone", zone, 253, ZONE);
  if (node !== undefined) checkText(invalid, "node", node, 253, NODE);
  if (hostname !== undefined && !isDnsLabel(hostname)) throw invalid("hostname", "a DNS label", hostname);
}

function portSetsOf(invalid: FieldError, wire: EndpointsPayload): readonly (readonly EndpointPort[])[] {
  checkInteger(invalid, "port_sets", wire.portSets.length, 1, SHARD_MAX_ENDPOINTS);
  return wire.portSets.map((set, index) => {
    const ports = portsFromWire(invalid, `port_sets[${index}]`, set.ports);
    checkPorts(invalid, `port_sets[${index}]`, ports);
    return ports;
  });
}

function columnOf(
  invalid: FieldError,
  field: string,
  words: readonly string[],
  column: Uint8Array,
  count: number,
  isWord: (word: string) => boolean,
): (index: number) => string | undefined {
  checkCount(invalid, `${field}s`, words.length, SHARD_MAX_ENDPOINTS);
  for (const word of words) if (!isWord(word)) throw invalid(field, "a Kubernetes name", word);
  if (column.length > 0) checkColumn(invalid, `${field}_of`, column, count, words.length);
  return (index) => words[(column[index] ?? 0) - 1];
}

function checkColumn(
  invalid: FieldError,
  field: string,
  column: Uint8Array,
  count: number,
  max: number,
): void {
  if (column.length !== count) throw invalid(field, `${count} bytes`, column);
  for (const value of column) checkInteger(invalid, field, value, 0, max);
}

function conditionsOf({ ready, serving, terminating }: Endpoint): number {
  return (ready ? READY : 0) | (serving ? SERVING : 0) | (terminating ? TERMINATING : 0);
}

function conditionsFrom(bits: number): Pick<Endpoint, "ready" | "serving" | "terminating"> {
  return {
    ready: (bits & READY) !== 0,
    serving: (bits & SERVING) !== 0,
    terminating: (bits & TERMINATING) !== 0,
  };
}

function concat(endpoints: readonly PlacedEndpoint[]): Uint8Array {
  return Buffer.concat(endpoints.map(({ address }) => address));
}

/** Sorts by address, then ready endpoints first: the wire format puts the first endpoint of each address into the main columns. */
function byAddress(a: PlacedEndpoint, b: PlacedEndpoint): number {
  const order = a.address.length - b.address.length || Buffer.compare(a.address, b.address);
  if (order !== 0) return order;
  const [one, other] = [a.endpoint, b.endpoint];
  return (
    Number(other.ready) - Number(one.ready) ||
    Number(other.serving) - Number(one.serving) ||
    Number(one.terminating) - Number(other.terminating) ||
    compareAtAddress(one, other)
  );
}

function isSameAddress(a: Uint8Array, b: Uint8Array | undefined): boolean {
  return b !== undefined && Buffer.compare(a, b) === 0;
}

function errorFor(service: ServiceName): FieldError {
  return fieldError("RECORD_INVALID", `Endpoints record of ${service}`);
}
