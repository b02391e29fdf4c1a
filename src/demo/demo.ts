import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { stringify } from "yaml";
import { type ApiServer, startApiServer } from "../embedded-kubernetes/api/server.ts";
import type { StoredState } from "../embedded-kubernetes/api/stored-state.ts";
import { startControllers } from "../embedded-kubernetes/controllers/controllers.ts";
import { STATUS_URLS_ANNOTATION } from "./cli-annotations.ts";
import { type DemoCluster, type DemoPlace, demoClusters, portBehind, replicaPorts } from "./clusters.ts";
import {
  type Credentials,
  createCredentials,
  credentialFiles,
  readCredentials,
  writeCredentials,
} from "./credentials.ts";
import { daemonConfig, type ExtraSettings, type ReplicaOf } from "./daemon-config.ts";
import { type DaemonExit, DaemonProcess, THIS_PROGRAM } from "./daemon-process.ts";
import { Faults } from "./faults.ts";
import { claimFolder } from "./folder-lock.ts";
import { inFile, readState, writeState } from "./kept-state.ts";
import { Links } from "./links.ts";
import { DEMO_HOST, requireFreePorts } from "./ports.ts";
import { Power } from "./power.ts";
import { Client } from "./requests/client.ts";
import { CART_NAME, serveClient } from "./requests/client-server.ts";
import { annotateNamespace, seedCrds, seedExample, seedRbac } from "./seed.ts";
import { shownPath } from "./walkthrough.ts";

export interface DemoOptions {
  readonly portBase: number;
  /** Folder for kubeconfig, certificates, configuration files and logs. Existing files are replaced. */
  readonly folder: string;
  /** Replaces the three clusters of the demo, for tests. */
  readonly places?: readonly DemoPlace[];
  /** Restores the objects of the clusters from the last demo in this folder, and saves them at the end. */
  readonly keepState?: boolean;
  /** Whether the clusters start without knowing each other, each with its own CA. */
  readonly isSeparate?: boolean;
  /** Replicas of each cluster's daemon. Default: 1. */
  readonly replicas?: number;
  /** Ids of the clusters to which `replicas` applies. Other clusters have one replica. Default: all clusters. */
  readonly replicated?: readonly string[];
  /** Whether a user can cut links between clusters by deleting files in `links/`. */
  readonly hasLinks?: boolean;
  readonly settings?: ExtraSettings;
  /** Returns the path of the `main.ts` for the next start of a cluster's daemon. Default: this version. */
  readonly programOf?: (cluster: string) => string | undefined;
  /** The daemons start after this promise has resolved. */
  readonly daemonCompiled?: Promise<void>;
  readonly onDaemonExit: (
    daemon: { readonly id: string; readonly configFile: string },
    exit: DaemonExit,
  ) => void;
}

/** A running cluster, and one replica of its daemon. */
export interface RunningCluster extends DemoCluster {
  readonly api: ApiServer;
  readonly daemon: DaemonProcess;
  readonly configFile: string;
  readonly logFile: string;
  /** One entry for each other replica of the cluster's daemon. */
  readonly others: readonly RunningCluster[];
}

export interface Demo extends AsyncDisposable {
  readonly clusters: readonly RunningCluster[];
  readonly kubeconfig: string;
}

/**
 * Starts three clusters, each with an embedded API server, controllers, sample workloads and a daemon process.
 * @throws DaemonError PORT_TAKEN, or CONFIG_INVALID if another demo uses the folder or the saved state is invalid
 */
export async function startDemo(options: DemoOptions): Promise<Demo> {
  const { portBase, folder, keepState = false, isSeparate = false, replicas = 1 } = options;
  const clusters = demoClusters(portBase, options.places);
  await using claims = new AsyncDisposableStack();
  claims.use(await claimFolder(folder));
  const countOf = (id: string) => (options.replicated?.includes(id) === false ? 1 : replicas);
  await requireFreePorts(clusters, countOf, options.hasLinks ?? false);
  const places = clusters.map((cluster) => ({ cluster, home: `${folder}/${cluster.id}` }));
  const states = places.map(({ cluster, home }) =>
    keepState ? readState(stateFile(home), cluster.id) : undefined,
  );
  const credentials = await prepareFolder(places, keepState, isSeparate);
  await using parts = new AsyncDisposableStack();
  const apis = await settleAll(
    places.map((place, at) => openCluster(place, required(credentials[at]), states[at], parts)),
  );
  const kubeconfig = `${folder}/kubeconfig`;
  writeFileSync(kubeconfig, mergeKubeconfigs(clusters, apis), { mode: 0o600 });
  await options.daemonCompiled;
  const daemons: DaemonProcess[] = [];
  parts.defer(async () => {
    await Promise.all(daemons.map((daemon) => daemon[Symbol.asyncDispose]()));
  });
  const running = places.map(({ cluster, home }, at) => {
    const all = Array.from({ length: countOf(cluster.id) }, (_, replica) => {
      const started = startDaemon(cluster, home, clusters, kubeconfig, { replica, countOf }, options);
      daemons.push(started.daemon);
      const ports = replicaPorts(cluster.ports, replica);
      return { ...cluster, ...started, ports, api: required(apis[at]), others: [] };
    });
    return { ...required(all[0]), others: all.slice(1) };
  });
  if (options.hasLinks) parts.use(await openLinks(running, `${folder}/links`));
  const power = parts.use(
    new Power(`${folder}/power`, new Map(running.map((each) => [each.id, daemonsOf(each)]))),
  );
  for (const cluster of running) parts.use(await openClient(cluster, running, power, folder));
  parts.use(serveCommands(running, power, folder));
  const opened = parts.move();
  const claimed = claims.move();
  return {
    clusters: running,
    kubeconfig,
    async [Symbol.asyncDispose]() {
      await opened.disposeAsync();
      if (keepState)
        for (const { id, api } of running) writeState(stateFile(`${folder}/${id}`), id, api.state());
      await claimed.disposeAsync();
    },
  };
}

