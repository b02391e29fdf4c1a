import { validateAddress } from "../validation/addresses.ts";
import type { FieldErrors } from "../validation/field-errors.ts";
import { isDns1123Label } from "../validation/names.ts";
import type { KindRules } from "./definition.ts";
import type { Service, ServiceSpec } from "./service-types.ts";

const TYPES = ["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"];
const PROTOCOLS = ["SCTP", "TCP", "UDP"];
const FAMILIES = ["IPv4", "IPv6"];
const FAMILY_POLICIES = ["PreferDualStack", "RequireDualStack", "SingleStack"];
const TRAFFIC_DISTRIBUTIONS = ["PreferClose", "PreferSameZone", "PreferSameNode"];
const AFFINITY_SECONDS = 10_800;

/** Defaults and validation as in kubernetes/kubernetes, pkg/apis/core/v1/defaults.go and pkg/apis/core/validation. */
export const serviceRules: KindRules = {
  nameRule: isDns1123Label,
  prepare: (service: Service) => ({
    ...service,
    spec: withDefaults(service.spec ?? {}),
    status: { ...service.status, loadBalancer: loadBalancerOf(service) },
  }),
  validate: ({ spec }: Service, errors) => {
    if (!spec.ports?.length && !isHeadless(spec) && spec.type !== "ExternalName")
      errors.required("spec.ports");
    if (spec.type === "ExternalName" && !spec.externalName) errors.required("spec.externalName");
    validateChoices(spec, errors);
    validatePorts(spec.ports ?? [], errors);
    for (const [index, ip] of (spec.clusterIPs ?? [spec.clusterIP || "None"]).entries()) {
      const messages = ip === "None" ? [] : validateAddress(ip);
      for (const error of messages) errors.invalid(`spec.clusterIPs[${index}]`, ip, error);
    }
  },
};

export function isHeadless({ clusterIP, clusterIPs }: ServiceSpec): boolean {
  return clusterIP === "None" || clusterIPs?.[0] === "None";
}

export function hasNodePorts({ type, allocateLoadBalancerNodePorts }: ServiceSpec): boolean {
  return type === "NodePort" || (type === "LoadBalancer" && allocateLoadBalancerNodePorts !== false);
}

function withDefaults(spec: ServiceSpec): ServiceSpec {
  const { type, sessionAffinity, sessionAffinityConfig, externalTrafficPolicy, ...rest } = spec;
  const { allocateLoadBalancerNodePorts = true, ...common } = rest;
  const timeoutSeconds = sessionAffinityConfig?.clientIP?.timeoutSeconds ?? AFFINITY_SECONDS;
  const isExternal = type === "NodePort" || type === "LoadBalancer";
  return {
    ...(type === "ExternalName" ? {} : { internalTrafficPolicy: "Cluster" }),
    ...common,
    ...(type === undefined ? {} : { type }),
    ...(sessionAffinity === undefined ? {} : { sessionAffinity }),
    ...(sessionAffinity === "ClientIP" ? { sessionAffinityConfig: { clientIP: { timeoutSeconds } } } : {}),
    ...(isExternal ? { externalTrafficPolicy: externalTrafficPolicy ?? "Cluster" } : {}),
    ...(type === "LoadBalancer" ? { allocateLoadBalancerNodePorts } : {}),
    ...(spec.ports
      ? { ports: spec.ports.map((port) => ({ ...port, targetPort: port.targetPort ?? port.port })) }
      : {}),
  };
}

/** Returns `status.loadBalancer`, with the default `ipMode: VIP` in each ingress that has an IP. */
function loadBalancerOf({ status }: Service): NonNullable<Service["status"]>["loadBalancer"] {
  const { ingress, ...rest } = status?.loadBalancer ?? {};
  if (!ingress) return rest;
  return { ...rest, ingress: ingress.map((entry) => (entry.ip ? { ipMode: "VIP", ...entry } : entry)) };
}

function validateChoices(spec: ServiceSpec, errors: FieldErrors): void {
  const check = (field: string, value: string | undefined, choices: readonly string[]) => {
    if (value !== undefined && !choices.includes(value)) errors.notSupported(`spec.${field}`, value, choices);
  };
  check("type", spec.type, TYPES);
  check("ipFamilyPolicy", spec.ipFamilyPolicy, FAMILY_POLICIES);
  check("trafficDistribution", spec.trafficDistribution, TRAFFIC_DISTRIBUTIONS);
  for (const [index, family] of (spec.ipFamilies ?? []).entries())
    check(`ipFamilies[${index}]`, family, FAMILIES);
}

function validatePorts(ports: NonNullable<ServiceSpec["ports"]>, errors: FieldErrors): void {
  ports.forEach(({ name, port, protocol = "TCP" }, index) => {
    const field = `spec.ports[${index}]`;
    if (!name && ports.length > 1) errors.required(`${field}.name`);
    for (const error of name ? isDns1123Label(name) : []) errors.invalid(`${field}.name`, name, error);
    if (!(port >= 1 && port <= 65_535))
      errors.invalid(`${field}.port`, port ?? 0, "must be between 1 and 65535, inclusive");
    if (!PROTOCOLS.includes(protocol)) errors.notSupported(`${field}.protocol`, protocol, PROTOCOLS);
    const before = ports.slice(0, index);
    if (name && before.some((other) => other.name === name)) errors.duplicate(`${field}.name`, name);
    if (before.some((other) => other.port === port && (other.protocol ?? "TCP") === protocol))
      errors.duplicate(field, { port, protocol });
  });
}
