import { nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import { isInZone, isReverseZone } from "../../model/network/reverse-zones.ts";
import type { ZoneForwarding } from "../../model/network/zone-forwarding.ts";
import { isPattern, mayMatch } from "../../setup/cluster-dns/directive-names.ts";
import {
  type DnsPlan,
  isDiverted,
  isWholeZone,
  likelyCauses,
  OVERRIDE_STEP,
  type Override,
  outdatedText,
  overrideText,
  UPDATE_STEP,
} from "../../setup/cluster-dns/dns-plan.ts";
import { planClusterDns, readDaemonAddress, readDnsSettings } from "../../setup/cluster-dns/forwarding.ts";
import { listText } from "../../text/printable.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { oneLine } from "../common/session.ts";
import { forwardingOf, isVerified, readStatus, verifiedText, viewOf } from "../install/configure-dns.ts";
import {
  DNS_SUSPICION,
  mayPolicyBlockDns,
  type PolicyHint,
  readPolicyHint,
} from "../install/policy-hints.ts";
import { checkClassicKubeDns, DNSMASQ_FINDING } from "./classic-kube-dns.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import { type CheckFinding, notChecked, passed, type Remedy } from "./finding.ts";
import { checkReverseRanges } from "./reverse-ranges.ts";

const CHECK = { group: "dns", code: "ClusterDns" } as const;
const NEEDS_CORRECTION = "the settings of the cluster's DNS need a correction";

/** Checks the settings of the cluster's DNS, and whether the daemon's queries through it are answered. */
export async function checkClusterDns(
  daemon: DaemonClient,
  commands: CommandsToCopy,
): Promise<readonly CheckFinding[]> {
  const {
    kubectl: { api },
    namespace,
  } = daemon;
  const [address, status] = await Promise.all([readDaemonAddress(api, namespace), readStatus(daemon)]);
  if (address === undefined)
    return [
      { ...CHECK, result: "critical", message: "Service causeway-dns is missing", ...commands.reinstall },
    ];
  const plan = await planClusterDns(api, namespace, viewOf(status), commands.kubectl());
  const { reverseRanges } = await readDnsSettings(api, namespace);
  const forwarding = forwardingOf(status);
  const hint = mayPolicyBlockDns(forwarding) ? await readPolicyHint(daemon) : undefined;
  let failure: CheckFinding | undefined;
  const recordFailure = (error: unknown): undefined => {
    const message = `the DNS settings were not compared with the services: ${oneLine(error)}`;
    failure = notChecked("dns", message, commands.logs);
  };
  // Only unusual settings need the services that the short form leaves out. The other findings stay valid without them.
  const readWhole = async () => (status?.summary ? await daemon.status().catch(recordFailure) : status);
  const imported = plan.overrides.every(isWholeZone)
    ? []
    : (await readWhole())?.imports.map(({ service }) => service);
  const hasModes = status?.summary
    ? status.summary.counts.attachedWithMode > 0
    : status?.attached?.some(({ mode }) => mode !== undefined);
  const readAttached = async () => (await readWhole())?.attached ?? [];
  return [
    judgeClusterDns(plan, forwarding, address, commands, hint),
    ...plan.overrides.map((override) => judgeOverride(override, imported)),
    ...outdatedFindings(plan, commands),
    ...(plan.isDnsmasqUncached ? [DNSMASQ_FINDING] : []),
    ...(hasModes && reverseRanges.length > 0 ? checkReverseRanges(await readAttached()) : []),
    ...(hasModes ? await checkClassicKubeDns(api, viewOf(status).resolver, readAttached) : []),
    ...(failure ? [failure] : []),
  ];
}

/**
 * An override for a name that no imported service has is only information: no client loses a failover.
 * @param imported undefined if no daemon answers
 */
function judgeOverride(override: Override, imported: readonly ServiceName[] | undefined): CheckFinding {
  const isAffected = (service: ServiceName) => {
    const full = `${nameOf(service)}.${namespaceOf(service)}.svc.${override.zone}`;
    return override.names.some(
      (name) => isInZone(full, name) || isInZone(name, full) || (isPattern(name) && mayMatch(name, full)),
    );
  };
  return {
    ...CHECK,
    result: isWholeZone(override) || (imported?.some(isAffected) ?? true) ? "warning" : "info",
    message: overrideText(override),
    details: [OVERRIDE_STEP],
    next: "causeway docs dns",
  };
}

/** An outdated block still forwards, so these findings do not change the exit status. */
export function outdatedFindings(
  { outdatedBlocks }: DnsPlan,
  commands: Pick<CommandsToCopy, "operate">,
): readonly CheckFinding[] {
  return outdatedBlocks.map((block) => ({
    group: "dns",
    code: "ClusterDnsOutdated",
    result: "info",
    message: outdatedText(block),
    ...(block.isChanged
      ? { repair: commands.operate("check", "--fix", "dns") }
      : { details: [UPDATE_STEP], next: "causeway docs dns" }),
  }));
}

/** @param hint given if a NetworkPolicy can explain the failed queries */
export function judgeClusterDns(
  plan: DnsPlan,
  forwarding: readonly ZoneForwarding[],
  address: string,
  commands: Pick<CommandsToCopy, "operate" | "kubectl" | "inDaemonNamespace" | "policyRemedy">,
  hint?: PolicyHint,
): CheckFinding {
  const { missingZones, changes, instructions } = plan;
  const missing = listText(missingZones);
  const lacksNames = !missingZones.every(isReverseZone);
  // Only a missing zone fails the check. Other differences in the Corefile, such as an edited cache time, are accepted.
  if (missingZones.length > 0 && changes.length > 0)
    return {
      ...CHECK,
      result: lacksNames ? "critical" : "warning",
      message: `CoreDNS does not forward ${missing} to ${address}`,
      repair: commands.operate("check", "--fix", "dns"),
    };
  const warn = (
    message: string,
    steps: readonly string[],
    remedy: Remedy = { next: commands.kubectl("-n", "kube-system", "get", "configmaps") },
  ): CheckFinding => ({
    ...CHECK,
    result: "warning",
    message,
    details: steps.flatMap((step) => step.trimEnd().split("\n")),
    ...remedy,
  });
  if (plan.hasInvalidSetting) return warn(NEEDS_CORRECTION, instructions);
  if (forwarding.some(({ zone, reason }) => reason !== "" && plan.partlyServedZones.includes(zone)))
    return {
      ...CHECK,
      result: "critical",
      message: `CoreDNS does not forward ${missing} to ${address}`,
      details: instructions.flatMap((step) => step.trimEnd().split("\n")),
      next: commands.operate("check", "--fix", "dns"),
    };
  // An answered query outweighs settings that this command does not understand, but none that sends the query elsewhere.
  const isProven = isVerified(forwarding) && !isDiverted(plan);
  const isExplained = isProven && lacksNames && !missingZones.some(isReverseZone);
  if (instructions.length > 0 && !isExplained)
    return warn(
      missing === ""
        ? NEEDS_CORRECTION
        : `found no setting that makes all DNS servers of the cluster forward ${missing} to ${address}`,
      instructions,
    );
  if (isProven) return passed(CHECK.group, CHECK.code, verifiedText(forwarding));
  const isSet = `the cluster's DNS server is set to forward to ${address}`;
  const failure = `${isSet}, but queries do not reach the daemon`;
  if (hint !== undefined)
    return {
      ...warn(failure, likelyCauses(plan), commands.policyRemedy(hint)),
      advice: [`${DNS_SUSPICION}. ${hint.advice}.`],
    };
  if (forwarding.some(({ reason }) => reason !== ""))
    return warn(failure, likelyCauses(plan), {
      next: commands.inDaemonNamespace("describe", "service", "causeway-dns"),
    });
  return {
    ...CHECK,
    result: "info",
    message: `${isSet}, but no query has tested this`,
    next: commands.operate("verify", "-n", "NAMESPACE_WITH_IMPORTS"),
  };
}
