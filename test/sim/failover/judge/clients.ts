import { fromBinary } from "@bufbuild/protobuf";
import { nameOf, namespaceOf } from "../../../../src/model/names.ts";
import type { IpFamily, Port } from "../../../../src/model/record.ts";
import { fields, items, type JsonObject, text } from "../../../../src/text/json.ts";
import { AnySchema, ClusterLoadAssignmentSchema } from "../../../../src/wire/gen/xds/xds_pb.js";
import { addressesIn, decode } from "../../../dns/decode.ts";
import { query } from "../../../dns/wire.ts";
import {
  backendsOfSlice,
  chooseAsCilium,
  type Frontend,
  keyOfBackend,
  listCiliumBackends,
  listCiliumUdpFlowKeepers,
} from "./cilium.ts";
import { type Backend, MODELS } from "./data-planes.ts";
import type { Export, Truth } from "./truth.ts";
import { chooseAsZtunnel } from "./ztunnel.ts";

const OUTSIDE_ZONE = "global.example.com";
export const SERVICE_ENTRIES = "serviceentries.networking.istio.io";
const SLICES = "endpointslices.discovery.k8s.io";
const BOTH_FAMILIES: readonly IpFamily[] = ["IPv4", "IPv6"];

/** Everything that the daemon gives to clients and people, in the form in which they receive it. */
export interface Outputs {
  readonly objectsOf: (resource: string) => readonly JsonObject[];
  /** Sends a DNS query to the name server of a zone. */
  readonly ask: (zone: "clusterset" | "outside", packet: Uint8Array) => Uint8Array;
  /** The encoded ClusterLoadAssignment of each xDS target. */
  readonly xds: ReadonlyMap<string, Uint8Array>;
  readonly problems: readonly {
    readonly severity: string;
    readonly code: string;
    readonly object: string;
    readonly message: string;
  }[];
}

export interface Destination {
  readonly address: string;
  /** Absent if the client chooses the port itself. */
  readonly port?: number;
  /** Present if the client supports weights. */
  readonly weight?: number;
}

/** A client of one port of a service, and where it opens its connections. */
export interface Client {
  readonly kind: "ClusterSet IP" | "attached Service" | "headless DNS" | "Istio" | "xDS" | "outside";
  /** Tells it from the other clients of its kind and port. */
  readonly detail: string;
  readonly port: Port;
  /** The IP families that it can use. */
  readonly families: readonly IpFamily[];
  readonly destinations: readonly Destination[];
  /** Addresses that it uses without another change by the daemon, if all destinations fail. */
  readonly reserve?: readonly string[];
  /** Where its UDP flows stay. */
  readonly kept?: readonly Destination[];
  /** Addresses that Envoy uses in panic mode, when no endpoint is ready: every endpoint with the port, regardless of its conditions. */
  readonly inPanic?: readonly string[];
  readonly attached?: Attached;
}

interface Attached {
  /** The Service, as problems name it. */
  readonly object: string;
  /** Whether it is the exported Service, whose own pods Kubernetes lists. */
  readonly hasOwnPods: boolean;
  /** Absent: all clusters. */
  readonly clusters?: readonly string[];
}

/** Reads the outputs for a service as each kind of client does. */
export function listClients(truth: Truth, outputs: Outputs): readonly Client[] {
  const imported = outputs
    .objectsOf("serviceimports.multicluster.x-k8s.io")
    .find((object) => keyOf(object) === truth.service);
  const families = familiesOf(imported);
  const readers = truth.isHeadless ? [byHeadlessName, bySrv] : [byClusterSetIp, byAttachedServices, byIstio];
  return portsOf(truth).flatMap((port) => {
    const request = { truth, outputs, port, families, host: `${shortName(truth)}.svc.clusterset.local` };
    const all = [...readers, byXds, byOutsideName];
    // Address records have no port, so they are judged only for the ports that all pods have.
    const isPartial = truth.isHeadless && !isInAllPods(truth, port);
    return (isPartial ? [bySrv, byXds] : all).flatMap((read) => read(request));
  });
}

interface Request {
  readonly truth: Truth;
  readonly outputs: Outputs;
  readonly port: Port;
  /** Those of the ServiceImport. */
  readonly families: readonly IpFamily[];
  readonly host: string;
}

