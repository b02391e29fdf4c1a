import { matchesSelector } from "../../../model/selector.ts";
import type { KubeObject } from "../objects.ts";
import { builtinSchema } from "../schema/builtin.ts";
import type { FieldErrors } from "../validation/field-errors.ts";
import { isDns1123Label } from "../validation/names.ts";
import { builtinColumns } from "./columns.ts";
import { crdRules } from "./crd.ts";
import type { KindDefinition, KindRules } from "./definition.ts";
import { endpointSliceRules } from "./endpoint-slice.ts";
import type { Pod } from "./pod-types.ts";
import { serviceRules } from "./service.ts";
import type { Namespace, StringMap } from "./types.ts";
import type { Deployment } from "./workload-types.ts";

const NAMESPACE_LABEL = "kubernetes.io/metadata.name";

const namespaceRules: KindRules = {
  nameRule: isDns1123Label,
  prepare: (next: Namespace, old) => ({
    ...next,
    metadata: {
      ...next.metadata,
      labels: { ...next.metadata.labels, [NAMESPACE_LABEL]: next.metadata.name },
    },
    spec: old ? ((old as Namespace).spec ?? {}) : { finalizers: ["kubernetes"] },
    status: next.status ?? { phase: "Active" },
  }),
};

const podRules: KindRules = {
  prepare: (pod: Pod) => ({ ...pod, status: pod.status ?? { phase: "Pending" } }),
  validate: ({ spec }: Pod, errors) => validateContainers(spec, "spec", errors),
  graceSeconds: ({ spec }: Pod, requested) =>
    spec.nodeName ? (requested ?? spec.terminationGracePeriodSeconds ?? 30) : 0,
};

/** Rejects a selector that does not match the template, because controllers would create pods endlessly. */
const workloadRules: KindRules = {
  validate: ({ spec }: Deployment, errors) => {
    const { selector, template, replicas = 0 } = spec;
    if (replicas < 0) errors.invalid("spec.replicas", replicas, "must be greater than or equal to 0");
    if (!selector) errors.required("spec.selector");
    else if (!matchesSelector(template?.metadata?.labels, selector) || matchesSelector({}, selector)) {
      const error = "`selector` does not match template `labels`";
      errors.invalid("spec.template.metadata.labels", { ...template?.metadata?.labels }, error);
    }
    validateContainers(template?.spec, "spec.template.spec", errors);
  },
};

function validateContainers(spec: Pod["spec"] | undefined, field: string, errors: FieldErrors): void {
  if (!spec?.containers?.length) errors.required(`${field}.containers`);
  spec?.containers?.forEach(({ name, image }, index) => {
    if (!name) errors.required(`${field}.containers[${index}].name`);
    if (!image) errors.required(`${field}.containers[${index}].image`);
  });
}

interface Secret extends KubeObject {
  readonly type?: string;
  readonly data?: StringMap;
  readonly stringData?: StringMap;
}

const secretRules: KindRules = {
  prepare: ({ stringData = {}, ...secret }: Secret) => {
    const encoded = Object.entries(stringData).map(([key, text]) => [
      key,
      Buffer.from(text).toString("base64"),
    ]);
    const data: StringMap = { ...secret.data, ...Object.fromEntries(encoded) };
    return { ...secret, type: secret.type ?? "Opaque", data } as Secret;
  },
};

/** Roles and bindings may have any name, such as `system:node`. */
const rbacRules: KindRules = { nameRule: () => [] };

interface BuiltinKind {
  readonly kind: string;
  /** Default: the kind in lower case, followed by `s`. */
  readonly plural?: string;
  readonly short?: readonly string[];
  readonly isClusterScoped?: boolean;
  readonly hasStatus?: boolean;
  readonly hasGeneration?: boolean;
  /** Whether the kind has a scale subresource. */
  readonly scales?: boolean;
  /** Whether `kubectl get all` includes the kind. */
  readonly inAll?: boolean;
  readonly rules?: KindRules;
}

const workload = { hasStatus: true, hasGeneration: true, scales: true, inAll: true, rules: workloadRules };

const GROUPS: Readonly<Record<string, readonly BuiltinKind[]>> = {
  "": [
    { kind: "ConfigMap", short: ["cm"] },
    { kind: "Endpoints", plural: "endpoints", short: ["ep"] },
    { kind: "Event", short: ["ev"] },
    { kind: "Namespace", short: ["ns"], isClusterScoped: true, hasStatus: true, rules: namespaceRules },
    { kind: "Node", short: ["no"], isClusterScoped: true, hasStatus: true },
    { kind: "Pod", short: ["po"], hasStatus: true, hasGeneration: true, inAll: true, rules: podRules },
    { kind: "Secret", rules: secretRules },
    { kind: "Service", short: ["svc"], hasStatus: true, inAll: true, rules: serviceRules },
    { kind: "ServiceAccount", short: ["sa"] },
  ],
  apps: [
    { kind: "Deployment", short: ["deploy"], ...workload },
    { kind: "ReplicaSet", short: ["rs"], ...workload },
    { kind: "StatefulSet", short: ["sts"], ...workload },
  ],
  "rbac.authorization.k8s.io": [
    { kind: "ClusterRole", isClusterScoped: true, rules: rbacRules },
    { kind: "ClusterRoleBinding", isClusterScoped: true, rules: rbacRules },
    { kind: "Role", rules: rbacRules },
    { kind: "RoleBinding", rules: rbacRules },
  ],
  "apiextensions.k8s.io": [
    {
      kind: "CustomResourceDefinition",
      short: ["crd", "crds"],
      isClusterScoped: true,
      hasStatus: true,
      hasGeneration: true,
      rules: crdRules,
    },
  ],
  "coordination.k8s.io": [{ kind: "Lease" }],
  "discovery.k8s.io": [{ kind: "EndpointSlice", hasGeneration: true, rules: endpointSliceRules }],
  policy: [{ kind: "PodDisruptionBudget", short: ["pdb"], hasStatus: true, hasGeneration: true }],
  "networking.k8s.io": [{ kind: "ServiceCIDR", isClusterScoped: true, hasStatus: true }],
};

export function builtinKinds(): readonly KindDefinition[] {
  return Object.entries(GROUPS).flatMap(([group, kinds]) => kinds.map((kind) => definitionOf(group, kind)));
}

function definitionOf(group: string, builtin: BuiltinKind): KindDefinition {
  const {
    kind,
    plural = `${kind.toLowerCase()}s`,
    short = [],
    hasStatus = false,
    hasGeneration = false,
  } = builtin;
  const version = {
    name: "v1",
    schema: builtinSchema(kind),
    columns: builtinColumns(kind),
    hasStatus,
    ...(builtin.scales
      ? { scale: { specReplicas: "spec.replicas", statusReplicas: "status.replicas" } }
      : {}),
  };
  return {
    group,
    kind,
    plural,
    singular: kind.toLowerCase(),
    shortNames: short,
    categories: builtin.inAll ? ["all"] : [],
    namespaced: !builtin.isClusterScoped,
    hasGeneration,
    versions: [version],
    storage: version,
    rules: builtin.rules ?? {},
  };
}
