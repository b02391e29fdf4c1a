import assert from "node:assert/strict";
import { parentPort, workerData } from "node:worker_threads";
import type { HostPort } from "../../model/network/host-port.ts";
import { QueryHandler } from "../respond/query-handler.ts";
import {
  type Backend,
  ListenError,
  type ListenOptions,
  listenOptions,
  PORT_ATTEMPTS,
} from "../sockets/backend.ts";
import { openTcp } from "../sockets/tcp.ts";
import { openDgram } from "../sockets/udp-dgram.ts";
import { collectStartupGarbage } from "./startup-garbage.ts";
import type { FromThread, ThreadSettings, ToThread } from "./worker-messages.ts";

/** A thread with an event loop: serves UDP and TCP with Node's sockets, or TCP only. */

const BUSY_INTERVAL_MS = 1_000;

interface Listening {
  readonly address: HostPort;
  readonly backends: readonly Backend[];
}

async function run(settings: ThreadSettings): Promise<void> {
  assert(parentPort !== null, "a worker has a parent");
  const port = parentPort;
  const send = (message: FromThread): void => port.postMessage(message);
  const queries = new QueryHandler(settings, send);
  try {
    const listening = await openAll(settings, queries);
    setHosts(listening, settings.hosts);
    collectStartupGarbage();
    send({ kind: "listening", addresses: listening.map(({ address }) => address) });
    const counting = countBusy(queries);
    port.on("message", (message: ToThread) => {
      if (message.kind === "hosts") {
        setHosts(listening, message.hosts);
        return;
      }
      clearInterval(counting);
      void closeAll(listening, message.graceMs).finally(() => port.close());
    });
  } catch (error) {
    if (!(error instanceof ListenError)) throw error;
    send({ kind: "failed", code: error.code, transport: error.transport, address: error.address });
  }
}

function setHosts(listening: readonly Listening[], hosts: readonly string[]): void {
  for (const { backends } of listening) {
    for (const backend of backends) backend.setHosts?.(hosts);
  }
}

function countBusy({ counters }: QueryHandler): NodeJS.Timeout {
  let countedMs = 0;
  return setInterval(() => {
    const { active } = performance.eventLoopUtilization();
    counters.busy(active - countedMs);
    countedMs = active;
  }, BUSY_INTERVAL_MS);
}

async function openAll(settings: ThreadSettings, queries: QueryHandler): Promise<Listening[]> {
  const listening: Listening[] = [];
  try {
    for (const address of settings.listen) listening.push(await open(settings, address, queries));
  } catch (error) {
    await closeAll(listening, 0);
    throw error;
  }
  return listening;
}

/** Opens the sockets of an address. On a host without IPv6, `0.0.0.0` replaces `::`. */
async function open(settings: ThreadSettings, address: HostPort, queries: QueryHandler): Promise<Listening> {
  const options = listenOptions(address, settings.listen, settings.isShared);
  try {
    if (settings.isShared && settings.isFirst && address.port !== 0) {
      const probe = await openSockets(settings, address, queries, { ...options, reusePort: false });
      await closeAll([probe], 0);
    }
    return await openSockets(settings, address, queries, options);
  } catch (error) {
    const hasNoIpv6 = error instanceof ListenError && error.code === "EAFNOSUPPORT";
    if (!hasNoIpv6 || address.host !== "::") throw error;
    return await open(settings, { host: "0.0.0.0", port: address.port }, queries);
  }
}

async function openSockets(
  settings: ThreadSettings,
  address: HostPort,
  queries: QueryHandler,
  options: ListenOptions,
): Promise<Listening> {
  const tcpOptions = { ...options, limits: settings.limits };
  if (settings.role === "tcp") {
    const tcp = await openTcp(address, queries, tcpOptions).catch(toListenError("TCP", address));
    return { address: tcp.address, backends: [tcp] };
  }
  for (let attempt = 1; ; attempt += 1) {
    const udp = await openDgram(address, queries, options).catch(toListenError("UDP", address));
    try {
      const tcp = await openTcp(udp.address, queries, tcpOptions).catch(toListenError("TCP", udp.address));
      return { address: udp.address, backends: [udp, tcp] };
    } catch (error) {
      await udp.close(0);
      const isTaken = error instanceof ListenError && error.code === "EADDRINUSE";
      if (address.port !== 0 || !isTaken || attempt === PORT_ATTEMPTS) throw error;
    }
  }
}

function toListenError(transport: "UDP" | "TCP", address: HostPort): (cause: unknown) => never {
  return (cause) => {
    const code = cause instanceof Error && "code" in cause ? String(cause.code) : "UNKNOWN";
    throw new ListenError(transport, address, code, { cause });
  };
}

async function closeAll(listening: readonly Listening[], graceMs: number): Promise<void> {
  await Promise.all(listening.flatMap(({ backends }) => backends.map((backend) => backend.close(graceMs))));
}

await run(workerData as ThreadSettings);
