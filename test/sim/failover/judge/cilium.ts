/**
 * How Cilium 1.20 turns EndpointSlices into backends, according to the named files of its source. The functions take slices as the API
 * server returns them. ../../../kubernetes/cilium.ts models what depends on the sequence of changes.
 */
import type { IpFamily } from "../../../../src/model/record.ts";
import { fields, items, type JsonObject, text } from "../../../../src/text/json.ts";

/** pkg/loadbalancer/reflectors/conversions.go, convertEndpoints */
type State = "active" | "terminating" | "terminating-not-serving" | "maintenance";

export interface CiliumBackend {
  readonly address: string;
  readonly port: number;
  readonly protocol: string;
  readonly family: string;
  /** The ports of the Service that lead to it. Empty: all of them. */
  readonly portNames: readonly string[];
  readonly state: State;
  /** Empty if the endpoint has no `nodeName`. */
  readonly node: string;
}

export interface Frontend {
  /** Empty for an unnamed port. */
  readonly portName: string;
  readonly protocol: string;
  readonly family: IpFamily;
  /** The node at which an outside connection arrives, if the Service has `externalTrafficPolicy: Local`. */
  readonly localTo?: string;
}

/**
 * A Service has one backend for each address, port and protocol. It has the port names and the state from the slice that was read last
 * (pkg/loadbalancer/writer/writer.go, updateBackends). After a restart of Cilium, any slice can be the last.
 * @param slices in the order in which Cilium reads them. Those of other Services are ignored
 * @param service as `<namespace>/<name>`
 */
export function listCiliumBackends(slices: readonly JsonObject[], service: string): readonly CiliumBackend[] {
  const listed = slices.filter((slice) => serviceOfSlice(slice) === service).flatMap(backendsOfSlice);
  return [...new Map(listed.map((backend) => [keyOfBackend(backend), backend])).values()];
}

/** The backends that get new connections (writer.go, DefaultSelectBackends, and pkg/loadbalancer/reconciler/bpf_reconciler.go). */
export function chooseAsCilium(
  backends: readonly CiliumBackend[],
  { portName, protocol, family, localTo }: Frontend,
): readonly CiliumBackend[] {
  const matching = backends.filter(
    (backend) =>
      backend.protocol === protocol &&
      backend.family === family &&
      (portName === "" || backend.portNames.length === 0 || backend.portNames.includes(portName)) &&
      (localTo === undefined || isLocal(backend, localTo)),
  );
  const active = matching.filter(({ state }) => state === "active");
  return active.length > 0 ? active : matching.filter(({ state }) => state === "terminating");
}

/** The answer of a node at the `healthCheckNodePort` of a Service (pkg/loadbalancer/healthserver/healthserver.go). */
export function healthStatusOfCilium(backends: readonly CiliumBackend[], node: string): 200 | 503 {
  return backends.some((backend) => backend.state === "active" && isLocal(backend, node)) ? 200 : 503;
}

/**
 * The backends on which existing UDP flows stay. The Service through which a flow began does not matter: a flow stays while any Service
 * has its address and port.
 * - `socket`, the default: a connected socket is closed once no such backend is ready or serves while it terminates
 *   (pkg/loadbalancer/reconciler/termination.go). Unconnected sockets follow new connections.
 * - `packet`, with `socketLB.hostNamespaceOnly`: a flow stays on a backend in any state (bpf/lib/lb.h).
 * @param slices those of all Services in the cluster
 */
export function listCiliumUdpFlowKeepers(
  slices: readonly JsonObject[],
  mode: "socket" | "packet",
): readonly CiliumBackend[] {
  return slices
    .filter((slice) => serviceOfSlice(slice) !== undefined)
    .flatMap(backendsOfSlice)
    .filter(({ protocol }) => protocol === "UDP")
    .filter(({ state }) => mode === "packet" || state === "active" || state === "terminating");
}

/** An endpoint without `nodeName` counts as local on every node. */
function isLocal(backend: CiliumBackend, node: string): boolean {
  return backend.node === "" || backend.node === node;
}

function serviceOfSlice({ metadata }: JsonObject): string | undefined {
  const { namespace, labels } = fields(metadata);
  const { "kubernetes.io/service-name": name, "service.kubernetes.io/headless": headless } = fields(labels);
  return name === undefined || headless !== undefined ? undefined : `${text(namespace)}/${text(name)}`;
}

/** pkg/k8s/endpoints.go, ParseEndpointSliceV1 */
export function backendsOfSlice({ addressType, ports, endpoints }: JsonObject): readonly CiliumBackend[] {
  const byTarget = Map.groupBy(
    items(ports).map(fields),
    ({ protocol, port }) => `${Number(port)}/${text(protocol)}`,
  );
  return [...byTarget.values()].flatMap((same) =>
    items(endpoints)
      .map(fields)
      .map(({ addresses, conditions, nodeName }) => ({
        address: text(items(addresses)[0]),
        port: Number(same[0]!.port),
        protocol: text(same[0]!.protocol),
        family: text(addressType),
        portNames: same.map(({ name }) => text(name)).filter((name) => name !== ""),
        state: stateOf(fields(conditions)),
        node: text(nodeName),
      })),
  );
}

export function keyOfBackend({ address, port, protocol }: CiliumBackend): string {
  return `${address}:${port}/${protocol}`;
}

function stateOf({ ready, serving, terminating }: JsonObject): State {
  if (ready !== false) return "active";
  if (terminating !== true) return "maintenance";
  return serving === false ? "terminating-not-serving" : "terminating";
}
