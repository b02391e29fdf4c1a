import { parseClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { Packer } from "../../../src/resolve/table/compact-endpoints.ts";
import { makeEndpoint, makeState, resolve, silentFor } from "../../resolve/builders.ts";
import { facts, member } from "../facts.ts";

const PEERS = Array.from({ length: 49 }, (_, at) =>
  parseClusterId(`site-${String(at + 1).padStart(2, "0")}`),
);
const UNREACHABLE = PEERS[6]!;

/** The state of east among 50 clusters, of which site-07 is unreachable. Each service has 15 endpoints in one or three clusters. */
export function largeClusterset(serviceCount: number): StatusFacts {
  const packer = new Packer();
  const templates = PEERS.map((_, first) => {
    const exporters = first % 2 === 0 ? PEERS.slice(first, first + 1) : PEERS.slice(first - 1, first + 2);
    const states = exporters.map((cluster, at) =>
      makeState(
        cluster,
        {},
        Array.from({ length: 15 / exporters.length }, (_, host) =>
          makeEndpoint(`10.${first}.${at}.${host + 1}`),
        ),
      ),
    );
    return packer.pack(resolve(states, { facts: [silentFor(UNREACHABLE, 60_000)] }));
  });
  return facts({
    members: [
      member("east", { self: true }),
      ...PEERS.map((cluster) =>
        member(cluster, cluster === UNREACHABLE ? { verdict: "unreachable", cause: "no heartbeat" } : {}),
      ),
    ],
    imports: Array.from({ length: serviceCount }, (_, at) => ({
      imported: {
        ...templates[at % templates.length]!,
        service: parseServiceName(`team-${at % 100}/service-${at}`),
        ips: [`10.96.${at >> 8}.${at & 255}`],
      },
    })),
  });
}
