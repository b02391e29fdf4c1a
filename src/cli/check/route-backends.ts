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
  /** The port of each reference to it, which may be missing. */
  readonly ports: readonly unknown[];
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
/** These reasons are always about an object that the route refers to. */
const UNUSABLE_OBJECT: ReadonlySet<string> = new Set(["InvalidKind", "BackendNotFound", "EndpointsNotFound"]);

export function readRoute(object: KubeObject): Route {
  const { name, namespace = "", generation } = object.metadata;
  const rules = items(fields(object.spec).rules).map(fields);
  const backendRefs = rules.flatMap((rule) => items(rule.backendRefs)).map(fields);
  const filters = [...rules, ...backendRefs].flatMap((each) => items(each.filters)).map(fields);
  const filterRefs = filters.flatMap(
    (each) => each.extensionRef ?? fields(each.requestMirror).backendRef ?? [],
  );
  const references = [...backendRefs, ...filterRefs].map((reference) => readBackend(reference, namespace));
  const backends = Map.groupBy(references, (each) => `${each.kind} ${each.namespace}/${each.name}`)
    .values()
    .map((same) => ({ ...same[0]!, ports: same.flatMap(({ ports }) => ports) }));
  const failures = items(fields(object.status).parents)
    .flatMap((status) => readConditions({ status }))
    .filter(({ type, status }) => BACKEND_CONDITIONS.has(type) && status === "False")
    .filter(({ reason }) => !MISTAKES_IN_ROUTE.has(reason))
    .filter(({ observedGeneration }) => (observedGeneration ?? generation) === generation);
  return { kind: object.kind, namespace, name, backends: [...backends], failures };
}

function readBackend(reference: unknown, routeNamespace: string): Backend {
  const { group = "", kind = "Service", namespace, name, port } = fields(reference);
  const target = { namespace: text(namespace) || routeNamespace, name: text(name), ports: [port] };
  // Traefik also accepts `core` as the name of the core group.
  if ((group === "" || group === "core") && kind === "Service") return { kind, ...target };
  if (group === "multicluster.x-k8s.io" && kind === "ServiceImport") return { kind, ...target };
  return { kind: "other", ...target };
}

/**
 * Returns the route's condition that reports this ServiceImport as unusable. Conditions apply to the whole route, and each controller
 * has its own messages. So the message decides only if the route's references leave several causes.
 * @param importPorts the ports of the ServiceImport
 */
export function findFailure(
  { backends, failures }: Route,
  serviceImport: Backend,
  importPorts: readonly unknown[],
): Condition | undefined {
  const others = backends.filter((each) => each !== serviceImport);
  // Cilium reports a missing or wrong port with the reasons for an unusable object.
  const hasValidPorts = serviceImport.ports.every((port) => importPorts.includes(port));
  return failures.find(({ reason, message }) => {
    const suspects = reason === "InvalidKind" ? others.filter(({ kind }) => kind === "other") : others;
    if (UNUSABLE_OBJECT.has(reason) && hasValidPorts && suspects.length === 0) return true;
    const named = backends.filter((each) => isNamedIn(message, each));
    if (!/service ?import|\.clusterset\./i.test(message))
      return named.length === 1 && named[0] === serviceImport;
    return named.includes(serviceImport) || named.every(({ kind }) => kind !== "ServiceImport");
  });
}

/** Controllers write `NAMESPACE/NAME`, `GROUP/KIND/NAMESPACE/NAME`, a DNS name, or the name in quotes. */
function isNamedIn(message: string, { namespace, name }: Backend): boolean {
  const words = message.split(/[^\w./-]+/).map((word) => word.replace(/\.$/, ""));
  return (
    message.includes(`"${name}"`) ||
    words.some(
      (word) => `/${word}`.endsWith(`/${namespace}/${name}`) || word.startsWith(`${name}.${namespace}.svc.`),
    )
  );
}
