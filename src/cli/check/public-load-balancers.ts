import { CLI_COMMAND } from "../../config/command-names.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { describePublicAddress } from "../common/load-balancers.ts";
import type { CheckFinding } from "./finding.ts";

export async function checkLoadBalancers({
  kubectl: { api },
  namespace,
}: DaemonClient): Promise<readonly CheckFinding[]> {
  const reading = api.getAll("Service", ["causeway-gossip", "causeway-outside"], namespace);
  const services = (await api.unlessForbidden(reading, "a public load balancer is not reported")) ?? [];
  const notes = await Promise.all(services.map(describePublicAddress));
  return notes
    .filter((note) => note !== undefined)
    .map(({ isWarning, message }) => ({
      group: "daemon",
      code: "PublicLoadBalancer",
      result: isWarning ? "warning" : "info",
      message,
      ...(isWarning && {
        advice: ['Make it internal, or accept the address: see "Internal or public" in the manual'],
      }),
      next: `${CLI_COMMAND} docs install-options`,
    }));
}
