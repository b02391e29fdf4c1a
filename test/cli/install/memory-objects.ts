import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { fields, isJsonObject } from "../../../src/text/json.ts";

const KINDS_BY_VERSION = {
  v1: ["ConfigMap", "Namespace", "Node", "Pod", "Secret", "Service", "ServiceAccount"],
  "about.k8s.io/v1beta1": ["ClusterProperty"],
  "admissionregistration.k8s.io/v1": ["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"],
  "apiextensions.k8s.io/v1": ["CustomResourceDefinition"],
  "apps/v1": ["DaemonSet", "Deployment"],
  "causeway.dev/v1alpha1": ["ClusterSetMember", "FailoverPolicy"],
  "coordination.k8s.io/v1": ["Lease"],
  "cert-manager.io/v1": ["Certificate"],
  "discovery.k8s.io/v1": ["EndpointSlice"],
  "multicluster.x-k8s.io/v1beta1": ["ServiceImport"],
  "networking.k8s.io/v1": ["NetworkPolicy"],
  "operator.openshift.io/v1": ["DNS"],
  "policy/v1": ["PodDisruptionBudget"],
  "rbac.authorization.k8s.io/v1": ["ClusterRoleBinding"],
};
const VERSIONS = new Map(
  Object.entries(KINDS_BY_VERSION).flatMap(([version, kinds]) => kinds.map((kind) => [kind, version])),
);
const CLUSTER_SCOPED = /^(Cluster|Custom|DNS|Namespace|Node|Validating)/;

/** The objects of a cluster, without validation or controllers. Tests name them `Kind/name`, and commands by their paths. */
export class MemoryObjects {
  readonly objects = new Map<string, KubeObject>();
  /** The changes by commands, such as `delete Service/cart`. */
  writes: string[] = [];
  readonly #appliedAnnotations = new Map<string, readonly string[]>();

  /** Creates an object, by default in the daemon's namespace, or merges the fields into it. */
  put(key: string, changes: object = {}): void {
    const [kind = "", name] = key.split("/");
    const metadata = {
      name,
      resourceVersion: "1",
      ...(!CLUSTER_SCOPED.test(kind) && { namespace: NAMESPACE }),
    };
    const before = this.objects.get(key) ?? { apiVersion: VERSIONS.get(kind), kind, metadata };
    this.objects.set(key, merge(before, changes) as KubeObject);
  }

  /** As server-side apply does, this removes the annotations that only the previous manifest had. */
  apply(object: KubeObject): void {
    for (const name of this.#appliedAnnotations.get(keyOf(object)) ?? [])
      this.put(keyOf(object), { metadata: { annotations: { [name]: null } } });
    this.#appliedAnnotations.set(keyOf(object), Object.keys(object.metadata.annotations ?? {}));
    this.writes.push(`apply ${keyOf(object)}`);
    this.put(keyOf(object), object);
  }

  patch(path: string, changes: object): void {
    const object = this.#at(path);
    if (object === undefined) return;
    this.writes.push(`patch ${keyOf(object)}`);
    this.put(keyOf(object), changes);
  }

  /** @param isForeground keeps the object until the test removes it, as if it had pods */
  delete(path: string, isForeground = false): void {
    const object = this.#at(path);
    if (object === undefined) return;
    this.writes.push(`delete ${keyOf(object)}`);
    if (object.kind === "Namespace")
      for (const [key, { metadata }] of this.objects)
        if (metadata.namespace === object.metadata.name) this.objects.delete(key);
    if (!isForeground) this.objects.delete(keyOf(object));
  }

  /** Returns an object or a list. */
  read(path: string, selector?: string): object | undefined {
    const [, namespace, type = ""] = /\/v1\w*(?:\/namespaces\/([^/]+))?\/(\w+)$/.exec(path) ?? [];
    const items = this.#list(type, namespace, selector);
    return items === undefined ? this.#at(path) : { items };
  }

  /** @returns undefined if the type is unknown */
  #list(type: string, namespace?: string, selector = ""): readonly KubeObject[] | undefined {
    const wanted = VERSIONS.keys().find((kind) => pluralOf(kind) === type);
    if (wanted === undefined) return undefined;
    return [...this.objects.values()].filter(
      ({ kind, metadata }) =>
        kind === wanted &&
        (!namespace || (metadata.namespace ?? namespace) === namespace) &&
        isSelected(selector, metadata.labels),
    );
  }

  pathOf({ apiVersion, kind, metadata: { namespace, name } }: KubeObject): string {
    const scope = namespace === undefined ? "" : `/namespaces/${namespace}`;
    return `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}${scope}/${pluralOf(kind)}/${name}`;
  }

  #at(path: string): KubeObject | undefined {
    return this.objects
      .values()
      .find((object) => path.endsWith(object.metadata.name) && this.pathOf(object) === path);
  }
}

function keyOf({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}

function pluralOf(kind: string): string {
  return `${kind.toLowerCase().replace(/y$/, "ie").replace(/s$/, "se")}s`;
}

function isSelected(selector: string, labels: Readonly<Record<string, string>> = {}): boolean {
  if (selector.startsWith("!")) return !(selector.slice(1) in labels);
  const [key = "", value] = selector.split(/!?=/);
  return (labels[key] === value) !== selector.includes("!=");
}

/** JSON merge patch (RFC 7386). */
function merge(target: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch;
  const changed = Object.entries(patch).map(([key, value]) => [key, merge(fields(target)[key], value)]);
  const merged = Object.entries({ ...fields(target), ...Object.fromEntries(changed) });
  return Object.fromEntries(merged.filter(([, value]) => value !== null));
}
