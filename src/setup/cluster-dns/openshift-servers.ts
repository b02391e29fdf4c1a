/** Reads `spec.servers` of OpenShift's DNS operator and plans changes to it. The API server has already validated that field. */
import { fields, items, type JsonObject, text } from "../../text/json.ts";
import type { KubeObject } from "../object-types.ts";
import { type Forwarded, hostOfUpstream, zonesOf } from "./server-blocks.ts";

export const OPENSHIFT_SERVERS = "spec.servers of dns.operator/default";
const OWN_NAME = "causeway";

export function readOpenShiftServers(operator: KubeObject): Forwarded {
  return new Map(
    serversOf(operator).flatMap(({ zones, forwardPlugin }) => {
      const upstreams = items(fields(forwardPlugin).upstreams).map((each) => hostOfUpstream(text(each)));
      return items(zones)
        .flatMap((zone) => zonesOf(text(zone)))
        .map((zone) => [zone, upstreams] as const);
    }),
  );
}

/**
 * Returns `spec.servers` with an entry that forwards the zones to the daemon. The zones are removed from all other entries, because
 * CoreDNS does not start if two blocks have the same zone.
 */
export function planOpenShiftServers(
  operator: KubeObject,
  zones: readonly string[],
  address: string,
): readonly JsonObject[] {
  const own = serversOf(operator).find(({ name }) => name === OWN_NAME);
  const forwardPlugin = { ...fields(own?.forwardPlugin), upstreams: [address] };
  const others = serversWithout(operator, zones).filter(({ name }) => name !== OWN_NAME);
  return [...others, { name: OWN_NAME, zones, forwardPlugin }];
}

/** Removes the zones from each entry, and drops the entries that have no zone left. */
export function serversWithout(operator: KubeObject, zones: readonly string[]): readonly JsonObject[] {
  const isKept = (written: string) => zonesOf(written).some((zone) => !zones.includes(zone));
  return serversOf(operator)
    .map((server) => ({ ...server, zones: items(server.zones).map(text).filter(isKept) }))
    .filter((server) => server.zones.length > 0);
}

function serversOf({ spec }: KubeObject): readonly JsonObject[] {
  return items(fields(spec).servers).map(fields);
}
