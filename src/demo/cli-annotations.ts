/**
 * Annotation of the daemon's namespace with the status URLs of the replicas, such as
 * `east-0=http://127.0.0.1:8301,east-1=http://127.0.0.1:8311`. Commands use it in the demo, which has no pod to forward a port
 * to.
 */
export const STATUS_URLS_ANNOTATION = "causeway.dev/status-urls";

/** Annotation of the daemon's namespace that requests the demo to simulate a {@link Fault} (as text), or {@link NO_FAULT}. */
export const FAULT_ANNOTATION = "causeway.dev/fault";
/** Annotation with the demo's response: the requested value once the fault is applied, or an error message. */
export const FAULT_STATE_ANNOTATION = "causeway.dev/fault-state";
export const NO_FAULT = "none";

export type Fault =
  | readonly ["zone", zone: string]
  | readonly ["cluster" | "certificate", cluster: string]
  | readonly ["link", cluster: string, peer: string];
