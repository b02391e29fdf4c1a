import { DATA_PLANES, type DataPlane } from "../../../../src/model/data-plane.ts";

/** ztunnel and Linkerd serve only the clients in their mesh, and kube-proxy serves the others. See ztunnel.ts and linkerd.ts. */
export const SIMULATED_PLANES = [...DATA_PLANES, "ztunnel", "linkerd"] as const;
export type SimulatedPlane = (typeof SIMULATED_PLANES)[number];

/** An endpoint in a slice, for one port and IP family of a Service. */
export interface Backend {
  readonly address: string;
  readonly port: number;
  readonly ready: boolean;
  readonly serving: boolean;
  readonly terminating: boolean;
}

interface Model {
  /** The backends that get new connections. */
  readonly choose: (listed: readonly Backend[]) => readonly Backend[];
  /** The backends that keep their UDP flows. Default: the chosen ones. */
  readonly keep?: (listed: readonly Backend[]) => readonly Backend[];
}

/** The ready endpoints, else those that are serving and terminating (KEP-1669). */
function withFallback(listed: readonly Backend[]): readonly Backend[] {
  const ready = listed.filter((each) => each.ready);
  return ready.length > 0 ? ready : listed.filter(({ serving, terminating }) => serving && terminating);
}

/** How each data plane reads EndpointSlices, according to the named files of its source. Cilium has its own file, cilium.ts. */
export const MODELS: Readonly<Record<Exclude<DataPlane, "cilium">, Model>> = {
  "kube-proxy": { choose: withFallback, keep: (listed) => listed.filter(({ serving }) => serving) },
  // go-controller/pkg/util/util.go, GetEndpointsForService
  "ovn-kubernetes": {
    choose: (listed) => [...Map.groupBy(listed, ({ port }) => port).values()].flatMap(withFallback),
  },
  // pkg/controllers/proxy/network_services_controller.go
  "kube-router": { choose: (listed) => listed.filter(({ ready, serving }) => ready || serving) },
};
