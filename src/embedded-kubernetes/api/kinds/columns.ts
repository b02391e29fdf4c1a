import type { KubeObject } from "../objects.ts";
import { labelSelectorText } from "../selectors.ts";
import type { Column } from "./definition.ts";
import type { Pod } from "./pod-types.ts";
import type { EndpointSlice, Endpoints, Service } from "./service-types.ts";
import type { ConfigMap, EventObject, Lease, Namespace, Node, StringMap } from "./types.ts";
import type { Deployment, ReplicaSet, StatefulSet } from "./workload-types.ts";

const NONE = "<none>";
const UNSET = "<unset>";
const SHOWN_ENDPOINTS = 3;

const column = (name: string, cell: Column["cell"]): Column => ({ name, type: "string", priority: 0, cell });
const wide = (name: string, cell: Column["cell"]): Column => ({ ...column(name, cell), priority: 1 });

export const NAME = column("Name", ({ metadata }) => metadata.name);
export const AGE = column("Age", ({ metadata }, nowMs) => ageText(metadata.creationTimestamp, nowMs));
const CREATED_AT = column("Created At", ({ metadata }) => metadata.creationTimestamp);

type Workload = Deployment | ReplicaSet | StatefulSet;
const containers = ({ spec }: Workload, field: "name" | "image") =>
  spec.template.spec.containers.map((container) => container[field] ?? "").join(",");
const POD_TEMPLATE = [
  wide("Containers", (set: Workload) => containers(set, "name")),
  wide("Images", (set: Workload) => containers(set, "image")),
];
const SELECTOR = wide("Selector", ({ spec }: Workload) => labelSelectorText(spec.selector));
const READY = column(
  "Ready",
  ({ spec, status }: Deployment | StatefulSet) => `${status?.readyReplicas ?? 0}/${spec.replicas ?? 0}`,
);

/** Columns of `kubectl get`, as in kubernetes/kubernetes, pkg/printers/internalversion. */
const COLUMNS: Readonly<Record<string, readonly Column[]>> = {
  ClusterRole: [NAME, CREATED_AT],
  ConfigMap: [NAME, column("Data", ({ data }: ConfigMap) => Object.keys(data ?? {}).length), AGE],
  CustomResourceDefinition: [NAME, CREATED_AT],
  Deployment: [
    NAME,
    READY,
    column("Up-to-date", ({ status }: Deployment) => status?.updatedReplicas ?? 0),
    column("Available", ({ status }: Deployment) => status?.availableReplicas ?? 0),
    AGE,
    ...POD_TEMPLATE,
    SELECTOR,
  ],
  Endpoints: [NAME, column("Endpoints", endpointsText), AGE],
  EndpointSlice: [
    NAME,
    column("AddressType", ({ addressType }: EndpointSlice) => addressType),
    column("Ports", ({ ports }: EndpointSlice) =>
      shortList(
        (ports ?? []).map(({ name, port }) => port ?? name ?? "*"),
        UNSET,
      ),
    ),
    column("Endpoints", ({ endpoints }: EndpointSlice) =>
      shortList(
        (endpoints ?? []).flatMap(({ addresses }) => addresses),
        UNSET,
      ),
    ),
    AGE,
  ],
  Event: [
    column("Last Seen", (event: EventObject, nowMs) =>
      ageText(event.lastTimestamp ?? event.eventTime, nowMs),
    ),
    column("Type", ({ type }: EventObject) => type ?? ""),
    column("Reason", ({ reason }: EventObject) => reason ?? ""),
    column(
      "Object",
      ({ involvedObject: { kind = "", name } }: EventObject) => `${kind.toLowerCase()}/${name}`,
    ),
    wide("Subobject", () => ""),
    wide("Source", ({ source }: EventObject) => source?.component ?? ""),
    column("Message", ({ message }: EventObject) => (message ?? "").trim()),
    wide("First Seen", (event: EventObject, nowMs) =>
      ageText(event.firstTimestamp ?? event.eventTime, nowMs),
    ),
    wide("Count", ({ count }: EventObject) => count ?? 1),
    wide("Name", ({ metadata }) => metadata.name),
  ],
  Lease: [NAME, column("Holder", ({ spec }: Lease) => spec?.holderIdentity ?? ""), AGE],
  Namespace: [NAME, column("Status", ({ status }: Namespace) => status?.phase ?? ""), AGE],
  Node: [
    NAME,
    column("Status", nodeStatus),
    column("Roles", () => NONE),
    AGE,
    column("Version", (node: Node) => nodeInfo(node, "kubeletVersion")),
    wide("Internal-IP", (node: Node) => nodeAddress(node, "InternalIP")),
    wide("External-IP", (node: Node) => nodeAddress(node, "ExternalIP")),
    wide("OS-Image", (node: Node) => nodeInfo(node, "osImage")),
    wide("Kernel-Version", (node: Node) => nodeInfo(node, "kernelVersion")),
    wide("Container-Runtime", (node: Node) => nodeInfo(node, "containerRuntimeVersion")),
  ],
  Pod: [
    NAME,
    column("Ready", ({ spec, status }: Pod) => {
      const ready = status?.containerStatuses?.filter((container) => container.ready).length ?? 0;
      return `${ready}/${spec.containers.length}`;
    }),
    column("Status", ({ metadata, status }: Pod) => {
      if (metadata.deletionTimestamp !== undefined) return "Terminating";
      const waiting = status?.containerStatuses?.find(({ state }) => state?.waiting)?.state?.waiting;
      return waiting?.reason ?? status?.phase ?? "Unknown";
    }),
    column("Restarts", ({ status }: Pod) => String(status?.containerStatuses?.[0]?.restartCount ?? 0)),
    AGE,
    wide("IP", ({ status }: Pod) => status?.podIP ?? NONE),
    wide("Node", ({ spec }: Pod) => spec.nodeName || NONE),
    wide("Nominated Node", () => NONE),
    wide("Readiness Gates", () => NONE),
  ],
  ReplicaSet: [
    NAME,
    column("Desired", ({ spec }: ReplicaSet) => spec.replicas ?? 0),
    column("Current", ({ status }: ReplicaSet) => status?.replicas ?? 0),
    column("Ready", ({ status }: ReplicaSet) => status?.readyReplicas ?? 0),
    AGE,
    ...POD_TEMPLATE,
    SELECTOR,
  ],
  Role: [NAME, CREATED_AT],
  Secret: [
    NAME,
    column("Type", ({ type }: KubeObject & { readonly type?: string }) => type ?? ""),
    column("Data", ({ data }: ConfigMap) => Object.keys(data ?? {}).length),
    AGE,
  ],
  Service: [
    NAME,
    column("Type", ({ spec }: Service) => spec.type ?? ""),
    column("Cluster-IP", ({ spec }: Service) => spec.clusterIP || NONE),
    column("External-IP", externalIp),
    column("Port(s)", ({ spec }: Service) => {
      const ports = (spec.ports ?? []).map(
        ({ port, nodePort, protocol }) => `${port}${nodePort ? `:${nodePort}` : ""}/${protocol}`,
      );
      return ports.join(",") || NONE;
    }),
    AGE,
    wide("Selector", ({ spec }: Service) => mapText(spec.selector)),
  ],
  StatefulSet: [NAME, READY, AGE, ...POD_TEMPLATE],
};

