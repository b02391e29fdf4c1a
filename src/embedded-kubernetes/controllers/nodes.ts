import { NODES } from "../api/kinds/resources.ts";
import { type Context, timestamp } from "./context.ts";

export const ZONE_LABEL = "topology.kubernetes.io/zone";
const REGION_LABEL = "topology.kubernetes.io/region";
const PLATFORM_LABELS = { "kubernetes.io/arch": "amd64", "kubernetes.io/os": "linux" };
/** Nothing enforces these limits. `kubectl describe node` divides by them. */
const CAPACITY = { cpu: "8", memory: "32Gi", pods: "110" };

export interface NodeSpec {
  readonly name: string;
  readonly zone: string;
  readonly region: string;
  /** InternalIP of the node, and host IP of its pods. */
  readonly address?: string;
}

export function createNodes({ storage, clock }: Context, nodes: readonly NodeSpec[]): void {
  for (const { name, zone, region, address } of nodes) {
    if (storage.get(NODES, { name }) !== undefined) continue;
    const labels = { "kubernetes.io/hostname": name, [ZONE_LABEL]: zone, [REGION_LABEL]: region };
    const created = storage.create(NODES, { metadata: { name, labels: { ...PLATFORM_LABELS, ...labels } } });
    const ready = {
      type: "Ready",
      status: "True",
      reason: "KubeletReady",
      lastTransitionTime: timestamp(clock),
    } as const;
    const addresses = [{ type: "Hostname", address: name }];
    if (address) addresses.unshift({ type: "InternalIP", address });
    const nodeInfo = { kubeletVersion: "v1.36.0", osImage: "Causeway demo" };
    const status = { addresses, conditions: [ready], nodeInfo, capacity: CAPACITY, allocatable: CAPACITY };
    storage.updateStatus(NODES, { ...created, status });
  }
}
