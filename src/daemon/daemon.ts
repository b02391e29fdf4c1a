import type { Logger } from "pino";
import { type Config, configuredClusterId } from "../config/config.ts";
import type { DnsServer } from "../dns/server.ts";
import { logPlatformVersions } from "../kubernetes/client/platform-versions.ts";
import {
  CLUSTER_ID_PROPERTY,
  CLUSTERSET_PROPERTY,
} from "../kubernetes/clusterset-member/cluster-property-controller.ts";
import { readClusterId } from "../kubernetes/clusterset-member/read-cluster-id.ts";
import { Kubernetes } from "../kubernetes/kubernetes.ts";
import { systemClock } from "../runtime/clock.ts";
import { systemRandom } from "../runtime/random.ts";
import { untilAborted } from "../runtime/until-aborted.ts";
import { openSpanSender } from "../tracing/open-span-sender.ts";
import { findConfigWarnings } from "./check-config.ts";
import type { Components } from "./components.ts";
import { startIdleGc } from "./idle-gc.ts";
import { connect, openCredentials, openDns, openHttp } from "./open-components.ts";
import { Pipeline } from "./pipeline/pipeline.ts";
import { Replica } from "./replica.ts";
import { VERSION } from "./version.ts";

/**
 * Runs the daemon of one cluster until the signal fires. Then the daemon announces a restart to its peers, answers DNS for
 * another `lameduckSeconds`, and closes everything in the reverse order of opening.
 * @throws DaemonError if a component cannot be opened
 */
export async function runDaemon(
  config: Config,
  configFile: string,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const cluster = configuredClusterId(config);
  if (cluster !== undefined) log.setBindings({ cluster });
  const { region, clusterset, lameduckSeconds } = config;
  log.info(
    { version: VERSION, region, clusterset, configFile, pid: process.pid, node: process.version },
    "daemon starting",
  );
  for (const warning of findConfigWarnings(config)) log.warn({ warning }, "a setting has no effect");
  void untilAborted(signal).then(() => log.info({ lameduckSeconds }, "daemon stopping"));
  await openAll({ config, log, signal, startedAtMs: systemClock.wall(), shifts: new Map() });
  log.info("daemon stopped");
}

async function openAll(components: Components): Promise<void> {
  await using servers = new AsyncDisposableStack();
  await using stack = new AsyncDisposableStack(); // Closes before the servers: DNS answers for as long as possible.
  const { config, log, signal } = components;
  stack.use(startIdleGc());
  const cluster = configuredClusterId(config);
  if (cluster !== undefined) {
    components.cluster = cluster;
    components.credentials = servers.use(await openCredentials(config, cluster, log));
  }
  const dns = openDns(components, servers);
  const running = joinClusterset(components, stack, dns).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  await Promise.all([dns, openHttp(components, servers), running]);
}

/** Waits for the Kubernetes API without a time limit, joins the clusterset, and runs until the daemon stops. */
async function joinClusterset(
  components: Components,
  stack: AsyncDisposableStack,
  dns: Promise<DnsServer>,
): Promise<void> {
  const { config, log, signal } = components;
  const client = stack.use(await connect(config, log));
  components.client = client;
  const cluster = components.cluster ?? (await readClusterId({ client, clock: systemClock, log, signal }));
  if (cluster === undefined) return;
  if (components.cluster === undefined) log.setBindings({ cluster });
  components.cluster = cluster;
  components.credentials ??= stack.use(await openCredentials(config, cluster, log));
  const replica = new Replica(config);
  components.replica = replica;
  const kubernetes = stack.use(
    new Kubernetes({
      cluster,
      region: config.region,
      client,
      clock: systemClock,
      random: systemRandom,
      log,
      isLeader: () => replica.isLeader,
      replicaService: replica.serviceKey,
      namespace: replica.namespace,
      podRanges: config.podRanges,
      ...(config.istio.serviceEntries === "write" && { serviceEntryZone: config.dns.zones[0] }),
      ...(config.clusterProperties === "keep" && {
        keptProperties: new Map([
          [CLUSTER_ID_PROPERTY, cluster],
          [CLUSTERSET_PROPERTY, config.clusterset],
        ]),
      }),
    }),
  );
  components.kubernetes = kubernetes;
  const spans = stack.use(
    await openSpanSender(config.tracing, process.env, {
      cluster,
      replica: replica.name,
      version: VERSION,
      log,
    }),
  );
  await kubernetes.synced(signal);
  void logPlatformVersions(client, log, signal);
  const pipeline = new Pipeline({
    components,
    self: cluster,
    client,
    credentials: components.credentials,
    kubernetes,
    dns: await dns,
    replica,
    spans,
  });
  await pipeline.start(stack);
  await untilAborted(signal);
  await pipeline.stop();
}
