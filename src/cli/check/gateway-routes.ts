import type { StatusDocument } from "../../http/status/status-text.ts";
import { readReached } from "../../kubernetes/objects/reached-endpoints.ts";
import { isServiceName, nameOf, namespaceOf } from "../../model/names.ts";
import {
  ATTACH_ANNOTATION,
  SERVICE_NAME_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../model/well-known-labels.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import { toPrintable } from "../../text/printable.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import type { CheckFinding } from "./finding.ts";
import { type Backend, findFailure, type Route, readRoute } from "./route-backends.ts";

type Import = StatusDocument["imports"][number];

const OTHER_ROUTE_KINDS = ["GRPCRoute", "TCPRoute", "TLSRoute", "UDPRoute"] as const;
const MAX_MESSAGE_LENGTH = 300;

/** Finds the Gateway API routes whose backends do not follow a failover, or do not work at all. */
export async function checkGatewayRoutes(
  daemon: DaemonClient,
  commands: CommandsToCopy,
): Promise<readonly CheckFinding[]> {
  const { api } = daemon.kubectl;
  const routes = await listRoutes(api);
  const imports = await readImports(
    daemon,
    routes.flatMap(({ backends }) => backends),
  );
  const importsByBackend = new Map<string, Import>();
  for (const each of imports) {
    importsByBackend.set(`ServiceImport ${each.service}`, each);
    if (each.derivedService !== undefined)
      importsByBackend.set(`Service ${namespaceOf(each.service)}/${each.derivedService}`, each);
  }
  const readiness = new Map<Import, Promise<boolean>>();
  const findings: CheckFinding[] = [];
  for (const route of routes)
    for (const backend of route.backends) {
      const imported = importsByBackend.get(`${backend.kind} ${backend.namespace}/${backend.name}`);
      if (imported === undefined) continue;
      const isReady = () => readiness.getOrInsertComputed(imported, () => hasReadyEndpoints(api, imported));
      const result = await judgeBackend(route, backend, imported, isReady);
      if (result !== undefined) findings.push(findingOf(route, imported, result, commands));
    }
  return findings;
}

/** Reads at least the imports behind these backends. The name of a derived Service is a hash, so it needs all imports. */
async function readImports(daemon: DaemonClient, backends: readonly Backend[]): Promise<readonly Import[]> {
  const mayBeDerived = backends.some(({ kind, name }) => kind === "Service" && name.startsWith("derived-"));
  const names = backends.flatMap(({ kind, namespace, name }) =>
    kind === "ServiceImport" ? `${namespace}/${name}` : [],
  );
  const named = mayBeDerived ? undefined : await daemon.statusesOf([...new Set(names)].filter(isServiceName));
  return (named ?? [await daemon.status()]).flatMap(({ imports }) => imports);
}

/** Lists the routes of all kinds. If HTTPRoute is not served, Gateway API is not installed, so the other kinds are not requested. */
async function listRoutes(api: ObjectApi): Promise<readonly Route[]> {
  const listHttpRoutes = async () =>
    (await api.isServed("HTTPRoute")) ? api.list("HTTPRoute", {}, readRoute) : undefined;
  const httpRoutes = await api.unlessFailed(listHttpRoutes(), "the routes of gateways are not checked");
  if (httpRoutes === undefined) return [];
  const others = await Promise.all(
    OTHER_ROUTE_KINDS.map((kind) =>
      api.unlessFailed(api.listIfServed(kind, {}, readRoute), "some routes of gateways are not checked"),
    ),
  );
  return [...httpRoutes, ...others.flatMap((routes) => routes ?? [])];
}

interface BackendResult {
  readonly result: "info" | "warning";
  readonly text: string;
  readonly details?: readonly string[];
}

async function judgeBackend(
  route: Route,
  backend: Backend,
  { service, type, ports }: Import,
  isReady: () => Promise<boolean>,
): Promise<BackendResult | undefined> {
  if (backend.kind === "Service")
    return {
      result: "info",
      text: `its backend ${backend.name} is the derived Service of ${service}. Some gateways miss its drains and failovers`,
    };
  const failure = findFailure(
    route,
    backend,
    ports.map(({ port }) => port),
  );
  if (failure !== undefined && (await isReady()))
    return {
      result: "warning",
      text: `its controller cannot use ServiceImport ${service}, although that import has ready endpoints`,
      details: [toPrintable(`${failure.reason}: ${failure.message}`, MAX_MESSAGE_LENGTH)],
    };
  if (type !== "Headless") return undefined;
  return {
    result: "info",
    text: `its backend ${service} is a headless import, so the route does not follow its failovers`,
  };
}

/**
 * Whether an import has a ready endpoint. If the daemon has created a Service for the import (`derivedService`), reads the EndpointSlices
 * of that Service, because only they list the pods that the Service selects.
 */
async function hasReadyEndpoints(api: ObjectApi, { service, derivedService }: Import): Promise<boolean> {
  const labelSelector =
    derivedService === undefined
      ? `${SOURCE_SERVICE_LABEL}=${nameOf(service)}`
      : `${SERVICE_NAME_LABEL}=${derivedService}`;
  const reading = api.list(
    "EndpointSlice",
    { namespace: namespaceOf(service), labelSelector },
    ({ endpoints }) => readReached(endpoints).some(({ ready }) => ready),
  );
  const slices = await api.unlessFailed(reading, "some routes of gateways are not checked");
  return slices?.includes(true) ?? false;
}

function findingOf(
  { kind, namespace, name }: Route,
  { service }: Import,
  { text, ...result }: BackendResult,
  commands: CommandsToCopy,
): CheckFinding {
  const object = `${kind} ${namespace}/${name}`;
  const resource = `${kind.toLowerCase()}s.gateway.networking.k8s.io`;
  return {
    group: "services",
    code: "GatewayRoute",
    ...result,
    object,
    message: `${object}: ${text}`,
    advice: [
      `Route to a Service without a selector in namespace ${namespaceOf(service)}, with the annotation ${ATTACH_ANNOTATION}: ${nameOf(service)}. For the recipe, run: causeway docs gateways`,
    ],
    next: commands.kubectl("-n", namespace, "describe", resource, name),
  };
}
