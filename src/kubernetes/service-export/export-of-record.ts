import { nameOf, namespaceOf } from "../../model/names.ts";
import { parseAddress } from "../../model/network/address.ts";
import type { ServiceRecord } from "../../model/record.ts";
import type { Condition, DeclaredAddresses, ServiceExportObject, ServiceObject } from "../objects/types.ts";
import { PRIMARY } from "./primary-condition.ts";

/** With this condition, the export is published with `hasForgottenTerms` until its cluster follows a promotion. */
const STANDBY: Condition = {
  type: PRIMARY,
  status: "False",
  reason: "Standby",
  message: "",
  lastTransitionTime: "",
};

/**
 * Rebuilds a ServiceExport that was deleted with its CRD before a restart. Tenants can edit the stored record, so the result must
 * pass `decideExport` like any other ServiceExport, and has no term but the consent.
 */
export function exportOfRecord(
  record: ServiceRecord,
  service: ServiceObject | undefined,
): ServiceExportObject {
  const { exportedAtMs, labels, annotations, drain, forbidsHandshakes, claim, hasForgottenTerms } = record;
  const declared = findDeclared(record, service?.exposure?.loadBalancer ?? []);
  return {
    meta: {
      uid: "",
      resourceVersion: "",
      generation: 0,
      deleting: false,
      owners: [],
      namespace: namespaceOf(record.service),
      name: nameOf(record.service),
      createdAtMs: exportedAtMs,
      labels: {},
      annotations: {},
    },
    exportedLabels: Object.fromEntries(labels),
    exportedAnnotations: Object.fromEntries(annotations),
    ...(declared && { declared }),
    ...(drain && { drain }),
    ...(forbidsHandshakes && { forbidsHandshakes }),
    ...(claim?.term === 0 && { claim }),
    malformed: [],
    conditions: hasForgottenTerms ? [STANDBY] : [],
  };
}

/**
 * A record has declared addresses as those of a load balancer. Addresses that can be those of the Service's own load balancer do
 * not count as declared, because the export must follow their changes.
 * @param loadBalancer the addresses and host names in the Service's status
 */
function findDeclared(
  { externalAddresses: external, ports }: ServiceRecord,
  loadBalancer: readonly string[],
): DeclaredAddresses | undefined {
  if (external?.kind !== "LoadBalancer") return undefined;
  const addresses = external.addresses.map(({ address }) => address);
  const hasSamePorts = ports.every(({ name, port }) =>
    external.ports.some((each) => each.name === name && each.port === port),
  );
  if (!hasSamePorts) {
    const entries = external.ports.map(({ name, port }) => `${name || ports[0]!.port}=${port}`);
    return { addresses: addresses.join(), ports: entries.join() };
  }
  const canBeOwn = loadBalancer
    .map(parseAddress)
    .some((parsed) => parsed === undefined || addresses.includes(parsed.address));
  return canBeOwn ? undefined : { addresses: addresses.join() };
}
