import type { Result } from "../../../../src/health/handshake/result.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { nodeOf } from "../../../health/path-network.ts";
import { listReady, POD_PORT, type Pod, type Workload, Workloads } from "../harmless/workloads.ts";

/** A sidecar listens on this port, so it stays open when the pod's main program stops listening. */
export const METRICS_PORT = 9090;

/** Local pods that can fail while Kubernetes reports them as ready. No NetworkPolicy selects them. */
export class FaultyWorkloads extends Workloads {
  /** The node that has lost its pod network. */
  brokenNode: number | undefined;
  /** The pods whose program no longer listens. */
  readonly stopped = new Set<Pod>();

  hasFailed(pod: Pod): boolean {
    return pod.node === this.brokenNode || this.stopped.has(pod);
  }

  listWorking(workload: Workload): readonly Pod[] {
    return listReady(workload).filter((pod) => !this.hasFailed(pod));
  }

  /** The workloads in which a ready pod has failed. */
  get affected(): readonly Workload[] {
    return this.all.filter((workload) => listReady(workload).some((pod) => this.hasFailed(pod)));
  }

  /** Whether more than half of the nodes with ready pods have a working pod network. */
  get doMostNodesWork(): boolean {
    const nodes = new Set(this.all.flatMap(listReady).map(({ node }) => node));
    return nodes.size > 2 || !nodes.has(this.brokenNode!);
  }

  override accepts(address: HostPort): boolean {
    return this.resultAt(address) === "accepted";
  }

  override resultAt({ host, port }: HostPort): Result {
    const pod = this.all.flatMap(({ pods }) => pods).find(({ address }) => address === host);
    if (pod === undefined || nodeOf(host) === this.brokenNode) return "timedOut";
    return port === METRICS_PORT || (port === POD_PORT && !this.stopped.has(pod)) ? "accepted" : "refused";
  }
}
