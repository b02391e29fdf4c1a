/** What `explain` says about the name of a pod below a Service with the mode `all-pods`. */

import { byText, nameOf, namespaceOf } from "../../model/names.ts";
import { addressLabel } from "../../model/network/address.ts";
import { ATTACHED_CLUSTER_LABEL, SERVICE_NAME_LABEL } from "../../model/well-known-labels.ts";
import { isForbidden } from "../../setup/api-error.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items, text } from "../../text/json.ts";
import { listText } from "../../text/printable.ts";
import { CLUSTER_ZONE, type ClientName, formatName } from "../common/client-name.ts";
import type { Kubectl } from "../kubectl.ts";
import type { NameProblem } from "./explained-name.ts";

const MAX_LISTED_NAMES = 10;

interface PodRecord {
  readonly label: string;
  readonly address: string;
  readonly cluster: string;
}

/** Reads the EndpointSlices from which the cluster's DNS answers, so it needs no access to the daemon. */
export async function checkPodName(kubectl: Kubectl, { service, prefix }: ClientName): Promise<NameProblem> {
  const host = formatName(service, CLUSTER_ZONE, prefix);
  let slices: readonly KubeObject[];
  try {
    slices = await kubectl.api.list("EndpointSlice", {
      namespace: namespaceOf(service),
      labelSelector: `${SERVICE_NAME_LABEL}=${nameOf(service)}`,
    });
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return {
      severity: "info",
      message: `Whether ${host} resolves is unknown: you may not list EndpointSlices`,
    };
  }
  const records = slices.flatMap(recordsIn);
  const found = records.filter(({ label }) => label === prefix);
  if (found.length > 0) {
    const targets = new Set(found.map(({ address, cluster }) => `${address} in ${cluster}`));
    return { severity: "info", message: `${host} resolves to ${listText([...targets])}` };
  }
  const labels = [...new Set(records.map(({ label }) => label))].sort(byText);
  const others = labels.length === 0 ? "" : `, only ${listText(labels, MAX_LISTED_NAMES)}`;
  return {
    severity: "critical",
    message: `${host} does not resolve: the Service lists no ready pod ${prefix}${others}`,
  };
}

/** The cluster's DNS names an endpoint without a host name after its address. */
function recordsIn(slice: KubeObject): readonly PodRecord[] {
  const cluster = slice.metadata.labels?.[ATTACHED_CLUSTER_LABEL] ?? "this cluster";
  return items(fields(slice).endpoints)
    .map(fields)
    .filter(({ conditions }) => fields(conditions).ready !== false)
    .map(({ addresses, hostname }) => {
      const address = text(items(addresses)[0]);
      return { label: text(hostname) || addressLabel(address), address, cluster };
    });
}
