import { nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import type { AttachmentReport } from "../../resolve/report/attachment-report.ts";
import { DNSMASQ_NOTICE } from "../../setup/cluster-dns/dns-plan.ts";
import { findClusterDns } from "../../setup/cluster-dns/find-servers.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import { listText } from "../../text/printable.ts";
import type { CheckFinding } from "./finding.ts";

export const DNSMASQ_FINDING: CheckFinding = {
  group: "dns",
  code: "ClassicKubeDns",
  result: "info",
  message: DNSMASQ_NOTICE,
  next: "causeway docs dns",
};

/**
 * Classic kube-dns watches only Endpoints (kubernetes/dns, pkg/dns/dns.go), so it misses the slices that Causeway adds.
 * @param resolver the first name server of a pod
 */
export async function checkClassicKubeDns(
  api: ObjectApi,
  resolver: string | undefined,
  readAttached: () => Promise<readonly AttachmentReport[]>,
): Promise<readonly CheckFinding[]> {
  const { server, unknownResolver } = await findClusterDns(api, resolver);
  // With Cloud DNS, GKE still runs kube-dns, but pods query another server.
  if (server.kind !== "kube-dns" || !server.hasDnsmasq || unknownResolver !== undefined) return [];
  // A headless Service is attached only with a mode.
  const candidates = (await readAttached()).filter(({ mode }) => mode !== undefined);
  const headless: ServiceName[] = [];
  for (const { service, mode } of candidates)
    if (mode === "all-pods" || (await isHeadless(api, service))) headless.push(service);
  if (headless.length === 0) return [];
  return [
    {
      group: "dns",
      code: "ClassicKubeDns",
      result: "warning",
      message: `kube-dns ignores EndpointSlices, so its answers lack the remote pods of ${listText(headless)}`,
      details: [
        "Use a DNS server that reads them, such as CoreDNS, or let the clients use the names in clusterset.local.",
      ],
      next: "causeway docs move",
    },
  ];
}

async function isHeadless(api: ObjectApi, service: ServiceName): Promise<boolean> {
  const found = await api.unlessForbidden(
    api.get("Service", nameOf(service), namespaceOf(service)),
    "it is unknown whether kube-dns lacks its remote pods",
  );
  return found?.spec.clusterIP === "None";
}
