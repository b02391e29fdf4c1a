import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { demoClusters } from "../../src/demo/clusters.ts";
import { createCredentials, credentialFiles, writeCredentials } from "../../src/demo/credentials.ts";
import { daemonConfig } from "../../src/demo/daemon-config.ts";
import { DaemonProcess, THIS_PROGRAM } from "../../src/demo/daemon-process.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { seedCrds, seedRbac } from "../../src/demo/seed.ts";
import { type ApiServer, startApiServer } from "../../src/embedded-kubernetes/api/server.ts";
import type { Reading } from "./inside-daemon.ts";
import { Workloads } from "./workloads.ts";

export interface Cluster {
  readonly api: ApiServer;
  readonly workloads: Workloads;
  readonly daemon: DaemonProcess;
}

/** The benchmark has its own network namespace, so all ports are free. */
const PORT_BASE = 24_300;
const READINGS_PORT = 24_000;
const PEER = { nodeCount: 10, firstNode: 30_000 };

/** Starts the measured cluster `east`, and its small peer `west`. Their API servers have no controllers. */
export async function startPair(
  nodeCount: number,
  folder: string,
  stack: AsyncDisposableStack,
): Promise<{ readonly host: Cluster; readonly peer: Cluster }> {
  process.env.READINGS_PORT = String(READINGS_PORT);
  process.env.NODE_DISABLE_COMPILE_CACHE = "1"; // As in a pod, whose files are read-only.
  const places = demoClusters(PORT_BASE).slice(0, 2);
  const allCredentials = await createCredentials(places.map(({ id }) => id));
  const start = async (
    at: number,
    fill: (api: ApiServer) => Workloads,
    program: string,
  ): Promise<Cluster> => {
    const [place, credentials] = [places[at]!, allCredentials[at]!];
    const api = stack.use(
      await startApiServer({
        port: place.ports.api,
        tls: { key: credentials.api.keyPem, cert: credentials.api.certificatePem, ca: credentials.caPem },
        token: credentials.token,
        serviceCidrs: place.serviceCidrs,
        // A watch must not end when the daemon falls behind.
        limits: { watchBufferBytes: 2 ** 30, historyEvents: 100_000 },
      }),
    );
    seedCrds(api.storage);
    seedRbac(api.storage);
    const workloads = fill(api);
    const home = `${folder}/${place.id}-${nodeCount}`;
    const [kubeconfig, configFile, logFile] = [`${home}/kubeconfig`, `${home}/daemon.yaml`, `${home}/log`];
    mkdirSync(home, { recursive: true });
    writeCredentials(home, credentials);
    writeFileSync(kubeconfig, JSON.stringify(api.kubeconfig(place.id)));
    const listen = `${DEMO_HOST}:${place.ports.client}`;
    const files = { kubeconfig, ...credentialFiles(home) };
    writeFileSync(
      configFile,
      daemonConfig(place, places, { replica: 0, countOf: () => 1 }, files, {
        checks: { listen, advertise: [listen] },
      }),
    );
    const onExit = () => {
      throw new Error(`the daemon of ${place.id} has ended:\n${readFileSync(logFile, "utf8").slice(-2_000)}`);
    };
    const daemon = stack.use(
      new DaemonProcess({
        configFile,
        logFile,
        compileCache: `${folder}/compile-cache`,
        program: () => program,
        onExit,
      }),
    );
    return { api, workloads, daemon };
  };
  return {
    host: await start(
      0,
      ({ storage }) => new Workloads(storage, nodeCount),
      `${import.meta.dirname}/measured-daemon.ts`,
    ),
    peer: await start(
      1,
      ({ storage }) => new Workloads(storage, PEER.nodeCount, PEER.firstNode),
      THIS_PROGRAM,
    ),
  };
}

/** @param path with `/gc`, the daemon first collects its garbage */
export async function readDaemon(path: "/" | "/gc" = "/"): Promise<Reading> {
  const response = await fetch(`http://${DEMO_HOST}:${READINGS_PORT}${path}`, {
    headers: { connection: "close" },
  });
  return (await response.json()) as Reading;
}
