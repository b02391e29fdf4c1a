/** The implementations of Services that need different EndpointSlices: see deploy/manual/topics/platforms.md. */
export const DATA_PLANES = ["kube-proxy", "cilium", "ovn-kubernetes", "kube-router"] as const;
export type DataPlane = (typeof DATA_PLANES)[number];

/** The data plane for which the slices are written. Names of fields are a public interface. */
export interface DataPlaneStatus {
  readonly name: DataPlane;
  readonly basis: "configured" | "recognised" | "assumed";
  /** Present while the slices are also written for Istio's ambient mode. */
  readonly ambient?: true;
}

export const KUBE_PROXY_HEALTH_PORT = 10_256;
