import { hasFamily, type ImportedService } from "../../../model/imported-service.ts";
import { isPublicAddress } from "../../../model/network/address.ts";
import { listText } from "../../../text/printable.ts";
import { addressesOf } from "../../table/compact-endpoints.ts";

/** Names the other clusters with a ready endpoint at a public address, also if they are only a reserve. */
export function publicAddressWarning(imported: ImportedService): string | undefined {
  const found = imported.clusters.flatMap((exporter) => {
    if (exporter.own) return [];
    const ready = addressesOf(exporter, ({ endpoint }) => endpoint.ready && hasFamily(imported, endpoint));
    const address = ready.find(isPublicAddress);
    return address === undefined ? [] : `${exporter.cluster} (${address})`;
  });
  if (found.length === 0) return undefined;
  return `Traffic to ${listText(found)} goes to a public address, and Causeway does not encrypt it: use TLS or a tunnel`;
}
