import type { Schema } from "./schema.ts";

const TEXT: Schema = { type: "string" };
const NUMBER: Schema = { type: "integer" };
const FLAG: Schema = { type: "boolean" };
const TEXTS: Schema = { type: "array", items: TEXT };
const TEXT_MAP: Schema = { type: "object", additionalProperties: TEXT };
const INT_OR_TEXT: Schema = { "x-kubernetes-int-or-string": true };
const OPEN: Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
const ATOMIC: Schema = { ...OPEN, "x-kubernetes-map-type": "atomic" };

const closed = (properties: Schema["properties"]): Schema => ({
  type: "object",
  properties: properties ?? {},
});
const open = (properties: Schema["properties"]): Schema => ({ ...OPEN, properties: properties ?? {} });
const list = (items: Schema): Schema => ({ type: "array", items });
/** A list whose items are identified by the fields in `keys`. Strategic merge patches use only the first of these fields. */
const listBy = (keys: readonly string[], items: Schema = OPEN): Schema => ({
  ...list(items),
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": keys,
});
const setDefault = (schema: Schema, value: NonNullable<Schema["default"]>): Schema => ({
  ...schema,
  default: value,
});

const PROTOCOL = setDefault(TEXT, "TCP");
const CONDITIONS = listBy(["type"]);

const OBJECT_META = closed({
  annotations: TEXT_MAP,
  creationTimestamp: TEXT,
  deletionGracePeriodSeconds: NUMBER,
  deletionTimestamp: TEXT,
  finalizers: { ...TEXTS, "x-kubernetes-list-type": "set" },
  generateName: TEXT,
  generation: NUMBER,
  labels: TEXT_MAP,
  managedFields: list(OPEN),
  name: TEXT,
  namespace: TEXT,
  ownerReferences: listBy(["uid"], ATOMIC),
  resourceVersion: TEXT,
  selfLink: TEXT,
  uid: TEXT,
});

export const COMMON_FIELDS = {
  apiVersion: { ...TEXT, description: "API group and version of the object." },
  kind: { ...TEXT, description: "Type of the object." },
  metadata: {
    ...OBJECT_META,
    description: "Name, namespace, labels, annotations, and fields that the server sets.",
  },
};

const SERVICE_SPEC = closed({
  allocateLoadBalancerNodePorts: FLAG,
  clusterIP: TEXT,
  clusterIPs: TEXTS,
  externalIPs: TEXTS,
  externalName: TEXT,
  externalTrafficPolicy: TEXT,
  healthCheckNodePort: NUMBER,
  internalTrafficPolicy: TEXT,
  ipFamilies: TEXTS,
  ipFamilyPolicy: TEXT,
  loadBalancerClass: TEXT,
  loadBalancerIP: TEXT,
  loadBalancerSourceRanges: TEXTS,
  ports: listBy(
    ["port", "protocol"],
    closed({
      appProtocol: TEXT,
      name: TEXT,
      nodePort: NUMBER,
      port: NUMBER,
      protocol: PROTOCOL,
      targetPort: INT_OR_TEXT,
    }),
  ),
  publishNotReadyAddresses: FLAG,
  selector: { ...TEXT_MAP, "x-kubernetes-map-type": "atomic" },
  sessionAffinity: setDefault(TEXT, "None"),
  sessionAffinityConfig: OPEN,
  trafficDistribution: TEXT,
  type: setDefault(TEXT, "ClusterIP"),
});

const SLICE_PORT = closed({
  appProtocol: TEXT,
  name: setDefault(TEXT, ""),
  port: NUMBER,
  protocol: PROTOCOL,
});
const SLICE_ENDPOINT = closed({
  addresses: TEXTS,
  conditions: closed({ ready: FLAG, serving: FLAG, terminating: FLAG }),
  hints: closed({ forNodes: list(closed({ name: TEXT })), forZones: list(closed({ name: TEXT })) }),
  hostname: TEXT,
  nodeName: TEXT,
  targetRef: OPEN,
  zone: TEXT,
});

const CONTAINERS = listBy(
  ["name"],
  open({
    env: listBy(["name"]),
    ports: listBy(["containerPort", "protocol"], open({ protocol: PROTOCOL })),
    volumeMounts: listBy(["mountPath"]),
  }),
);
const POD_SPEC = open({
  containers: CONTAINERS,
  imagePullSecrets: listBy(["name"]),
  initContainers: CONTAINERS,
  nodeSelector: ATOMIC,
  restartPolicy: setDefault(TEXT, "Always"),
  terminationGracePeriodSeconds: setDefault(NUMBER, 30),
  volumes: listBy(["name"]),
});
const STATUS = open({ conditions: CONDITIONS });

const workload = (more: Schema["properties"] = {}): Schema["properties"] => ({
  spec: open({
    replicas: setDefault(NUMBER, 1),
    selector: ATOMIC,
    template: open({ metadata: OBJECT_META, spec: POD_SPEC }),
    ...more,
  }),
  status: STATUS,
});

const FIELDS: Readonly<Record<string, Schema["properties"]>> = {
  Deployment: workload({
    progressDeadlineSeconds: setDefault(NUMBER, 600),
    revisionHistoryLimit: setDefault(NUMBER, 10),
    strategy: setDefault(open({ type: setDefault(TEXT, "RollingUpdate") }), {}),
  }),
  EndpointSlice: { addressType: TEXT, endpoints: list(SLICE_ENDPOINT), ports: list(SLICE_PORT) },
  Endpoints: { subsets: list(open({ ports: list(open({ protocol: PROTOCOL })) })) },
  Node: {
    spec: OPEN,
    status: open({ addresses: listBy(["type"]), conditions: CONDITIONS }),
  },
  Pod: { spec: POD_SPEC, status: open({ conditions: CONDITIONS, podIPs: listBy(["ip"]) }) },
  ReplicaSet: workload(),
  Service: {
    spec: SERVICE_SPEC,
    status: open({
      conditions: CONDITIONS,
      loadBalancer: open({ ingress: list(OPEN) }),
    }),
  },
  StatefulSet: workload({
    updateStrategy: setDefault(open({ type: setDefault(TEXT, "RollingUpdate") }), {}),
  }),
};

/**
 * Kinds with a complete schema, because the daemon depends on the validation of their fields. The schemas of other kinds contain
 * only the metadata, defaults, and the keys by which patches and server-side apply merge lists.
 */
const CLOSED = new Set(["EndpointSlice", "Service"]);

export function builtinSchema(kind: string): Schema {
  const properties = { ...COMMON_FIELDS, ...FIELDS[kind] };
  return CLOSED.has(kind) ? closed(properties) : open(properties);
}