function portsOf({ exports }: Truth): readonly Port[] {
  return [...new Map(exports.flatMap(({ ports }) => ports).map((port) => [port.name, port])).values()];
}

/** A pod has a port only while its cluster exports that port. */
function isInAllPods({ exports }: Truth, port: Port): boolean {
  return exports.every((of) => of.pods.every((pod) => hasPort(of, port) && hasPort(pod, port)));
}

export function hasPort({ ports }: { readonly ports: readonly Port[] }, { name }: Port): boolean {
  return ports.some((each) => each.name === name);
}

function byClusterSetIp({ truth, outputs, port, host }: Request): readonly Client[] {
  const ips = lookUp(outputs, "clusterset", host);
  if (ips.length === 0)
    return [{ kind: "ClusterSet IP", detail: "none", port, families: BOTH_FAMILIES, destinations: [] }];
  return ips.flatMap((ip) => {
    const service = outputs
      .objectsOf("services")
      .find(({ spec }) => items(fields(spec).clusterIPs).includes(ip));
    return byDataPlanes(truth, outputs, service ?? {}, port, familyOf(ip)).map((read) => ({
      kind: "ClusterSet IP",
      ...read,
    }));
  });
}

function byAttachedServices({ truth, outputs, port, families }: Request): readonly Client[] {
  return outputs.objectsOf("services").flatMap((service) => {
    const annotations = fields(fields(service.metadata).annotations);
    if (annotations["causeway.dev/attach"] !== nameOf(truth.service) || findPort(service, port) === undefined)
      return [];
    const clusters = text(annotations["causeway.dev/attach-clusters"]);
    const attached: Attached = {
      object: `Service ${keyOf(service)}`,
      hasOwnPods: keyOf(service) === truth.service,
      ...(clusters !== "" && { clusters: clusters.split(",") }),
    };
    return familiesOf(service)
      .filter((family) => families.includes(family))
      .flatMap((family) => byDataPlanes(truth, outputs, service, port, family))
      .map(
        (read): Client => ({
          ...read,
          kind: "attached Service",
          detail: `${keyOf(service)}, ${read.detail}`,
          attached,
        }),
      );
  });
}

/** Reads the slices of a Service as the data plane does, and as an ingress controller does, which uses only ready endpoints. */
function byDataPlanes(
  truth: Truth,
  outputs: Outputs,
  service: JsonObject,
  port: Port,
  family: IpFamily,
): readonly Omit<Client, "kind">[] {
  const { dataPlane = "kube-proxy" } = truth;
  const portName = findPort(service, port)?.name;
  const listed = outputs.objectsOf(SLICES).flatMap((slice) => {
    const { namespace, labels } = fields(slice.metadata);
    const { "kubernetes.io/service-name": name, "service.kubernetes.io/headless": headless } = fields(labels);
    const target = items(slice.ports)
      .map(fields)
      .find((each) => each.name === portName);
    const isOfService = `${text(namespace)}/${text(name)}` === keyOf(service) && headless === undefined;
    if (!isOfService || slice.addressType !== family || target === undefined) return [];
    return items(slice.endpoints)
      .map(fields)
      .map(
        ({ addresses, conditions }): Backend => ({
          address: text(items(addresses)[0]),
          port: Number(target.port),
          ready: fields(conditions).ready !== false,
          serving: fields(conditions).serving !== false,
          terminating: fields(conditions).terminating === true,
        }),
      );
  });
  const ready = listed.filter((each) => each.ready);
  const serving = listed.filter((each) => each.serving && each.terminating);
  const choices =
    dataPlane === "cilium"
      ? byCilium(outputs, service, { portName: text(portName), protocol: port.protocol, family })
      : [byModel(dataPlane, listed)];
  const common = { port, families: [family] };
  return [
    ...choices.map(({ name, destinations, kept }) => ({
      ...common,
      detail: `${family}, ${name}`,
      destinations,
      kept: port.protocol === "UDP" ? kept : [],
      reserve: serving.map(({ address }) => address),
      inPanic: listed.map(({ address }) => address),
    })),
    ...(ready.length > 0
      ? []
      : [{ ...common, detail: `${family}, only ready endpoints`, destinations: ready }]),
    ...(truth.hasZtunnel && port.protocol === "TCP"
      ? [
          {
            ...common,
            detail: `${family}, ztunnel`,
            destinations: byZtunnel(truth, outputs, service, port, family),
          },
        ]
      : []),
  ];
}

