import type { ClusterId } from "../../../src/model/names.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { sortEndpoints } from "../../../src/model/network/address.ts";
import type { Endpoint, ServiceExportState } from "../../../src/model/record.ts";

/** The port and the endpoints of one service in a simulated cluster. */
export interface Workload {
  readonly port: number;
  /** The address of an endpoint is derived from its `number`. */
  readonly endpoints: readonly { readonly number: number; readonly ready: boolean }[];
}

/** The records that the export controller would publish for a workload. */
export function exportState(
  cluster: ClusterId,
  service: string,
  { port, endpoints }: Workload,
): ServiceExportState {
  const ports = [{ name: "http", protocol: "TCP" as const, port }];
  return {
    cluster,
    record: {
      service: parseServiceName(service),
      type: "ClusterSetIP",
      exportedAtMs: 1_000,
      ports,
      sessionAffinity: "None",
      internalTrafficPolicy: "Cluster",
      ipFamilies: ["IPv4"],
      labels: [],
      annotations: [],
    },
    endpoints: sortEndpoints(
      endpoints.map(
        ({ number, ready }): Endpoint => ({
          family: "IPv4",
          address: `10.${number >> 16}.${(number >> 8) & 255}.${number & 255}`,
          zone: `zone-${number % 3}`,
          node: `node-${number % 7}`,
          ready,
          serving: ready,
          terminating: false,
          ports,
        }),
      ),
    ),
  };
}
