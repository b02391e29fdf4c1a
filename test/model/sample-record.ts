import type { ServiceRecord } from "../../src/model/record.ts";
import { CART, NORTH, WEST } from "../resolve/builders.ts";

/** Like `Required`, at every depth. */
type Complete<T> = T extends string | number | boolean
  ? T
  : { readonly [Key in keyof T]-?: Complete<T[Key]> };

const PORT = { name: "http", protocol: "TCP", port: 80, appProtocol: "kubernetes.io/h2c" } as const;

/** A record with every field. Give a new field a value other than its default, so that its loss is noticed. */
export const SAMPLE_RECORD: Complete<ServiceRecord> = {
  service: CART,
  type: "ClusterSetIP",
  exportedAtMs: 1_700_000_000_000,
  ports: [PORT],
  sessionAffinity: "ClientIP",
  sessionAffinityTimeoutSeconds: 60,
  internalTrafficPolicy: "Local",
  trafficDistribution: "PreferClose",
  ipFamilies: ["IPv4"],
  labels: [["team", "shop"]],
  annotations: [["example.com/contact", "shop"]],
  externalAddresses: {
    kind: "LoadBalancer",
    addresses: [{ family: "IPv4", address: "192.0.2.1" }],
    ports: [{ ...PORT, port: 8443 }],
  },
  isOutsidePodNetwork: true,
  publishesNotReady: true,
  forbidsHandshakes: true,
  drain: { kind: "draining", endsAtMs: 4_102_444_800_000, reason: "migration" },
  claim: { term: 2, isCleared: true },
  followed: {
    term: 3,
    isCleared: true,
    cluster: WEST,
    instanceUid: "uid-of-west",
    sinceMs: 1_700_000_060_000,
    namespaceUid: "uid-of-shop",
    via: [NORTH],
  },
  hasForgottenTerms: true,
  withheldEndpoints: 2,
};

/** The sample as the annotation `causeway.dev/record` stores it. Released versions read these keys, so none may change. */
export const STORED_SAMPLE = {
  v: 1,
  type: "ClusterSetIP",
  exportedAtMs: 1_700_000_000_000,
  ports: [{ name: "http", protocol: "TCP", port: 80, appProtocol: "kubernetes.io/h2c" }],
  sessionAffinity: "ClientIP",
  sessionAffinityTimeoutSeconds: 60,
  internalTrafficPolicy: "Local",
  trafficDistribution: "PreferClose",
  ipFamilies: ["IPv4"],
  labels: { team: "shop" },
  annotations: { "example.com/contact": "shop" },
  entrances: {
    kind: "LoadBalancer",
    addresses: [{ family: "IPv4", address: "192.0.2.1" }],
    ports: [{ name: "http", protocol: "TCP", port: 8443, appProtocol: "kubernetes.io/h2c" }],
  },
  isOutsidePodNetwork: true,
  publishesNotReady: true,
  forbidsHandshakes: true,
  drain: { kind: "draining", endsAtMs: 4_102_444_800_000, reason: "migration" },
  hasForgottenTerms: true,
  withheldEndpoints: 2,
};

/** The objects from which a cluster exports the sample. */
export const SAMPLE_OBJECTS = {
  service: {
    metadata: { namespace: "shop", name: "cart" },
    spec: {
      ports: [PORT],
      sessionAffinity: "ClientIP",
      sessionAffinityConfig: { clientIP: { timeoutSeconds: 60 } },
      internalTrafficPolicy: "Local",
      trafficDistribution: "PreferClose",
      publishNotReadyAddresses: true,
    },
  },
  serviceExport: {
    metadata: {
      namespace: "shop",
      name: "cart",
      creationTimestamp: "2023-11-14T22:13:20Z",
      annotations: {
        "causeway.dev/external-addresses": "192.0.2.1",
        "causeway.dev/external-ports": "80=8443",
        "causeway.dev/handshakes": "off",
        "causeway.dev/drain": "2100-01-01T00:00:00Z; migration",
        "causeway.dev/term": "2:cleared",
      },
    },
    spec: { exportedLabels: { team: "shop" }, exportedAnnotations: { "example.com/contact": "shop" } },
    status: { conditions: [{ type: "Primary", status: "False", reason: "Standby" }] },
  },
  slice: {
    metadata: { namespace: "shop", name: "cart-vm", labels: { "kubernetes.io/service-name": "cart" } },
    addressType: "IPv4",
    ports: [PORT],
    endpoints: [{ addresses: ["10.1.0.1"], nodeName: "vm" }],
  },
};