/** Where a data plane sends new connections, and where it keeps UDP flows. */
interface Choice {
  readonly name: string;
  readonly destinations: readonly Destination[];
  readonly kept: readonly Destination[];
}

function byModel(name: keyof typeof MODELS, listed: readonly Backend[]): Choice {
  const { choose, keep = choose } = MODELS[name];
  return { name, destinations: choose(listed), kept: keep(listed) };
}

/** Adds a second choice if the order in which Cilium reads the slices matters. */
function byCilium(outputs: Outputs, service: JsonObject, frontend: Frontend): readonly Choice[] {
  const slices = outputs.objectsOf(SLICES);
  // The daemon must leave a slice whole while another Service uses it, for example as its last resort. That use is judged there.
  const isAvoidable = (slice: JsonObject): boolean =>
    listCiliumBackends([slice], keyOf(service)).length > 0 ||
    backendsOfSlice(slice).every(({ state }) => state !== "active");
  const kept =
    frontend.protocol === "UDP" ? listCiliumUdpFlowKeepers(slices.filter(isAvoidable), "packet") : [];
  const choose = (ordered: readonly JsonObject[]) =>
    chooseAsCilium(listCiliumBackends(ordered, keyOf(service)), frontend);
  const [forward, reversed] = [choose(slices), choose(slices.toReversed())];
  const isSame =
    new Set(forward.map(keyOfBackend)).symmetricDifference(new Set(reversed.map(keyOfBackend))).size === 0;
  return [
    { name: "cilium", destinations: forward, kept },
    ...(isSame ? [] : [{ name: "cilium, slices in reverse order", destinations: reversed, kept }]),
  ];
}

/** Endpoints without the port are excused if a warning tells the user to change the `targetPort`. */
function byZtunnel(
  truth: Truth,
  outputs: Outputs,
  service: JsonObject,
  { port }: Port,
  family: IpFamily,
): readonly Destination[] {
  const isAttached = "causeway.dev/attach" in fields(fields(service.metadata).annotations);
  const isWarned = outputs.problems.some(
    ({ code, object, message }) =>
      code === "NumericTargetPort" &&
      object === (isAttached ? `Service ${keyOf(service)}` : truth.service) &&
      new RegExp(`\\b${port}\\b`).test(message),
  );
  return chooseAsZtunnel(service, outputs.objectsOf(SLICES), port).filter(
    ({ address, lacksPort }) => familyOf(address) === family && !(lacksPort && isWarned),
  );
}

function byHeadlessName({ outputs, port, host }: Request): readonly Client[] {
  const destinations = lookUp(outputs, "clusterset", host).map((address) => ({ address }));
  return [{ kind: "headless DNS", detail: "A and AAAA", port, families: BOTH_FAMILIES, destinations }];
}

/** A client uses the targets with the lowest priority (RFC 2782). */
function bySrv({ outputs, port, host }: Request): readonly Client[] {
  const name = `_${port.name}._${port.protocol.toLowerCase()}.${host}`;
  const records = decode(outputs.ask("clusterset", query(name, "SRV"))).answers.map((answer) => {
    const [priority, _weight, number, target = ""] = answer.split(" ").slice(-4);
    return { priority: Number(priority), port: Number(number), target };
  });
  const best = Math.min(...records.map(({ priority }) => priority));
  const destinations = records
    .filter(({ priority }) => priority === best)
    .flatMap((record) =>
      lookUp(outputs, "clusterset", record.target).map((address) => ({ address, port: record.port })),
    );
  const reserve = records
    .filter(({ priority }) => priority > best)
    .flatMap(({ target }) => lookUp(outputs, "clusterset", target));
  return [{ kind: "headless DNS", detail: "SRV", port, families: BOTH_FAMILIES, destinations, reserve }];
}

