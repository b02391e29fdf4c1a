import { quoteValue } from "../text/printable.ts";
import { DaemonError } from "./errors.ts";

declare const clusterIdBrand: unique symbol;
declare const serviceNameBrand: unique symbol;

/**
 * Id of a cluster in the clusterset: one or two DNS labels, joined by a dot, with at most 63 characters, so that it can be used
 * as a label value and in `status.clusters` (KEP-1645, KEP-2149).
 */
export type ClusterId = string & { readonly [clusterIdBrand]: true };

export type ServiceName = string & { readonly [serviceNameBrand]: true };

const LABEL = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const CLUSTER_ID = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?(\.[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$/;
const CLUSTER_ID_MAX_LENGTH = 63;

/** Checks a DNS label (RFC 1123). */
export function isDnsLabel(text: string): boolean {
  return LABEL.test(text);
}

export function isClusterId(text: string): text is ClusterId {
  return text.length <= CLUSTER_ID_MAX_LENGTH && CLUSTER_ID.test(text);
}

export function parseClusterId(text: string): ClusterId {
  if (isClusterId(text)) return text;
  throw new DaemonError(
    "NAME_INVALID",
    `Cluster id must be one or two DNS labels (a-z, 0-9, "-") joined by ".", 63 characters at most: got ${quoteValue(text, 100)}`,
  );
}

export function serviceName(namespace: string, name: string): ServiceName {
  if (isDnsLabel(namespace) && isDnsLabel(name)) return `${namespace}/${name}` as ServiceName;
  throw new DaemonError(
    "NAME_INVALID",
    `Service name must be <namespace>/<name>, each a DNS label: got ${quoteValue(`${namespace}/${name}`, 100)}`,
  );
}

export function isServiceName(text: string): text is ServiceName {
  const slash = text.indexOf("/");
  return slash > 0 && isDnsLabel(text.slice(0, slash)) && isDnsLabel(text.slice(slash + 1));
}

export function parseServiceName(text: string): ServiceName {
  const slash = text.indexOf("/");
  return serviceName(text.slice(0, Math.max(slash, 0)), text.slice(slash + 1));
}

export function namespaceOf(service: ServiceName): string {
  return service.slice(0, service.indexOf("/"));
}

export function nameOf(service: ServiceName): string {
  return service.slice(service.indexOf("/") + 1);
}

/**
 * Whether a namespace belongs to Kubernetes or OpenShift. Services in such a namespace are imported only if `spec.grants` of the
 * ClusterSetMember has its full name. Submariner Lighthouse fixed CVE-2026-66788 in the same way.
 */
export function isPlatformNamespace(namespace: string): boolean {
  return namespace.startsWith("kube-") || namespace.startsWith("openshift");
}

/** The names of the objects that `verify` creates begin with this text. */
export const VERIFY_PREFIX = "causeway-verify-";

/** Whether a service is one that `verify` exports, and lets fail on purpose. */
export function isTestService(service: ServiceName): boolean {
  return nameOf(service).startsWith(VERIFY_PREFIX);
}

/** Compares texts by code units, independently of the locale. */
export function byText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** The end of `gitVersion` in `/version` of the embedded API server. */
export const EMBEDDED_VERSION_SUFFIX = "+causeway";
