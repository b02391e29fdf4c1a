import { type Address, parseAddress } from "../../model/network/address.ts";
import type { JsonObject, JsonValue } from "../../text/json.ts";
import { fields, integer, items, text, textOrNone } from "../../text/json.ts";
import type { ServiceExposure } from "./types.ts";

/** @returns undefined for a Service that is neither of type NodePort nor LoadBalancer */
export function readServiceExposure(
  spec: JsonObject,
  status: JsonValue | undefined,
): ServiceExposure | undefined {
  if (spec.type !== "NodePort" && spec.type !== "LoadBalancer") return undefined;
  const nodePorts = items(spec.ports).flatMap((item) => {
    const port = fields(item);
    const number = integer(port.nodePort, 1, 65_535);
    return number === undefined ? [] : [[portKeyOf(port), number] as const];
  });
  return {
    loadBalancer: items(fields(fields(status).loadBalancer).ingress).flatMap((item) => {
      const { ip, hostname } = fields(item);
      return textOrNone(ip) ?? textOrNone(hostname) ?? [];
    }),
    nodePorts: Object.fromEntries(nodePorts),
    localOnly: spec.externalTrafficPolicy === "Local",
  };
}

/** Load balancers send no traffic to a node with this label (KEP-1143). */
export const EXCLUDE_NODE_LABEL = "node.kubernetes.io/exclude-from-external-load-balancers";

/** Load balancers send no traffic to a node with this taint (cloud-provider, `nodeUnTaintedPredicate`). */
const TO_BE_DELETED_TAINT = "ToBeDeletedByClusterAutoscaler";

export function isToBeDeleted(nodeSpec: JsonValue | undefined): boolean {
  return items(fields(nodeSpec).taints).some((taint) => fields(taint).key === TO_BE_DELETED_TAINT);
}

/**
 * Returns the addresses at which a node accepts connections to node ports, at most one for each IP family. An InternalIP is
 * used only if the node has no ExternalIP of that family. Empty for a node that is not ready.
 */
export function readNodePortAddresses(status: JsonValue | undefined): readonly string[] {
  if (!isNodeReady(status)) return [];
  const preferred = [...readNodeAddresses(status, "ExternalIP"), ...readNodeAddresses(status, "InternalIP")];
  return (["IPv4", "IPv6"] as const).flatMap(
    (family) => preferred.find((address) => address.family === family)?.address ?? [],
  );
}

export function isNodeReady(status: JsonValue | undefined): boolean {
  const conditions = items(fields(status).conditions).map(fields);
  return !conditions.some((condition) => condition.type === "Ready" && condition.status !== "True");
}

export function readNodeAddresses(
  status: JsonValue | undefined,
  type: "InternalIP" | "ExternalIP",
): readonly Address[] {
  const addresses = items(fields(status).addresses).map(fields);
  return addresses.flatMap((item) => (item.type === type ? (parseAddress(text(item.address)) ?? []) : []));
}

/** Returns a key such as `TCP/80`, which is unique among the ports of a Service. */
export function portKeyOf({ protocol, port }: JsonObject): string {
  return `${textOrNone(protocol) ?? "TCP"}/${String(integer(port, 1, 65_535))}`;
}
