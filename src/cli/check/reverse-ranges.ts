import type { AttachmentReport } from "../../resolve/report/attachment-report.ts";
import { listText } from "../../text/printable.ts";
import type { CheckFinding } from "./finding.ts";

/** In a forwarded range, a remote pod has only its reverse name in `clusterset.local`, which its peers do not expect. */
export function checkReverseRanges(attached: readonly AttachmentReport[]): readonly CheckFinding[] {
  const services = attached.flatMap(({ service, mode }) => (mode === "all-pods" ? service : []));
  if (services.length === 0) return [];
  return [
    {
      group: "dns",
      code: "ReverseRanges",
      result: "warning",
      message: `dns.reverseRanges hides the reverse names in cluster.local of the remote pods of ${listText(services)}`,
      details: [
        "A program that checks a wildcard certificate by a reverse lookup, such as etcd, then rejects these pods.",
        "Use certificates with exact names, or remove the ranges: with install --reverse-ranges none, or in your Helm values.",
      ],
      next: "causeway docs move",
    },
  ];
}
