import type { Conditions, Endpoint } from "./record.ts";

/** Whether a pod exists and is not being deleted. A terminating pod is still `ready` with `publishNotReadyAddresses`. */
export function isPresent({ ready, terminating }: Conditions): boolean {
  return ready || !terminating;
}

/** Whether a pod works as far as its own cluster knows. */
export function isWorking({ ready, isNodeDown }: Endpoint): boolean {
  return ready && !isNodeDown;
}

/** Counts in the IP family with the most endpoints, so that a pod with two addresses counts once. */
export function countPods(endpoints: readonly Pick<Endpoint, "family">[]): number {
  const ipv4 = endpoints.reduce((count, { family }) => count + Number(family === "IPv4"), 0);
  return Math.max(ipv4, endpoints.length - ipv4);
}
