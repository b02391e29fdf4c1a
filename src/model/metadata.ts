import type { StringMap } from "../text/json.ts";
import { ISTIO_EXPORT_ANNOTATION } from "./well-known-labels.ts";

/** The labels and annotations of a Kubernetes object. */
export interface Metadata {
  readonly labels: StringMap;
  readonly annotations: StringMap;
}

const RESERVED_DOMAIN = /^(.+\.)?(kubernetes\.io|k8s\.io|x-k8s\.io|causeway\.dev)\//;
/** Kubernetes does not act on these keys (kubernetes.io, "Recommended Labels"). */
const RECOMMENDED_PREFIX = "app.kubernetes.io/";

/** Whether Causeway or Kubernetes can act on a label or annotation with this key. */
export function isReservedKey(key: string): boolean {
  return (
    key === ISTIO_EXPORT_ANNOTATION || (RESERVED_DOMAIN.test(key) && !key.startsWith(RECOMMENDED_PREFIX))
  );
}
