import { matchesSelector } from "../../model/selector.ts";
import type { Pod } from "../api/kinds/pod-types.ts";
import { NODES, PODS } from "../api/kinds/resources.ts";
import type { EndpointPort, IpFamilyName, Service, SliceEndpoint } from "../api/kinds/service-types.ts";
import { familyOf } from "../api/validation/addresses.ts";
import type { Context } from "./context.ts";
import { ZONE_LABEL } from "./nodes.ts";
import { isPodReady } from "./pods.ts";

/** Endpoints of one IP family with the same port numbers. */
export interface EndpointGroup {
  readonly addressType: IpFamilyName;
  readonly ports: readonly EndpointPort[];
  readonly endpoints: readonly SliceEndpoint[];
}

export function hasSelector({ spec }: Service): boolean {
  return spec.type !== "ExternalName" && Object.keys(spec.selector ?? {}).length > 0;
}

export function selects({ spec }: Service, { metadata }: Pod): boolean {
  return matchesSelector(metadata.labels, { matchLabels: spec.selector ?? {} });
}

/** Returns the endpoints of the pods that a Service selects. An IP family without pods gets one empty group. */
export function findEndpoints({ storage }: Context, service: Service): readonly EndpointGroup[] {
  const pods = storage
    .list(PODS, { namespace: service.metadata.namespace })
    .filter((pod) => selects(service, pod));
  return (service.spec.ipFamilies ?? []).flatMap((addressType) => {
    const groups = new Map<string, EndpointGroup & { readonly endpoints: SliceEndpoint[] }>();
    for (const pod of pods) {
      const ip = pod.status?.podIPs?.find((entry) => familyOf(entry.ip) === addressType)?.ip;
      if (ip === undefined) continue;
      const zone = storage.get(NODES, { name: pod.spec.nodeName ?? "" })?.metadata.labels?.[ZONE_LABEL];
      const ports = portsOf(service, pod);
      const id = JSON.stringify(ports);
      const group = groups.get(id) ?? { addressType, ports, endpoints: [] };
      group.endpoints.push(endpointOf(service, pod, ip, zone));
      groups.set(id, group);
    }
    return groups.size > 0 ? [...groups.values()] : [{ addressType, ports: [], endpoints: [] }];
  });
}

function endpointOf(
  { metadata, spec }: Service,
  pod: Pod,
  ip: string,
  zone: string | undefined,
): SliceEndpoint {
  const { name, namespace = "", uid, deletionTimestamp } = pod.metadata;
  const { nodeName, hostname, subdomain } = pod.spec;
  const serving = isPodReady(pod);
  const terminating = deletionTimestamp !== undefined;
  const ready = spec.publishNotReadyAddresses || (serving && !terminating);
  const hints = ready && zone && spec.trafficDistribution ? { hints: { forZones: [{ name: zone }] } } : {};
  return {
    addresses: [ip],
    conditions: { ready, serving, terminating },
    ...hints,
    // The endpoint has the hostname only if `spec.subdomain` of the pod is the name of this Service.
    ...(hostname && subdomain === metadata.name ? { hostname } : {}),
    ...(nodeName ? { nodeName } : {}),
    targetRef: { kind: "Pod", namespace, name, uid },
    ...(zone ? { zone } : {}),
  };
}

/** Returns the ports with the port numbers of the pod. Omits a named target port that the pod does not have. */
function portsOf({ spec }: Service, pod: Pod): readonly EndpointPort[] {
  const named = pod.spec.containers.flatMap(({ ports = [] }) => ports);
  return (spec.ports ?? []).flatMap(
    ({ name = "", port, targetPort = port, protocol = "TCP", appProtocol }) => {
      const number =
        typeof targetPort === "number"
          ? targetPort
          : named.find((other) => other.name === targetPort)?.containerPort;
      return number === undefined
        ? []
        : [{ name, protocol, port: number, ...(appProtocol ? { appProtocol } : {}) }];
    },
  );
}