function openClient(
  cluster: RunningCluster,
  running: readonly RunningCluster[],
  power: Power,
  folder: string,
): Promise<Disposable> {
  return serveClient(new Client(cluster, running, power), cluster.ports.client, {
    cluster: cluster.id,
    clusters: running.map(({ id }) => id),
    name: CART_NAME,
    powerFolder: shownPath(`${folder}/power`),
    statusUrl: `http://${DEMO_HOST}:${cluster.ports.http}/`,
  });
}

/** Makes the daemons reachable for commands such as `causeway status`, and lets `causeway game-day` request failures. */
function serveCommands(running: readonly RunningCluster[], power: Power, folder: string): Faults {
  const targets = running.map((cluster) => {
    const {
      id,
      api: { storage },
    } = cluster;
    const replicas = [cluster, ...cluster.others];
    const urls = replicas.map(({ ports }, replica) => `${id}-${replica}=http://${DEMO_HOST}:${ports.http}`);
    annotateNamespace(storage, { [STATUS_URLS_ANNOTATION]: urls.join(",") });
    return { id, storage, daemons: daemonsOf(cluster) };
  });
  return new Faults(targets, power, folder);
}

function daemonsOf(cluster: RunningCluster): readonly DaemonProcess[] {
  return [cluster, ...cluster.others].map(({ daemon }) => daemon);
}

function openLinks(running: readonly RunningCluster[], folder: string): Promise<Links> {
  const replicas = running.flatMap((cluster) => [cluster, ...cluster.others]);
  return Links.open({
    folder,
    targets: replicas.map(({ id, ports: { gossip } }) => ({
      id,
      proxyPort: gossip,
      daemonPort: portBehind(gossip),
    })),
    pidsOf: (id) => replicas.flatMap((each) => (each.id === id ? (each.daemon.pid ?? []) : [])),
  });
}

interface Place {
  readonly cluster: DemoCluster;
  readonly home: string;
}

function stateFile(home: string): string {
  return `${home}/state.json`;
}

/** Creates the folders and credentials of the clusters. With `keepState`, uses valid existing credentials again. */
async function prepareFolder(
  places: readonly Place[],
  keepState: boolean,
  isSeparate: boolean,
): Promise<readonly Credentials[]> {
  const homes = places.map(({ home }) => home);
  const kept = keepState ? readCredentials(homes, Date.now()) : undefined;
  if (kept) return kept;
  const made = await createCredentials(
    places.map(({ cluster }) => cluster.id),
    isSeparate,
  );
  homes.forEach((home, at) => {
    if (!keepState) rmSync(home, { recursive: true, force: true });
    mkdirSync(home, { recursive: true });
    writeCredentials(home, required(made[at]));
  });
  return made;
}

async function openCluster(
  { cluster, home }: Place,
  { api: server, caPem, token }: Credentials,
  state: StoredState | undefined,
  parts: AsyncDisposableStack,
): Promise<ApiServer> {
  const api = parts.use(
    await startApiServer({
      host: DEMO_HOST,
      port: cluster.ports.api,
      tls: { key: server.keyPem, cert: server.certificatePem, ca: caPem },
      token,
      serviceCidrs: cluster.serviceCidrs,
      ...(state ? { state } : {}),
    }).catch((error: unknown) => {
      throw inFile(stateFile(home), error);
    }),
  );
  seedCrds(api.storage);
  if (!state) seedRbac(api.storage);
  const { nodes, podCidrs } = cluster;
  parts.use(await startControllers({ storage: api.storage, nodes, podCidrs, caPem }));
  if (!state) for (const example of cluster.examples) seedExample(api.storage, example);
  return api;
}

function mergeKubeconfigs(clusters: readonly DemoCluster[], apis: readonly ApiServer[]): string {
  const each = clusters.map(({ id }, at) => required(apis[at]).kubeconfig(id));
  const gather = (key: string) => each.flatMap((config) => config[key] ?? []);
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: gather("clusters"),
    users: gather("users"),
    contexts: gather("contexts"),
    "current-context": clusters[0]?.id,
  });
}

function startDaemon(
  cluster: DemoCluster,
  home: string,
  all: readonly DemoCluster[],
  kubeconfig: string,
  of: ReplicaOf,
  { folder, settings, hasLinks = false, isSeparate = false, programOf, onDaemonExit }: DemoOptions,
) {
  const name = of.replica === 0 ? "daemon" : `daemon-${of.replica}`;
  const configFile = `${home}/${name}.yaml`;
  const logFile = `${home}/${name}.log`;
  const files = { kubeconfig, ...credentialFiles(home) };
  writeFileSync(configFile, daemonConfig(cluster, all, { ...of, hasLinks, isSeparate }, files, settings));
  rmSync(logFile, { force: true }); // The daemon appends to an existing file.
  const daemon = new DaemonProcess({
    configFile,
    logFile,
    compileCache: process.env.NODE_COMPILE_CACHE ?? `${folder}/compile-cache`,
    program: () => programOf?.(cluster.id) ?? THIS_PROGRAM,
    onExit: (exit) => onDaemonExit({ id: cluster.id, configFile }, exit),
  });
  return { daemon, configFile, logFile };
}

/** Like Promise.all, but waits for all promises before it rejects, so that everything that was opened can be closed. */
async function settleAll<T>(promises: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}

function required<T>(value: T | undefined): T {
  if (value === undefined) throw new Error("bug: a cluster has no API server or daemon");
  return value;
}
