import type { DaemonSet } from "../../setup/object-types.ts";
import { countText } from "./text.ts";

interface Readiness {
  /** Whether a pod is ready on each node of the DaemonSet, which has at least one. */
  readonly isReady: boolean;
  readonly message: string;
}

/** Counts available pods and not ready ones: without a probe, a pod that exits at its start is ready for a moment. */
export function daemonSetReadiness({ status = {} }: DaemonSet, subject: string): Readiness {
  const { numberAvailable = 0, desiredNumberScheduled = 0 } = status;
  return {
    isReady: numberAvailable > 0 && numberAvailable >= desiredNumberScheduled,
    message: `${subject} is ready on ${numberAvailable} of ${countText(desiredNumberScheduled, "node")}`,
  };
}