function byIstio({ outputs, port, families, host }: Request): readonly Client[] {
  const crds = outputs.objectsOf("customresourcedefinitions.apiextensions.k8s.io");
  if (port.protocol !== "TCP" || !crds.some(({ metadata }) => fields(metadata).name === SERVICE_ENTRIES))
    return [];
  const destinations = outputs.objectsOf(SERVICE_ENTRIES).flatMap(({ spec }) => {
    const { hosts, ports, endpoints } = fields(spec);
    const named = items(ports)
      .map(fields)
      .find(({ number }) => number === port.port);
    if (named === undefined || !items(hosts).includes(host)) return [];
    return items(endpoints)
      .map(fields)
      .map((each) => ({
        address: text(each.address),
        port: Number(fields(each.ports)[text(named.name)]),
        weight: Number(each.weight),
      }));
  });
  return [{ kind: "Istio", detail: "ServiceEntry", port, families, destinations }];
}

/** A gRPC client uses the first priority, and divides the weight of a locality among its endpoints. */
function byXds({ outputs, port, families, host }: Request): readonly Client[] {
  if (port.protocol !== "TCP") return [];
  const encoded = outputs.xds.get(`${host}:${port.port}`);
  const localities = encoded
    ? fromBinary(ClusterLoadAssignmentSchema, fromBinary(AnySchema, encoded).value).endpoints
    : [];
  const destinations = localities
    .filter(({ priority }) => priority === 0)
    .flatMap(({ lbEndpoints, loadBalancingWeight }) =>
      lbEndpoints.map(({ endpoint }) => {
        const { address = "", portValue = 0 } = endpoint?.address?.socketAddress ?? {};
        return { address, port: portValue, weight: (loadBalancingWeight?.value ?? 0) / lbEndpoints.length };
      }),
    );
  const reserve = localities
    .filter(({ priority }) => priority > 0)
    .flatMap(({ lbEndpoints }) =>
      lbEndpoints.map(({ endpoint }) => endpoint?.address?.socketAddress?.address ?? ""),
    );
  return [{ kind: "xDS", detail: "first priority", port, families, destinations, reserve }];
}

/** A dual-stack client may use any address of the two answers, for any port. */
function byOutsideName({ truth, outputs, port }: Request): readonly Client[] {
  if (truth.exports.every(({ outside }) => outside === undefined)) return [];
  // The name leaves out clusters that lack a port, but not single pods.
  const hasAllPorts = (of: Export) => of.pods.every((pod) => of.ports.every((each) => hasPort(pod, each)));
  if (!truth.exports.every(hasAllPorts)) return [];
  const destinations = lookUp(outputs, "outside", `${shortName(truth)}.${OUTSIDE_ZONE}`).map((address) => ({
    address,
  }));
  return [{ kind: "outside", detail: "A and AAAA", port, families: BOTH_FAMILIES, destinations }];
}

/** The addresses of the name that one pod of a headless service has. */
export function lookUpPod(
  truth: Truth,
  outputs: Outputs,
  cluster: string,
  address: string,
): readonly string[] {
  const label = address.replaceAll(/[.:]/g, "-");
  return lookUp(outputs, "clusterset", `${label}.${cluster}.${shortName(truth)}.svc.clusterset.local`);
}

export function lookUp({ ask }: Outputs, zone: "clusterset" | "outside", name: string): readonly string[] {
  return (["A", "AAAA"] as const).flatMap((type) => addressesIn(ask(zone, query(name, type))));
}

export function familyOf(address: string): IpFamily {
  return address.includes(":") ? "IPv6" : "IPv4";
}

function familiesOf(object: JsonObject | undefined): readonly IpFamily[] {
  const listed = items(fields(object?.spec).ipFamilies);
  return listed.length === 0 ? BOTH_FAMILIES : BOTH_FAMILIES.filter((family) => listed.includes(family));
}

function findPort({ spec }: JsonObject, { port, protocol }: Port): JsonObject | undefined {
  return items(fields(spec).ports)
    .map(fields)
    .find((each) => each.port === port && each.protocol === protocol);
}

function keyOf({ metadata }: JsonObject): string {
  return `${text(fields(metadata).namespace)}/${text(fields(metadata).name)}`;
}

function shortName({ service }: Truth): string {
  return `${nameOf(service)}.${namespaceOf(service)}`;
}
