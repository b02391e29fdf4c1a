/** Finds out whether a name's zone is the domain of the cluster. That is `cluster.local`, unless an administrator has changed it. */
import { argumentsOf, CorefileError, named } from "../../../setup/cluster-dns/corefile.ts";
import { findClusterDns } from "../../../setup/cluster-dns/find-servers.ts";
import { readConfiguration, type ServerBlock, zonesOf } from "../../../setup/cluster-dns/server-blocks.ts";
import type { Kubectl } from "../../kubectl.ts";
import type { KnownFacts } from "./explained-name.ts";

/**
 * - `own`: the cluster's DNS has the names of Services in that zone.
 * - `other`: it has them in `domain`. `isCertain` is false if it may also serve the zone.
 */
export type DomainMatch =
  | { readonly kind: "own" | "unknown" }
  | { readonly kind: "other"; readonly domain: string; readonly isCertain: boolean };

/** The daemon knows the domain from its search list. Only the Corefile shows whether CoreDNS serves a second one. */
export async function matchDomain(kubectl: Kubectl, zone: string, known: KnownFacts): Promise<DomainMatch> {
  const { clusterDomain, zones } = known;
  if (zone === clusterDomain) return { kind: "own" };
  // A user without access to the daemon may not read kube-system either.
  const blocks = zones === undefined ? [] : await readServerBlocks(kubectl);
  const served = blocks.flatMap(listKubernetesZones);
  if (served.includes(zone)) return { kind: "own" };
  const domain = clusterDomain ?? served[0];
  if (domain === undefined) return { kind: "unknown" };
  return {
    kind: "other",
    domain,
    isCertain: served.length > 0 && !blocks.some((block) => mayServe(block, zone)),
  };
}

async function readServerBlocks({ api }: Kubectl): Promise<readonly ServerBlock[]> {
  const found = await api.unlessFailed(
    findClusterDns(api, undefined),
    "the Corefile is not searched for the cluster's domain",
  );
  try {
    return found?.server.kind === "CoreDNS" ? readConfiguration(found.server).blocks : [];
  } catch (error) {
    if (error instanceof CorefileError) return [];
    throw error;
  }
}

/** Without arguments, the plugin `kubernetes` takes the zones of its block. A variable has no known value. */
function listKubernetesZones({ addresses, directives }: ServerBlock): readonly string[] {
  return named(directives, "kubernetes")
    .flatMap((each) => {
      const given = argumentsOf(each);
      return given.length > 0 ? given.flatMap(zonesOf) : addresses.map(({ zone }) => zone);
    })
    .filter((zone) => /^[a-z\d.-]+$/.test(zone) && !zone.endsWith(".arpa"));
}

/** Whether a block names the zone in another way, such as a rule of `rewrite`, which may escape its dots. */
function mayServe({ addresses, directives }: ServerBlock, zone: string): boolean {
  const texts = [...addresses.map((each) => each.zone), ...directives.map(({ source }) => source)];
  return texts.some((text) => text.replaceAll("\\", "").toLowerCase().includes(zone));
}
