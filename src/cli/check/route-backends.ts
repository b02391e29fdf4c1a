/** Reads the backends of a Gateway API route, and what its controllers report about them. */
import { readConditions } from "../../kubernetes/objects/conditions.ts";
import type { Condition } from "../../kubernetes/objects/types.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items, text } from "../../text/json.ts";

export interface Backend {
  /** `other` is any other kind of object that the route refers to, as a backend or as a custom filter. */
  readonly kind: "Service" | "ServiceImport" | "other";
  readonly namespace: string;
  readonly name: string;
}

export interface Route {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** Each backend is listed once, even if several rules refer to it. */
  readonly backends: readonly Backend[];
  /** The conditions in which a controller reports an unusable backend. */
  readonly failures: readonly Condition[];
}

/** Gateway API defines `ResolvedRefs`. Envoy Gateway adds `BackendsAvailable`, in which it reports a backend without endpoints. */
const BACKEND_CONDITIONS: ReadonlySet<string> = new Set(["ResolvedRefs", "BackendsAvailable"]);
/** These reasons mean that the route itself is wrong, so replacing its ServiceImport backend with a Service would not help. */
const MISTAKES_IN_ROUTE: ReadonlySet<string> = new Set([
  "RefNotPermitted",
  "PortNotFound",
  "PortNotSpecified",
]);

export function readRoute(object: KubeObject): Route {
  const { name, namespace = "", generation } = object.metadata;
  const references = items(fields(fields(object).spec).rules).flatMap((rule) => [
    ...items(fields(rule).backendRefs),
    ...items(fields(rule).filters).flatMap((filter) => fields(filter).extensionRef ?? []),
  ]);
  const backends = references.map((reference) => readBackend(reference, namespace));
  const failures = items(fields(fields(object).status).parents)
    .flatMap((status) => readConditions({ status }))
    .filter(({ type, status }) => BACKEND_CONDITIONS.has(type) && status === "False")
    .filter(({ reason }) => !MISTAKES_IN_ROUTE.has(reason))
    .filter(({ observedGeneration }) => (observedGeneration ?? generation) === generation);
  const distinct = new Map(backends.map((backend) => [JSON.stringify(backend), backend]));
  return { kind: object.kind, namespace, name, backends: [...distinct.values()], failures };
}

function readBackend(reference: unknown, routeNamespace: string): Backend {
  const { group = "", kind = "Service", namespace, name } = fields(reference);
  const target = { namespace: text(namespace) || routeNamespace, name: text(name) };
  if (group === "" && kind === "Service") return { kind, ...target };
  if (group === "multicluster.x-k8s.io" && kind === "ServiceImport") return { kind, ...target };
  return { kind: "other", ...target };
}

/**
 * Returns the route's condition that reports this ServiceImport as unusable. Conditions apply to the whole route, so the failed backend
 * has to be inferred from their reason and message.
 */
export function findFailure({ backends, failures }: Route, serviceImport: Backend): Condition | undefined {
  const { namespace, name } = serviceImport;
  const hasServiceOfSameName = backends.some(
    (each) => each.kind === "Service" && each.namespace === namespace && each.name === name,
  );
  return failures.find(({ reason, message }) => {
    if (reason === "InvalidKind") return backends.every(({ kind }) => kind !== "other");
    const words = message.split(/[^\w./-]+/).map((word) => word.replace(/\.$/, ""));
    const isNamed = words.some(
      (word) => word === `${namespace}/${name}` || word.startsWith(`${name}.${namespace}.svc.`),
    );
    return isNamed && (!hasServiceOfSameName || /service ?import|\.clusterset\./i.test(message));
  });
}
