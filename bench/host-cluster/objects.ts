import { createHash, randomUUID } from "node:crypto";
import type { JsonObject, KubeObject } from "../../src/embedded-kubernetes/api/objects.ts";
import { isJsonObject } from "../../src/text/json.ts";

// Objects with the fields that kubelets and controllers write. The daemon parses all of them, and keeps few.

export interface Pod {
  readonly node: number;
  /** The last byte of its address, which is in the range of its node. */
  readonly host: number;
  readonly isReady: boolean;
}

export const ZONES = 3;
const CREATED = "2026-01-01T00:00:00Z";
const RESOURCES = { cpu: "16", memory: "65838296Ki", pods: "110", "ephemeral-storage": "104845292Ki" };
const IMAGES = Array.from({ length: 30 }, (_, at) => {
  const image = `registry.example/platform/component-${at}`;
  return {
    names: [`${image}@sha256:${createHash("sha256").update(image).digest("hex")}`, `${image}:v1.${at}.0`],
    sizeBytes: 123_456_789,
  };
});

export function nodeName(node: number): string {
  return `pool-${node}.eu-central-1.compute.internal`;
}

/** Returns the number of the node that has this address, or whose pod has it. */
export function nodeAt(address: string): number {
  const [first, second = 0, third = 0, fourth = 0] = address.split(".").map(Number);
  return first === 10 ? (second - 128) * 256 + third : third * 256 + fourth;
}

function podAddress(node: number, host: number): string {
  return `10.${128 + (node >> 8)}.${node & 255}.${host}`;
}

function zoneOf(node: number): string {
  return `eu-${node % ZONES}`;
}

export function nodeObject(node: number, isReady: boolean): KubeObject {
  const name = nodeName(node);
  const podCIDR = `${podAddress(node, 0)}/24`;
  const labels = {
    "kubernetes.io/arch": "amd64",
    "kubernetes.io/hostname": name,
    "kubernetes.io/os": "linux",
    "node.kubernetes.io/instance-type": "standard-16",
    "topology.kubernetes.io/region": "eu",
    "topology.kubernetes.io/zone": zoneOf(node),
  };
  const conditions = ["MemoryPressure", "DiskPressure", "PIDPressure", "Ready"].map((type) => ({
    type,
    status: isReady ? (type === "Ready" ? "True" : "False") : "Unknown",
    reason: `Kubelet${type}`,
    message: `kubelet is posting the condition ${type}`,
    lastHeartbeatTime: new Date().toISOString(),
    lastTransitionTime: CREATED,
  }));
  return objectOf(
    "v1",
    "Node",
    { name, labels },
    {
      spec: { podCIDR, podCIDRs: [podCIDR], providerID: `cloud:///${zoneOf(node)}/${name}` },
      status: {
        addresses: [
          { type: "InternalIP", address: `172.20.${node >> 8}.${node & 255}` },
          { type: "Hostname", address: name },
        ],
        capacity: RESOURCES,
        allocatable: RESOURCES,
        conditions,
        nodeInfo: { bootID: randomUUID(), systemUUID: randomUUID(), kubeletVersion: "v1.34.1" },
        images: IMAGES,
      },
    },
  );
}

export function namespaceObject(name: string): KubeObject {
  const labels = { "kubernetes.io/metadata.name": name };
  return objectOf(
    "v1",
    "Namespace",
    { name, labels },
    { spec: { finalizers: ["kubernetes"] }, status: { phase: "Active" } },
  );
}

/** @param at different for each Service of a cluster */
export function serviceObject(namespace: string, name: string, at: number, nodePort?: number): KubeObject {
  const clusterIP = `10.96.${at >> 8}.${at & 255}`;
  const labels = { "app.kubernetes.io/name": name, "app.kubernetes.io/instance": namespace };
  const spec = {
    type: nodePort ? "NodePort" : "ClusterIP",
    clusterIP,
    clusterIPs: [clusterIP],
    ipFamilies: ["IPv4"],
    ipFamilyPolicy: "SingleStack",
    internalTrafficPolicy: "Cluster",
    sessionAffinity: "None",
    selector: labels,
    ports: [{ name: "http", protocol: "TCP", port: 80, targetPort: 8_080, ...(nodePort && { nodePort }) }],
  };
  const annotations = {
    "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ labels, spec }),
  };
  return objectOf(
    "v1",
    "Service",
    { namespace, name, labels, annotations },
    { spec, status: { loadBalancer: {} } },
  );
}

export function sliceObject(
  namespace: string,
  service: string,
  part: number,
  pods: readonly Pod[],
): KubeObject {
  const metadata = {
    namespace,
    name: `${service}-${part}`,
    generateName: `${service}-`,
    labels: {
      "app.kubernetes.io/name": service,
      "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
      "kubernetes.io/service-name": service,
    },
    annotations: { "endpoints.kubernetes.io/last-change-trigger-time": new Date().toISOString() },
    ownerReferences: [
      {
        apiVersion: "v1",
        kind: "Service",
        name: service,
        uid: uidOf("Service", { namespace, name: service }),
        controller: true,
      },
    ],
  };
  const endpoints = pods.map(({ node, host, isReady }) => ({
    addresses: [podAddress(node, host)],
    conditions: { ready: isReady, serving: isReady, terminating: false },
    nodeName: nodeName(node),
    zone: zoneOf(node),
    targetRef: { kind: "Pod", namespace, name: `${service}-7d8f9c6b5-${node}-${host}`, uid: randomUUID() },
  }));
  const ports = [{ name: "http", protocol: "TCP", port: 8_080 }];
  return objectOf("discovery.k8s.io/v1", "EndpointSlice", metadata, {
    addressType: "IPv4",
    endpoints,
    ports,
  });
}

function objectOf(
  apiVersion: string,
  kind: string,
  given: JsonObject & { readonly name: string },
  body: JsonObject,
): KubeObject {
  const managedFields = [
    {
      manager: "kube-controller-manager",
      apiVersion,
      time: CREATED,
      fieldsV1: fieldSetOf({ metadata: given, ...body }),
    },
  ];
  const metadata = {
    ...given,
    uid: uidOf(kind, given),
    resourceVersion: "",
    creationTimestamp: CREATED,
    managedFields,
  };
  return { apiVersion, kind, metadata, ...body };
}

/** The same for all versions of an object. */
function uidOf(kind: string, { namespace, name }: JsonObject): string {
  return createHash("sha256")
    .update(JSON.stringify([kind, namespace, name]))
    .digest("hex")
    .slice(0, 36);
}

function fieldSetOf(value: unknown): JsonObject {
  if (!isJsonObject(value)) return {};
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [`f:${name}`, fieldSetOf(part)]));
}
