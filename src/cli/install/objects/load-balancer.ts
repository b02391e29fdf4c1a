import { CLI_COMMAND } from "../../../config/command-names.ts";
import type { Service } from "../../../setup/object-types.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import {
  describePublicAddress,
  hostsOf,
  internalAnnotationsOfAllProviders,
  requestsInternal,
} from "../../common/load-balancers.ts";
import type { Session } from "../../common/session.ts";

const GOSSIP_SERVICE = "causeway-gossip";
const SEE_MANUAL = `see "Internal or public" in ${CLI_COMMAND} docs install-options`;

/** Server-side apply keeps the annotations that another tool has set too, such as `kubectl annotate`. */
export async function removeInternalAnnotations(
  { kubectl, namespace }: DaemonClient,
  applied: Service,
): Promise<void> {
  const removed = Object.keys(internalAnnotationsOfAllProviders()).filter(
    (key) => applied.metadata.annotations?.[key] === undefined,
  );
  const annotations = Object.fromEntries(removed.map((key) => [key, null]));
  await kubectl.api.patch("Service", { name: GOSSIP_SERVICE, namespace }, { metadata: { annotations } });
}

/** Reports what the user must do after a change of an existing load balancer. */
export function loadBalancerLines(
  session: Session,
  { context, namespace }: DaemonClient,
  before: Service | undefined,
  applied: Service,
): readonly string[] {
  if (before?.spec.type !== "LoadBalancer" || applied.spec.type !== "LoadBalancer") return [];
  const kubectl = (...words: readonly string[]) => session.suggestKubectl(context, "-n", namespace, ...words);
  if (needsReplacement(before, applied))
    return [
      "! AWS cannot change the type of a load balancer, or whether it is public. Replace the Service, and then repeat install and join:",
      `    ${kubectl("get", "service", GOSSIP_SERVICE, "-o", "yaml")} | ${kubectl("replace", "--force", "-f", "-")}`,
    ];
  if (requestsInternal(before) === requestsInternal(applied)) return [];
  return [
    `- repeat join when the load balancer has its new address. Some providers need a new Service for that: ${SEE_MANUAL}`,
  ];
}

export async function publicAddressLines({
  kubectl: { api },
  namespace,
}: DaemonClient): Promise<readonly string[]> {
  const service = await api.get("Service", GOSSIP_SERVICE, namespace);
  const note = service && (await describePublicAddress(service));
  if (note === undefined) return [];
  return [note.isWarning ? `! ${note.message}: ${SEE_MANUAL}` : `- ${note.message}`];
}

function awsSetting({ metadata }: Service, name: string): string {
  return metadata.annotations?.[`service.beta.kubernetes.io/aws-load-balancer-${name}`] ?? "";
}

function isInternal(service: Service): boolean {
  return !["", "false"].includes(awsSetting(service, "internal"));
}

/** cloud-provider-aws reads these annotations only at creation. The AWS Load Balancer Controller replaces its load balancers itself. */
function needsReplacement(before: Service, applied: Service): boolean {
  const [host = ""] = hostsOf(before);
  if (!host.includes(".amazonaws.com") || before.spec.loadBalancerClass !== undefined) return false;
  if (awsSetting(before, "type") !== awsSetting(applied, "type")) return true;
  if (["external", "nlb-ip"].includes(awsSetting(before, "type"))) return false;
  // The name of a Classic Load Balancer shows its scheme, also if an earlier command has changed the annotation.
  const wasInternal = host.includes(".elb.amazonaws.com") ? host.startsWith("internal-") : isInternal(before);
  return wasInternal !== isInternal(applied);
}
