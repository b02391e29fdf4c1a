/** The running pods behind the exports of one cluster. */

import { namespaceOf, type ServiceName } from "../../model/names.ts";
import type { Labels } from "../../model/selector.ts";
import type { Pod } from "../../setup/object-types.ts";
import { mapClusters } from "../common/context-groups.ts";
import { LabelIndex } from "../common/label-index.ts";
import type { Kubectl } from "../kubectl.ts";
import { keyOf } from "./restartable-deployments.ts";

/** A pod that starts this soon after a move can still get connections, because kube-proxy lags and clocks differ. */
export const SETTLE_MS = 10_000;

export interface ServerPod {
  readonly name: string;
  readonly labels: Labels;
  readonly createdAtMs: number;
  readonly isTerminating: boolean;
  /** As `namespace/name`. Undefined if no Deployment has created the pod. */
  readonly deployment: string | undefined;
}

/** The pods of each Service. They are undefined if it has no selector. */
export type ServerPods = ReadonlyMap<string, readonly ServerPod[] | undefined>;

/** Reads the pods of all Services in the namespaces of `services`. */
export async function readServerPods(kubectl: Kubectl, services: Iterable<ServiceName>): Promise<ServerPods> {
  const namespaces = [...new Set(Array.from(services, namespaceOf))];
  const found = await mapClusters(namespaces, async (namespace) => {
    const [all, pods] = await Promise.all([
      kubectl.api.list("Service", { namespace }),
      listRunningPods(kubectl, namespace),
    ]);
    const index = new LabelIndex(
      pods,
      ({ labels }) => labels,
      () => namespace,
    );
    return all.map((service) => {
      const { selector = {} } = service.spec;
      return [
        keyOf(service),
        Object.keys(selector).length === 0 ? undefined : index.select(namespace, selector),
      ] as const;
    });
  });
  return new Map(found.flat());
}

export async function listRunningPods(
  { api }: Kubectl,
  namespace: string,
  labelSelector?: string,
): Promise<readonly ServerPod[]> {
  const pods = await api.list("Pod", { namespace, labelSelector }, (pod) =>
    pod.status?.phase === "Running" ? [toServerPod(pod)] : [],
  );
  return pods.flat();
}

/** @returns the pods that may have connections from before the move, or undefined if the service's pods are unknown */
export function oldPodsOf(
  pods: ServerPods,
  service: ServiceName,
  leftAtMs: number,
): readonly ServerPod[] | undefined {
  return pods.has(service) ? pods.get(service)?.filter((pod) => pod.createdAtMs < leftAtMs + SETTLE_MS) : [];
}

function toServerPod({ metadata }: Pod): ServerPod {
  const {
    name,
    namespace,
    labels = {},
    creationTimestamp = "",
    deletionTimestamp,
    ownerReferences,
  } = metadata;
  // A Deployment names each ReplicaSet after itself and this label.
  const suffix = `-${labels["pod-template-hash"]}`;
  const owner = ownerReferences?.find(({ kind, controller }) => controller && kind === "ReplicaSet")?.name;
  return {
    name,
    labels,
    createdAtMs: Date.parse(creationTimestamp),
    isTerminating: deletionTimestamp !== undefined,
    deployment: owner?.endsWith(suffix) ? `${namespace}/${owner.slice(0, -suffix.length)}` : undefined,
  };
}
