import { type Logger, pino } from "pino";
import { connectKubernetes, type KubeClient } from "../kubernetes/client/client.ts";
import { systemClock } from "../runtime/clock.ts";

/**
 * Connects with the daemon's client. Only commands that run in pods may use it: all others use the user's kubectl. Without
 * arguments, it uses the pod's service account.
 */
export function connectInPod(
  context = "",
  kubeconfig = "",
  log: Logger = pino({ enabled: false }),
): Promise<KubeClient> {
  const account = { ...(context !== "" && { context }), ...(kubeconfig !== "" && { kubeconfig }) };
  return connectKubernetes({ ...account, clock: systemClock, log });
}
