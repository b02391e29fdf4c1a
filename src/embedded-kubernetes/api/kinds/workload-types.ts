import type { SelectorObject } from "../../../model/selector.ts";
import type { KubeObject } from "../objects.ts";
import type { PodTemplate } from "./pod-types.ts";
import type { Condition } from "./types.ts";

interface Workload extends KubeObject {
  readonly spec: {
    readonly replicas?: number;
    readonly selector: SelectorObject;
    readonly template: PodTemplate;
  };
}

interface WorkloadStatus {
  readonly observedGeneration?: number;
  readonly replicas?: number;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
}

export interface ReplicaSet extends Workload {
  readonly status?: WorkloadStatus;
}

export interface Deployment extends Workload {
  readonly status?: WorkloadStatus & {
    readonly updatedReplicas?: number;
    readonly unavailableReplicas?: number;
    readonly conditions?: readonly Condition[];
  };
}

export interface StatefulSet extends Workload {
  readonly spec: Workload["spec"] & { readonly serviceName?: string };
  readonly status?: WorkloadStatus & {
    readonly currentReplicas?: number;
    readonly updatedReplicas?: number;
    readonly currentRevision?: string;
    readonly updateRevision?: string;
  };
}
