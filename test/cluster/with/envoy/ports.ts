/** Ports of the test's pods. Those of the sidecar and of istiod are Istio's defaults. */
export const PORTS = {
  admin: 15_000,
  outbound: 15_001,
  secrets: 15_003,
  inbound: 15_006,
  istiod: 15_010,
  readiness: 15_020,
  /** HTTP/1.1, also for clients without a sidecar. The test pods of `verify` use this port too. */
  application: 8080,
  strictHttp1: 8090,
  strictHttp2: 8091,
} as const;
