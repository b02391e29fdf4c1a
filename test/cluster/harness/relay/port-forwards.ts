import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { waitFor } from "../../wait.ts";
import { DAEMON_HTTP_PORT } from "../daemon.ts";
import { API_PORT, type Site } from "../site.ts";
import { hostPort } from "../topology.ts";
import { startRelay } from "./relay.ts";

const RELAY_PROCESS = fileURLToPath(new URL("relay-process.ts", import.meta.url));
const LOOPBACK = "127.0.0.1";
const READY_WITHIN_MS = 30_000;

/** Loopback ports that are forwarded into the network namespaces of a cluster. */
export interface PortForwards {
  /** The API server: `https://127.0.0.1:PORT`. */
  readonly apiUrl: string;
  /** The daemon's HTTP port: `http://127.0.0.1:PORT`. */
  readonly httpUrl: string;
}

/** Opens a port for the API server and one for the daemon, and writes a kubeconfig for use outside of the namespaces. */
export async function openPortForwards(site: Site, signal: AbortSignal): Promise<PortForwards> {
  const { parts } = site;
  const api = join(site.folder, "api.socket");
  const http = join(site.folder, "http.socket");
  const inside = (socket: string, port: number) => `${socket}=${hostPort(site.address, port)}`;
  parts.use(
    site.start(process.execPath, [RELAY_PROCESS, inside(api, API_PORT), inside(http, DAEMON_HTTP_PORT)], {
      name: "relay",
    }),
  );
  await waitFor(`the relay of ${site.plan.id}`, async () => existsSync(http) || undefined, {
    timeoutMs: READY_WITHIN_MS,
    signal,
  });
  const apiRelay = parts.use(await startRelay({ host: LOOPBACK, port: 0 }, { path: api }));
  const httpRelay = parts.use(await startRelay({ host: LOOPBACK, port: 0 }, { path: http }));
  const apiUrl = `https://${LOOPBACK}:${apiRelay.port}`;
  site.write("outside.kubeconfig", site.kubeconfigFor(site.tokenOf("admin"), apiUrl));
  return { apiUrl, httpUrl: `http://${LOOPBACK}:${httpRelay.port}` };
}
