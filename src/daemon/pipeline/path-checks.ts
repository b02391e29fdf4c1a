import { networkInterfaces } from "node:os";
import { PathCheck } from "../../checks/path-check.ts";
import { PathClient, PathServer } from "../../checks/path-protocol.ts";
import type { TlsCredentials } from "../../grpc/tls-credentials.ts";
import { readStoredPath } from "../../kubernetes/clusterset-member/path-condition.ts";
import { DaemonError } from "../../model/errors.ts";
import { MAX_CHECK_ADDRESSES } from "../../model/limits.ts";
import type { ClusterId } from "../../model/names.ts";
import { parseAddress } from "../../model/network/address.ts";
import { formatHostPort } from "../../model/network/host-port.ts";
import { notChecked, type PathView } from "../../model/path.ts";
import type { IpFamily } from "../../model/record.ts";
import { Table } from "../../resolve/table/table.ts";
import { systemClock } from "../../runtime/clock.ts";
import { toBindAddress } from "../bind-address.ts";
import type { Components } from "../components.ts";
import { isInCluster } from "../in-cluster.ts";
import type { GossipSources } from "./open-gossip.ts";

/** @returns why this daemon neither checks paths nor responds to checks; undefined if it does both */
function whyOff({ config, pathCheckProblem }: Components): string | undefined {
  if (config.checks.path === "off") return "The check is off in this cluster (checks.path)";
  const isPossible = isInCluster(config) || config.checks.advertise.length > 0;
  return isPossible ? pathCheckProblem : "This daemon does not run in a pod";
}

/**
 * Returns why the check may not connect to an address. Outside a pod, only loopback addresses are allowed, whatever the settings
 * are: the endpoints of the demo and of the embedded API server are made up, and can be real hosts of the user's network.
 */
export function whyForbidden(
  { config, grants }: Pick<Components, "config" | "grants">,
  cluster: ClusterId,
  host: string,
): string | undefined {
  const address = parseAddress(host);
  if (address === undefined) return "it is not an IP address";
  if (isInCluster(config)) return grants!.whyRefused(cluster, address);
  const isLoopback = address.address.startsWith("127.") || address.address === "::1";
  return isLoopback
    ? undefined
    : "this daemon does not run in a pod, and connects only to loopback addresses";
}

/** Starts to respond to path checks, and to check the peers. Sets `components.pathCheck`, unless the check is off. */
export async function openPathCheck(
  { components, credentials, kubernetes }: GossipSources,
  stack: AsyncDisposableStack,
  onChanged: () => void,
): Promise<void> {
  if (whyOff(components) !== undefined) return;
  const { config, log } = components;
  const clock = systemClock;
  const server = await startServer(components, credentials);
  if (typeof server === "string") {
    log.warn({ problem: server }, "path check is off");
    components.pathCheckProblem = server;
    return;
  }
  stack.use(server);
  const client = stack.use(
    new PathClient({
      clock,
      verifier: () => credentials.current.verifier,
      whyForbidden: (cluster, host) => whyForbidden(components, cluster, host),
    }),
  );
  components.pathCheck = stack.use(
    new PathCheck({
      client,
      clock,
      network: config.network,
      families: isInCluster(config) ? podFamilies() : ["IPv4", "IPv6"],
      table: () => components.resolver?.table ?? Table.empty,
      movesTraffic: config.gossip.failureDetection === "fast",
      storedPathTo: (cluster) => readStoredPath(kubernetes.informers.members.get(cluster)),
      onChanged: (peer, { state, evidence, message }) => {
        const level = state === "broken" || state === "notVerified" ? "warn" : "info";
        log[level]({ peer, state, evidence, result: message }, "path to peer changed");
        onChanged();
      },
    }),
  );
}

/** @returns the server, or why it cannot listen. The daemon then runs without the check: an installation may use its port already */
async function startServer(
  { config, log }: Components,
  credentials: TlsCredentials,
): Promise<PathServer | string> {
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

/** The addresses at which the replicas of this daemon respond to path checks. */
export function checkAddresses({ components, kubernetes }: GossipSources): readonly string[] {
  if (whyOff(components) !== undefined) return [];
  const { advertise, listen } = components.config.checks;
  const pods = kubernetes.replicaPodAddresses().map((host) => formatHostPort({ host, port: listen.port }));
  return [...new Set(advertise.length > 0 ? advertise : pods)].slice(0, MAX_CHECK_ADDRESSES);
}

export function pathTo(components: Components, cluster: ClusterId): PathView {
  const path =
    components.pathCheck?.viewOf(cluster) ?? notChecked(whyOff(components) ?? "The daemon is starting");
  if (path.state !== "broken" || path.servicesInUse) return path;
  // An attached Service can send traffic to a cluster that its import does not use.
  const attached = components.kubernetes?.controllers?.attached.reports() ?? [];
  const using = attached.filter(({ shares }) => shares.some((share) => share.cluster === cluster));
  return { ...path, servicesInUse: using.length };
}

export function podFamilies(): readonly IpFamily[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  // Link-local IPv6 addresses, which every interface has, have a scope id.
  return all.filter(({ internal, scopeid }) => !internal && !scopeid).map(({ family }) => family);
}
