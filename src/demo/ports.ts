import { createSocket } from "node:dgram";
import { createServer } from "node:net";
import { DEMO_COMMAND } from "../config/command-names.ts";
import { DaemonError } from "../model/errors.ts";
import { type DemoCluster, portBehind, replicaPorts } from "./clusters.ts";

export const DEMO_HOST = "127.0.0.1";

/**
 * @param hasLinks whether the proxy in `links.ts` needs ports too
 * @throws DaemonError PORT_TAKEN with all ports that are in use
 */
export async function requireFreePorts(
  clusters: readonly DemoCluster[],
  countOf: (id: string) => number,
  hasLinks: boolean,
): Promise<void> {
  const needed = clusters.flatMap(({ id, ports }) => {
    const all = Array.from({ length: countOf(id) }, (_, replica) => replicaPorts(ports, replica));
    const uses = new Map(all.flatMap(Object.entries).map(([use, port]: [string, number]) => [port, use]));
    if (hasLinks) for (const { gossip } of all) uses.set(portBehind(gossip), "gossip");
    return [...uses].map(([port, use]) => ({ port, what: `${use} of ${id}`, isDns: use === "dns" }));
  });
  const checked = await Promise.all(
    needed.map(async (each) => ({
      ...each,
      isFree: (await isTcpFree(each.port)) && (!each.isDns || (await isUdpFree(each.port))),
    })),
  );
  const taken = checked.filter(({ isFree }) => !isFree).map(({ port, what }) => `${port} (${what})`);
  if (taken.length === 0) return;
  throw new DaemonError(
    "PORT_TAKEN",
    `Ports in use on ${DEMO_HOST}: ${taken.join(", ")}. Stop the other program, or choose other ports with ${DEMO_COMMAND} --port-base N.`,
  );
}

function isTcpFree(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const server = createServer();
  server.once("error", () => resolve(false));
  server.listen(port, DEMO_HOST, () => server.close(() => resolve(true)));
  return promise;
}

function isUdpFree(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = createSocket("udp4");
  socket.once("error", () => {
    socket.close();
    resolve(false);
  });
  socket.bind(port, DEMO_HOST, () => socket.close(() => resolve(true)));
  return promise;
}
