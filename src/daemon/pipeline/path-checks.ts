import { networkInterfaces } from "node:os";
import { PathCheck } from "../../checks/path-check.ts";
import { PathClient, PathServer } from "../../checks/path-protocol.ts";
import type { Config } from "../../config/config.ts";
import { readStoredPath } from "../../kubernetes/clusterset-member/path-condition.ts";
import type { Kubernetes } from "../../kubernetes/kubernetes.ts";
import { DaemonError } from "../../model/errors.ts";
import { MAX_CHECK_ADDRESSES } from "../../model/limits.ts";
import type { ClusterId } from "../../model/names.ts";
import { parseAddress } from "../../model/network/address.ts";
import { formatHostPort } from "../../model/network/host-port.ts";
import { notChecked, type PathView } from "../../model/path.ts";
import type { IpFamily } from "../../model/record.ts";
import { systemClock } from "../../runtime/clock.ts";
import type { ImportGrants } from "../../trust/import-grants.ts";
import { toBindAddress } from "../bind-address.ts";
import type { ClusterContext } from "../context.ts";
import { isInCluster } from "../in-cluster.ts";
import type { Resolver } from "../resolver.ts";

interface PathCheckSources extends ClusterContext {
  readonly grants: ImportGrants;
  readonly resolver: Resolver;
  readonly onChanged: () => void;
}

/** The path check of a daemon. It also answers for a check that is off. */
export interface PathChecks {
  /** Undefined if the check is off. */
  readonly check: PathCheck | undefined;
  /** The addresses at which the replicas of this daemon respond to path checks. */
  addresses(): readonly string[];
  pathTo(cluster: ClusterId): PathView;
}

/**
 * Returns why the check may not connect to an address. Outside a pod, only loopback addresses are allowed, whatever the settings
 * are: the endpoints of the demo and of the embedded API server are made up, and can be real hosts of the user's network.
 */
export function whyForbidden(
  { config, grants }: Pick<PathCheckSources, "config" | "grants">,
  cluster: ClusterId,
  host: string,
): string | undefined {
  const address = parseAddress(host);
  if (address === undefined) return "it is not an IP address";
  if (isInCluster(config)) return grants.whyRefused(cluster, address);
  const isLoopback = address.address.startsWith("127.") || address.address === "::1";
  return isLoopback
    ? undefined
    : "this daemon does not run in a pod, and connects only to loopback addresses";
}

/** Starts to respond to path checks, and to check the peers. */
export async function openPathChecks(
  sources: PathCheckSources,
  stack: AsyncDisposableStack,
): Promise<PathChecks> {
  const { config, log, credentials, kubernetes, resolver, onChanged } = sources;
  if (config.checks.path === "off") return withoutCheck("The check is off in this cluster (checks.path)");
  if (!isInCluster(config) && config.checks.advertise.length === 0)
    return withoutCheck("This daemon does not run in a pod");
  const clock = systemClock;
  const server = await startServer(sources);
  if (typeof server === "string") {
    log.warn({ problem: server }, "path check is off");
    return withoutCheck(server);
  }
  stack.use(server);
  const client = stack.use(
    new PathClient({
      clock,
      verifier: () => credentials.current.verifier,
      whyForbidden: (cluster, host) => whyForbidden(sources, cluster, host),
    }),
  );
  const check = stack.use(
    new PathCheck({
      client,
      clock,
      network: config.network,
      families: isInCluster(config) ? podFamilies() : ["IPv4", "IPv6"],
      table: () => resolver.table,
      movesTraffic: config.gossip.failureDetection === "fast",
      storedPathTo: (cluster) => readStoredPath(kubernetes.informers.members.get(cluster)),
      onChanged: (peer, { state, evidence, message }) => {
        const level = state === "broken" || state === "notVerified" ? "warn" : "info";
        log[level]({ peer, state, evidence, result: message }, "path to peer changed");
        onChanged();
      },
    }),
  );
  return {
    check,
    addresses: () => checkAddresses(config, kubernetes),
    pathTo: (cluster) => withAttachedServices(check.viewOf(cluster), cluster, kubernetes),
  };
}

function withoutCheck(reason: string): PathChecks {
  return { check: undefined, addresses: () => [], pathTo: () => notChecked(reason) };
}

/** @returns the server, or why it cannot listen. The daemon then runs without the check: an installation may use its port already */
async function startServer({ config, log, credentials }: ClusterContext): Promise<PathServer | string> {
  const listen = toBindAddress(config.checks.listen);
  if (listen.port === config.gossip.listen.port) return "checks.listen has the port of gossip.listen";
  try {
    return await PathServer.start({
      listen,
      identity: () => credentials.current.identity,
      clock: systemClock,
      log,
    });
  } catch (error) {
    if (!(error instanceof DaemonError)) throw error;
    return error.message;
  }
}

function checkAddresses(config: Config, kubernetes: Kubernetes): readonly string[] {
  const { advertise, listen } = config.checks;
  const pods = kubernetes.replicaPodAddresses().map((host) => formatHostPort({ host, port: listen.port }));
  return [...new Set(advertise.length > 0 ? advertise : pods)].slice(0, MAX_CHECK_ADDRESSES);
}

/** An attached Service can send traffic to a cluster that its import does not use. */
function withAttachedServices(path: PathView, cluster: ClusterId, kubernetes: Kubernetes): PathView {
  if (path.state !== "broken" || path.servicesInUse) return path;
  const attached = kubernetes.controllers?.attached.reports() ?? [];
  const using = attached.filter(({ shares }) => shares.some((share) => share.cluster === cluster));
  return { ...path, servicesInUse: using.length };
}

export function podFamilies(): readonly IpFamily[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  // Link-local IPv6 addresses, which every interface has, have a scope id.
  return all.filter(({ internal, scopeid }) => !internal && !scopeid).map(({ family }) => family);
}
