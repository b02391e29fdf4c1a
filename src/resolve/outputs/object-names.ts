import { hash } from "node:crypto";
import { type ClusterId, nameOf, type ServiceName } from "../../model/names.ts";
import type { IpFamily } from "../../model/record.ts";

/** One reconcile needs the name of the derived Service many times. */
let last: { readonly service: ServiceName; readonly name: string } | undefined;

/**
 * Name of the Service whose ClusterIPs are the ClusterSet IPs of an import. The reference controller gives it the same name
 * (kubernetes-sigs/mcs-api controllers/common.go).
 */
export function derivedServiceName(service: ServiceName): string {
  if (last?.service !== service) last = { service, name: `derived-${digest(service)}` };
  return last.name;
}

/**
 * Value of `kubernetes.io/service-name` on a slice that data planes must ignore. No Service can have this name.
 *
 * CoreDNS builds a reverse name from the label of every slice that has the address (plugin/kubernetes/reverse.go). Without the
 * label that name is malformed, and the lookup gets no reply. An own pod gets the name of the exported Service in capitals: DNS
 * ignores case, so a client that takes the first record always gets the pod's name.
 */
export function nameOfNoService(service: ServiceName, isOwn: boolean): string {
  const name = nameOf(service);
  return isOwn && /[a-z]/.test(name) ? name.toUpperCase() : "imported.causeway";
}

/** Returns the name prefix of the EndpointSlices for one service, cluster and IP family. A full name adds a number. */
export function sliceNamePrefix(service: ServiceName, cluster: ClusterId, family: IpFamily): string {
  return `causeway-${digest(`${service}/${cluster}/${family}`)}-`;
}

/** Returns the number in the name of a slice; undefined if the name is not `prefix` and a number. */
export function sliceNumber(name: string, prefix: string): number | undefined {
  const digits = name.startsWith(prefix) ? name.slice(prefix.length) : "";
  return /^\d{1,9}$/.test(digits) ? Number(digits) : undefined;
}

/** The first 50 bits of the SHA-256 hash, as 10 characters of base32hex (RFC 4648, section 7). */
function digest(text: string): string {
  const first52Bits = Number.parseInt(hash("sha256", text).slice(0, 13), 16);
  return Math.floor(first52Bits / 4)
    .toString(32)
    .padStart(10, "0");
}
