import type { Document } from "yaml";
import type { Service } from "../../../setup/object-types.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { fields, omit, parseJson } from "../../../text/json.ts";
import {
  type Annotations,
  declinesInternal,
  INTERNAL_AT_CREATION,
  INTERNAL_ON_HETZNER,
  internalAnnotations,
  internalAnnotationsOfAllProviders,
} from "../../common/load-balancers.ts";
import { findObject, type Installation, SAVED_SERVICE_ANNOTATION } from "../installation.ts";
import { DEFAULTS_ANNOTATION } from "../user-changes.ts";

export interface GossipServiceOptions {
  readonly advertise?: readonly string[] | undefined;
  readonly serviceType?: string | undefined;
  readonly serviceAnnotations?: Annotations;
  /** The choice of `--internal` or `--public`. */
  readonly access?: "internal" | "public" | undefined;
}

/** Other providers make a load balancer public unless an annotation says otherwise. */
const PUBLIC_ON_AWS: Annotations = {
  "service.beta.kubernetes.io/aws-load-balancer-scheme": "internet-facing",
};
/** Without it, OpenStack also sends connections to nodes that drop them because of `externalTrafficPolicy: Local`. */
const HEALTH_MONITOR: Annotations = { "loadbalancer.openstack.org/enable-health-monitor": "true" };
/** Without its public interface, Hetzner's load balancer can have only private targets. Public ones may have them too. */
const PRIVATE_TARGETS: Annotations = { "load-balancer.hetzner.cloud/use-private-ip": "true" };
const NODE_PORTS = { min: 30_000, max: 32_767 };
/** The API server allocates these fields for a new Service. */
const ALLOCATED_FIELDS = ["clusterIP", "clusterIPs", "healthCheckNodePort"];
const LOAD_BALANCER_FIELDS = [
  "loadBalancerClass",
  "loadBalancerSourceRanges",
  "loadBalancerIP",
  "allocateLoadBalancerNodePorts",
];

/** Returns Service causeway-gossip as it is, or as it was when `uninstall` deleted it. */
export function findGossipService(found: Installation): Service | undefined {
  const live = findObject(found, "Service", "causeway-gossip");
  const saved = findObject(found, "ConfigMap", "causeway")?.metadata.annotations?.[SAVED_SERVICE_ANNOTATION];
  if (live !== undefined || saved === undefined) return live;
  const service = parseJson(saved);
  const { metadata, spec } = fields(service);
  if (metadata && Array.isArray(fields(spec).ports)) return service as Service;
  throw usageError(
    `Annotation ${SAVED_SERVICE_ANNOTATION} of ConfigMap causeway is not a Service: remove it`,
  );
}

/**
 * Returns what `uninstall` saves of the Service. It leaves out the annotations of the load balancer's controller: with the id of a
 * deleted load balancer, OpenStack would create no new one.
 */
export function toSavedService({ metadata, spec }: Service): string {
  const owners = (metadata.managedFields ?? []).map(({ manager, fieldsV1 }) => ({
    manager,
    owned: fields(fieldsV1),
  }));
  const controllers = owners.filter(({ owned }) => "f:loadBalancer" in fields(owned["f:status"]));
  const keys = owners
    .filter(({ manager }) => controllers.some((each) => each.manager === manager))
    .flatMap(({ owned }) => Object.keys(fields(fields(owned["f:metadata"])["f:annotations"])))
    .map((key) => key.slice("f:".length));
  return JSON.stringify({ metadata: { annotations: omit(metadata.annotations ?? {}, keys) }, spec });
}

/** Sets the defaults that depend on the type. The type itself is an option, and is set by {@link applyServiceOptions}. */
export function setServiceDefaults(
  service: Document,
  options: GossipServiceOptions,
  found: Installation,
): void {
  const before = findGossipService(found);
  // With the policy Local, a node port would work only on the nodes that run the daemon.
  if (typeOf(options, before) !== "LoadBalancer") service.deleteIn(["spec", "externalTrafficPolicy"]);
  service.deleteIn(["spec", "type"]);
}

