/** The services of every plan, and the changes that the workload makes to them. */

export const NAMESPACE = "shop";
export const LEADER_LEASE = "causeway-sequencer";
export const POD_PORTS = [8080, 8081] as const;

export const PATHS = {
  services: `/api/v1/namespaces/${NAMESPACE}/services`,
  pods: `/api/v1/namespaces/${NAMESPACE}/pods`,
  slices: `/apis/discovery.k8s.io/v1/namespaces/${NAMESPACE}/endpointslices`,
  exports: `/apis/multicluster.x-k8s.io/v1beta1/namespaces/${NAMESPACE}/serviceexports`,
  imports: `/apis/multicluster.x-k8s.io/v1beta1/namespaces/${NAMESPACE}/serviceimports`,
  policies: `/apis/causeway.dev/v1alpha1/namespaces/${NAMESPACE}/failoverpolicies`,
  leases: "/apis/coordination.k8s.io/v1/namespaces/causeway-system/leases",
} as const;

export type Change =
  | "replace-pod"
  | "toggle-policy"
  | "toggle-pods"
  | "toggle-export"
  | "recreate"
  | "change-ports"
  | "delete-import"
  | "delete-derived"
  | "delete-slices";

/** What clients must never lose. With any endpoints, they also keep the name and the ClusterSet IP. */
export type Keeps = "all endpoints" | "some endpoints" | "nothing";

export interface ServicePlan {
  readonly name: string;
  readonly exporters: readonly string[];
  readonly keeps: Keeps;
  readonly changes: readonly Change[];
  readonly isHeadless?: boolean;
  /** Whether each cluster begins with a policy that prefers the exporters in their order. */
  readonly hasPolicy?: boolean;
  /** Whether each cluster has a Service without a selector that is attached to the import. */
  readonly isAttached?: boolean;
}

export const STEADY = { keeps: "all endpoints", changes: [] } as const;
const ROLLING = { keeps: "some endpoints", changes: ["replace-pod"] } as const;
const DISRUPTIONS = [
  "toggle-pods",
  "toggle-export",
  "delete-import",
  "delete-derived",
  "delete-slices",
] as const;

export function planServices(clusters: readonly string[]): readonly ServicePlan[] {
  const ofOneCluster = clusters.flatMap((id): ServicePlan[] => [
    { name: `steady-${id}`, exporters: [id], ...STEADY },
    { name: `rolling-${id}`, exporters: [id], ...ROLLING, isAttached: true },
    // Only a service with one exporter changes its type or ports, because the judge does not resolve conflicts.
    {
      name: `volatile-${id}`,
      exporters: [id],
      keeps: "nothing",
      changes: [...DISRUPTIONS, "recreate", "change-ports"],
    },
  ]);
  const exporters = clusters;
  return [
    ...ofOneCluster,
    { name: "steady", exporters, ...STEADY, isAttached: true },
    { name: "steady-headless", exporters, ...STEADY, isHeadless: true },
    { name: "steady-policy", exporters, ...STEADY, hasPolicy: true },
    { name: "rolling-headless", exporters, ...ROLLING, isHeadless: true },
    {
      name: "rolling-policy",
      exporters,
      ...ROLLING,
      changes: ["replace-pod", "toggle-policy"],
      hasPolicy: true,
    },
    {
      name: "volatile",
      exporters,
      keeps: "nothing",
      changes: [...DISRUPTIONS, "toggle-policy"],
      hasPolicy: true,
      isAttached: true,
    },
  ];
}

export function attachedName(service: string): string {
  return `${service}-attached`;
}
