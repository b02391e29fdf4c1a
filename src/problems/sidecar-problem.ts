/**
 * Without a ServiceEntry, a sidecar of Istio keeps its own connections to a ClusterSet IP, and reuses them for the requests of new
 * client connections. So a change of the EndpointSlices does not move these requests.
 */
import type { DataPlaneStatus } from "../model/data-plane.ts";
import type { ImportedService } from "../model/imported-service.ts";
import type { ClusterWarning } from "./facts.ts";

/**
 * The clients of a headless service connect to the addresses that DNS returns, so their new connections move. Any TCP port counts,
 * because a sidecar treats a port number as HTTP if any Service that it sees declares that.
 */
export function canSidecarsStay({ type, ports, namespaceExists }: ImportedService): boolean {
  return namespaceExists && type === "ClusterSetIP" && ports.some(({ protocol }) => protocol === "TCP");
}

/** ServiceEntries do harm in ambient mode, so such a cluster needs other advice. */
export function istioPage(isAmbient: boolean | undefined): string {
  return isAmbient ? "deploy/with/istio/gateways-and-ambient.md" : "deploy/with/istio/README.md";
}

/** Names only a page: an istiod that sees all clusters must not get ServiceEntries, and the daemon cannot recognise it. */
export function sidecarProblem(dataPlane: DataPlaneStatus): ClusterWarning {
  return {
    reason: "SidecarsWithoutServiceEntries",
    object: "Istio",
    message: `A Namespace is labelled for sidecars, and Causeway writes no ServiceEntries. After a drain, promotion or failover, HTTP and gRPC clients with sidecars may stay with the old cluster. See ${istioPage(dataPlane.ambient)}`,
  };
}