export function applyServiceOptions(
  service: Document,
  options: GossipServiceOptions,
  found: Installation,
): void {
  const before = findGossipService(found);
  const type = typeOf(options, before);
  const isRestored = before !== undefined && !found.objects.has("Service/causeway-gossip");
  if (isRestored) restoreSpec(service, before, type);
  service.setIn(["spec", "type"], type);
  if (type === "LoadBalancer" && before !== undefined && before.spec.type !== type)
    service.setIn(["spec", "externalTrafficPolicy"], "Local");
  for (const [key, value] of Object.entries(chooseAnnotations(options, found)))
    if (!key.startsWith("kubectl.kubernetes.io/") && key !== DEFAULTS_ANNOTATION)
      service.setIn(["metadata", "annotations", key], value);
  for (const [field, value] of Object.entries(before?.spec ?? {}))
    if (type === "LoadBalancer" && LOAD_BALANCER_FIELDS.includes(field))
      service.setIn(["spec", field], value);
  // The API server derives a missing target port from the port, which the user may have changed.
  const [first] = before?.spec.ports ?? [];
  if (first?.targetPort !== undefined) service.setIn(["spec", "ports", 0, "targetPort"], first.targetPort);
  const port = Number(options.advertise?.[0]?.split(":").at(-1));
  const nodePort = port >= NODE_PORTS.min && port <= NODE_PORTS.max ? port : first?.nodePort;
  if (type === "NodePort" && nodePort !== undefined)
    service.setIn(["spec", "ports", 0, "nodePort"], nodePort);
}

function chooseAnnotations(options: GossipServiceOptions, found: Installation): Annotations {
  const before = findGossipService(found);
  const isCreated =
    typeOf(options, before) === "LoadBalancer" &&
    findObject(found, "Service", "causeway-gossip")?.spec.type !== "LoadBalancer";
  const chosen = chooseAccess(options, before, isCreated);
  if (!isCreated) return chosen;
  return { ...HEALTH_MONITOR, ...(chosen[INTERNAL_ON_HETZNER] === "true" && PRIVATE_TARGETS), ...chosen };
}

/** A new load balancer is internal, unless the user has chosen. An existing one changes only on request, because its address would. */
function chooseAccess(
  { access, serviceAnnotations: given }: GossipServiceOptions,
  before: Service | undefined,
  isCreated: boolean,
): Annotations {
  // Without the existing annotations, server-side apply would remove them, and make an internal load balancer public.
  const kept = before?.metadata.annotations ?? {};
  const ofAllProviders = internalAnnotationsOfAllProviders();
  if (access === "public") return { ...omit(kept, Object.keys(ofAllProviders)), ...PUBLIC_ON_AWS, ...given };
  if (access === "internal")
    return { ...kept, ...(isCreated ? ofAllProviders : internalAnnotations()), ...given };
  const chosen = { ...kept, ...given };
  // A load balancer that `uninstall` has saved comes back as it was.
  const isUndecided = isCreated && before?.spec.type !== "LoadBalancer" && !declinesInternal(chosen);
  return isUndecided ? { ...internalAnnotations(), ...INTERNAL_AT_CREATION, ...chosen } : chosen;
}

function typeOf({ serviceType }: GossipServiceOptions, before: Service | undefined): string {
  return serviceType ?? before?.spec.type ?? "LoadBalancer";
}

/** Copies the fields that the user had added. Server-side apply keeps them only as long as the Service exists. */
function restoreSpec(service: Document, saved: Service, type: string): void {
  const dependOnType = [
    ...LOAD_BALANCER_FIELDS,
    ...(type === saved.spec.type ? [] : ["externalTrafficPolicy"]),
  ];
  for (const [field, value] of Object.entries(
    omit(fields(saved.spec), [...ALLOCATED_FIELDS, ...dependOnType]),
  ))
    if (!service.hasIn(["spec", field])) service.setIn(["spec", field], value);
}