export function builtinColumns(kind: string): readonly Column[] {
  return COLUMNS[kind] ?? [NAME, AGE];
}

function nodeStatus({ spec, status }: Node): string {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  const text = ready?.status === "True" ? "Ready" : "NotReady";
  return `${ready ? text : "Unknown"}${spec?.unschedulable ? ",SchedulingDisabled" : ""}`;
}

function nodeAddress({ status }: Node, type: string): string {
  return status?.addresses?.find((address) => address.type === type)?.address ?? NONE;
}

function nodeInfo({ status }: Node, field: string): string {
  return status?.nodeInfo?.[field] || "<unknown>";
}

function externalIp({ spec, status }: Service): string {
  if (spec.type === "ExternalName") return spec.externalName ?? NONE;
  const balancers = (status?.loadBalancer?.ingress ?? []).map(({ ip, hostname }) => ip ?? hostname ?? "");
  const none = spec.type === "LoadBalancer" ? "<pending>" : NONE;
  return [...balancers, ...(spec.externalIPs ?? [])].join(",") || none;
}

function endpointsText({ subsets = [] }: Endpoints): string {
  return shortList(
    subsets.flatMap(({ addresses = [], ports = [] }) =>
      ports.flatMap(({ port }) => addresses.map(({ ip }) => `${ip.includes(":") ? `[${ip}]` : ip}:${port}`)),
    ),
  );
}

/** Formats a list such as `80,443,8080 + 2 more...`. */
function shortList(items: readonly (string | number)[], empty = NONE): string {
  const more = items.length - SHOWN_ENDPOINTS;
  const shown = items.slice(0, SHOWN_ENDPOINTS).join(",");
  return more > 0 ? `${shown} + ${more} more...` : shown || empty;
}

function mapText(map: StringMap = {}): string {
  const pairs = Object.entries(map).map(([key, value]) => `${key}=${value}`);
  return pairs.sort().join(",") || NONE;
}

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** Time since a timestamp: `5s`, `3m20s`, `7h`, `400d` (kubernetes/apimachinery, pkg/util/duration). */
export function ageText(timestamp: string | undefined, nowMs: number): string {
  const seconds = Math.max(0, Math.trunc((nowMs - Date.parse(timestamp ?? "")) / 1000));
  if (Number.isNaN(seconds)) return "<unknown>";
  const pair = (unit: number, name: string, below: number, belowName: string): string => {
    const rest = Math.trunc((seconds % unit) / below);
    return `${Math.trunc(seconds / unit)}${name}${rest === 0 ? "" : `${rest}${belowName}`}`;
  };
  if (seconds < 2 * MINUTE) return `${seconds}s`;
  if (seconds < 10 * MINUTE) return pair(MINUTE, "m", 1, "s");
  if (seconds < 3 * HOUR) return `${Math.trunc(seconds / MINUTE)}m`;
  if (seconds < 8 * HOUR) return pair(HOUR, "h", MINUTE, "m");
  if (seconds < 2 * DAY) return `${Math.trunc(seconds / HOUR)}h`;
  return seconds < 8 * DAY ? pair(DAY, "d", HOUR, "h") : `${Math.trunc(seconds / DAY)}d`;
}
