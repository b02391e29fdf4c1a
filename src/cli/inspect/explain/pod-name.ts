/** What `explain` says about the name of a pod below a Service with the mode `all-pods`. */
import { byText, namespaceOf } from "../../../model/names.ts";
import { addressLabel } from "../../../model/network/address.ts";
import { findNamedPod } from "../../../resolve/report/explain/named-pods.ts";
import { isForbidden } from "../../../setup/api-error.ts";
import { listText } from "../../../text/printable.ts";
import { type ClientName, formatName } from "../../common/client-name.ts";
import type { Kubectl } from "../../kubectl.ts";
import { type ListedPod, readPodSet } from "../pod-sets.ts";
import { describeNamedPod, type KnownFacts, type NameProblem } from "./explained-name.ts";

const MAX_LISTED_NAMES = 10;

/** Reads the EndpointSlices from which the cluster's DNS answers, so it needs no access to the daemon. */
export async function checkPodName(
  kubectl: Kubectl,
  { service, prefix }: ClientName,
  domain: string,
  { explanation }: KnownFacts,
): Promise<NameProblem> {
  const host = formatName(service, domain, prefix);
  let pods: readonly ListedPod[];
  try {
    ({ pods } = await readPodSet(kubectl, service));
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return {
      severity: "info",
      message: `Whether ${host} resolves is unknown: you may not list EndpointSlices`,
    };
  }
  const found = pods.filter((pod) => labelOf(pod) === prefix);
  if (found.length > 0) {
    const targets = new Set(found.map(({ address, cluster = "this cluster" }) => `${address} in ${cluster}`));
    const listed = `The EndpointSlices list ${host} at ${listText([...targets])}`;
    const pod = findNamedPod(explanation, found[0]!.cluster, (each) =>
      found.some(({ address }) => address === each.address),
    );
    const problem: NameProblem = pod ? describeNamedPod(listed, pod) : { severity: "info", message: listed };
    const note = `DNS was not queried: verify -n ${namespaceOf(service)} tests the names of remote pods`;
    return { ...problem, message: `${problem.message}. ${note}` };
  }
  const labels = [...new Set(pods.map(labelOf))].sort(byText);
  const others = labels.length === 0 ? "" : `, only ${listText(labels, MAX_LISTED_NAMES)}`;
  return {
    severity: "critical",
    message: `${host} does not resolve: the Service lists no ready pod ${prefix}${others}`,
  };
}

/** The cluster's DNS names an endpoint without a host name after its address. */
function labelOf({ hostname, address }: ListedPod): string {
  return hostname || addressLabel(address);
}
