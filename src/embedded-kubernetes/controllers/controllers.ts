import { type Clock, systemClock } from "../../runtime/clock.ts";
import type { Storage } from "../api/storage.ts";
import { startDeployments } from "./deployments.ts";
import { startEndpointSlices } from "./endpoint-slices.ts";
import { startGarbageCollector } from "./garbage-collector.ts";
import { type PodDelays, startKubelets } from "./kubelets.ts";
import { startNamespaces } from "./namespaces.ts";
import { createNodes, type NodeSpec } from "./nodes.ts";
import { WorkQueue } from "./queue.ts";
import { startReplicaSets } from "./replica-sets.ts";
import { startScheduler } from "./scheduler.ts";
import { startStatefulSets } from "./stateful-sets.ts";

export interface ControllersOptions {
  readonly storage: Storage;
  readonly nodes: readonly NodeSpec[];
  /** One range, or one for each IP family, with the primary one first. */
  readonly podCidrs: readonly string[];
  readonly clock?: Clock;
  readonly delays?: Partial<PodDelays>;
  /** CA certificate for the ConfigMap `kube-root-ca.crt` in each namespace. */
  readonly caPem?: string;
}

const DEFAULT_DELAYS: PodDelays = { startMs: 200, readyMs: 300, stopMs: 500 };

/**
 * Starts the controllers of a cluster, and kubelets that run no containers. They keep all their state in the stored objects, so
 * they can be stopped and started at any time.
 */
export async function startControllers(options: ControllersOptions): Promise<AsyncDisposable> {
  const { storage, clock = systemClock } = options;
  const parts = new DisposableStack();
  const context = { storage, clock, queue: parts.use(new WorkQueue(clock)), parts };
  createNodes(context, options.nodes);
  startNamespaces(context, options.caPem);
  startGarbageCollector(context);
  startScheduler(context);
  startKubelets(context, options.podCidrs, { ...DEFAULT_DELAYS, ...options.delays });
  startReplicaSets(context);
  startDeployments(context);
  startStatefulSets(context);
  startEndpointSlices(context);
  return { [Symbol.asyncDispose]: async () => parts.dispose() };
}
