import { attachmentCells } from "../../resolve/report/attachment-report.ts";
import { table } from "../../text/safe-text.ts";
import type { buildStatus } from "./status.ts";

export type StatusDocument = ReturnType<typeof buildStatus>;
export type NeverConnected = NonNullable<StatusDocument["neverConnected"]>[number];

/** Summary with one line for each problem, peer, export and import. The JSON form has more fields. */
export function statusText(
  { self, problems, peers, neverConnected, exports, attached }: StatusDocument,
  importRows: readonly (readonly string[])[],
): string {
  const writer = self.sequencer ? "this replica writes" : `${self.replica.sequencer ?? "no replica"} writes`;
  return [
    `${self.cluster} in clusterset ${self.clusterset}, version ${self.version}, up ${self.uptimeSeconds} s, ${writer}`,
    ...section(
      "Problems",
      problems.map(({ severity, code, object, message }) => [severity, code, `${object}: ${message}`]),
    ),
    ...section(
      "Peers",
      peers.map(({ cluster, verdict, services, endpoints, pods = endpoints, rttMs, cause }) => [
        cluster,
        verdict,
        `${services} ${services === 1 ? "service" : "services"}`,
        `${pods} ${pods === 1 ? "pod" : "pods"}`,
        rttMs === undefined ? "-" : `${rttMs} ms`,
        cause,
      ]),
    ),
    ...(neverConnected ? section("Never connected", neverConnected.map(neverConnectedRow)) : []),
    ...section(
      "Exports",
      exports.map(({ service, valid, ackedBy, peers: count, message }) => [
        service,
        valid ? "exported" : "not exported",
        `${ackedBy} of ${count} peers have it`,
        message,
      ]),
    ),
    ...section("Imports", importRows),
    ...(attached.length === 0 ? [] : section("Attached Services", attached.map(attachmentCells))),
    "",
  ].join("\n");
}

/** Describes this daemon's attempts to reach a member that has never connected. */
export function attemptsText({ addresses, lastError }: NeverConnected): string {
  if (lastError !== undefined) return `Last attempt, at ${lastError.address}: ${lastError.message}`;
  return addresses.length > 0
    ? "The first attempt has no result yet"
    : "Its ClusterSetMember has no address, so it must open the connection";
}

function neverConnectedRow(member: NeverConnected): readonly string[] {
  return [member.cluster, attemptsText(member)];
}

export function importRow({
  service,
  type,
  ips,
  clusters,
}: StatusDocument["imports"][number]): readonly string[] {
  const counts = clusters.map(({ cluster, ready, endpoints }) => `${cluster} ${ready}/${endpoints} ready`);
  return [service, type, ips.join(",") || "-", counts.join(", ")];
}

/** Formats a title with the number of rows, and below it the rows in columns. */
function section(title: string, rows: readonly (readonly string[])[]): string[] {
  return ["", `${title}: ${rows.length}`, ...table(rows, "  ")];
}
