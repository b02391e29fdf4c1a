import type { Worker } from "node:worker_threads";

import pino, { type Logger } from "pino";
import type { DnsOptions } from "../../src/dns/options.ts";
import { DnsServer } from "../../src/dns/server.ts";
import { loadLibc } from "../../src/dns/sockets/libc.ts";
import type { ThreadSettings } from "../../src/dns/workers/worker-messages.ts";
import type { BackendChoice } from "../../src/dns/workers/worker-pool.ts";
import { spawnWorker } from "../../src/dns/workers/worker-slot.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";

/** The backends that work on this machine. */
export const BACKENDS: readonly BackendChoice[] =
  (await loadLibc()) === undefined ? ["dgram"] : ["dgram", "ffi"];

export const ANY_PORT: HostPort = { host: "127.0.0.1", port: 0 };

export const silentLog: Logger = pino({ level: "silent" });

/** Starts a synced server with these services, on a port that the system chooses. Negative answers have a TTL of 1 s. */
export async function serveServices(
  services: readonly ImportedService[],
  options: Partial<DnsOptions> = {},
): Promise<DnsServer> {
  const server = await DnsServer.start({
    listen: [ANY_PORT],
    log: silentLog,
    backend: "dgram",
    negativeTtlSeconds: 1,
    ...options,
  });
  update(server, services);
  await server.markSynced();
  return server;
}

export function update(server: DnsServer, services: readonly ImportedService[]): void {
  server.update(new Map(services.map((service) => [service.service, service])));
}

/** Records the threads that a server starts. */
export function recordingSpawn(): { spawn: (settings: ThreadSettings) => Worker; workers: Worker[] } {
  const workers: Worker[] = [];
  const spawn = (settings: ThreadSettings): Worker => {
    const worker = spawnWorker(settings);
    workers.push(worker);
    return worker;
  };
  return { spawn, workers };
}
