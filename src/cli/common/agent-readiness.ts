import type { DaemonSet } from "../../setup/object-types.ts";
import { countText } from "./text.ts";

interface Readiness {
  /** Whether the agent is ready on all of its nodes, and has at least one. */
  readonly isReady: boolean;
  readonly message: string;
}

/** Counts available pods and not ready ones: without a probe, an agent that exits at its start is ready for a moment. */
export function agentReadiness({ status = {} }: DaemonSet): Readiness {
  const { numberAvailable = 0, desiredNumberScheduled = 0 } = status;
  return {
    isReady: numberAvailable > 0 && numberAvailable >= desiredNumberScheduled,
    message: `the node agent is ready on ${numberAvailable} of ${countText(desiredNumberScheduled, "node")}`,
  };
}
