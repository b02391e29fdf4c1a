import { applyClusterDns, type DnsChange, planClusterDns } from "../install/cluster-dns.ts";
import type { Service } from "../install/object-types.ts";
import type { DaemonClient } from "../operate/daemon-client.ts";
import type { Session } from "../operate/session.ts";
import { usageError } from "../options.ts";
import { hasTerminal } from "../output.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import { type Finding, passed } from "./finding.ts";

/** Checks the settings of the cluster's DNS server. `causeway verify` tests their effect. */
export async function checkClusterDns(
  { kubectl: { api }, namespace }: DaemonClient,
  commands: CommandsToCopy,
): Promise<Finding> {
  const failure = { group: "dns", code: "ClusterDns", result: "critical" } as const;
  const address = (await api.get<Service>(`/api/v1/namespaces/${namespace}/services/causeway-dns`))?.spec
    .clusterIP;
  if (!address)
    return { ...failure, message: "Service causeway-dns is missing", repair: commands.administer("install") };
  const { changes, instructions } = await planClusterDns(api, namespace);
  const forward = `forward clusterset.local to ${address}`;
  // Only a missing address fails the check. Other differences in the Corefile, such as an edited cache time, are accepted.
  if (changes.some(({ before }) => !before.split(/\s+/).includes(address)))
    return {
      ...failure,
      message: `CoreDNS does not ${forward}`,
      repair: commands.operate("check", "--fix", "dns"),
    };
  if (instructions.length === 0)
    return passed("dns", failure.code, `the cluster's DNS server is set to ${forward}`);
  return {
    ...failure,
    result: "warning",
    message: `found no setting that makes all DNS servers of the cluster ${forward}`,
    details: instructions.flatMap((text) => text.trimEnd().split("\n")),
    next: commands.kubectl("-n", "kube-system", "get", "configmaps"),
  };
}

/** Shows the change that makes CoreDNS forward the zone, and makes it after a confirmation. */
export async function fixClusterDns(
  session: Session,
  { context, kubectl: { api }, namespace }: DaemonClient,
  isConfirmed: boolean,
): Promise<void> {
  const { output } = session;
  const plan = await planClusterDns(api, namespace);
  if (plan.changes.length === 0)
    return output.progress(`${context}: no change that this command can make`, "");
  for (const change of plan.changes)
    output.progress(
      `${context}: ConfigMap kube-system/${change.name}, key ${change.key}`,
      ...diffLines(change),
    );
  if (!isConfirmed && !(await confirm(session))) return output.progress("Not changed.", "");
  await applyClusterDns(api, plan);
  output.progress(
    "Changed. CoreDNS can take two minutes to load it.",
    ...plan.instructions.flatMap((text) => text.split("\n")),
    "",
  );
}

/** Returns everything from the first to the last different line. A change replaces one block, so no real diff is needed. */
function diffLines({ before, after }: DnsChange): readonly string[] {
  const removed = before.trimEnd().split("\n");
  const added = after.trimEnd().split("\n");
  for (const end of [0, -1])
    while (removed.length > 0 && removed.at(end) === added.at(end))
      for (const lines of [removed, added]) lines.splice(end, 1);
  return [...removed.map((line) => `- ${line}`), ...added.map((line) => `+ ${line}`)];
}

function confirm(session: Session): Promise<boolean> {
  if (!hasTerminal()) throw usageError("Nothing was changed: without a terminal, --fix needs --yes");
  return session.confirm("Make this change?");
}
