/**
 * A client outside the clusters: `node client-process.ts NAME PORT`. Ten times per second, it looks the name up at the resolver
 * on loopback and connects to the first address. It also looks up a new name each time, which the resolver cannot have cached.
 * It prints one {@link Attempt} per line.
 */
import { randomUUID } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { connect } from "node:net";

export interface Attempt {
  /** Wall clock. */
  readonly askedAtMs: number;
  readonly answeredAtMs: number;
  /** Empty if the lookup failed. */
  readonly addresses: readonly string[];
  /** Errors of the two lookups. */
  readonly errors: readonly string[];
  /** Duration of the slower lookup. */
  readonly slowestMs: number;
  readonly isConnected: boolean;
}

const EVERY_MS = 100;
/** The default timeout of glibc. Unlike glibc, this client does not try again. */
const LOOKUP_TIMEOUT_MS = 5_000;
const CONNECT_TIMEOUT_MS = 3_000;

/** @returns the addresses, or the code of the error */
async function lookUp(name: string): Promise<readonly string[] | string> {
  // A resolver object adapts its timeout to earlier replies, so each lookup has a new one.
  const resolver = new Resolver({ timeout: LOOKUP_TIMEOUT_MS, tries: 1 });
  resolver.setServers(["127.0.0.1"]);
  return resolver.resolve4(name).catch((error: NodeJS.ErrnoException) => error.code ?? error.message);
}

function reachesPod(host: string, port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ host, port });
  socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy());
  socket.on("data", (chunk: Buffer) => {
    resolve(chunk.includes("pod ip"));
    socket.destroy();
  });
  socket.on("error", () => {}); // The event `close` follows.
  socket.on("close", () => resolve(false));
  return promise;
}

async function attempt(name: string, port: number): Promise<Attempt> {
  const askedAtMs = Date.now();
  const uncached = lookUp(name.replace(/^[^.]+/, randomUUID())).then((result) => ({
    result,
    atMs: Date.now(),
  }));
  const found = await lookUp(name);
  const answeredAtMs = Date.now();
  const addresses = typeof found === "string" ? [] : found;
  const isConnected = addresses[0] !== undefined && (await reachesPod(addresses[0], port));
  const { result, atMs } = await uncached;
  const errors = [
    ...(typeof found === "string" ? [found] : []),
    ...(result === "ENOTFOUND" ? [] : [`new name: ${String(result)}`]),
  ];
  return {
    askedAtMs,
    answeredAtMs,
    addresses,
    errors,
    slowestMs: Math.max(atMs, answeredAtMs) - askedAtMs,
    isConnected,
  };
}

const [name, port] = process.argv.slice(2);
setInterval(
  () => void attempt(name!, Number(port)).then((result) => console.log(JSON.stringify(result))),
  EVERY_MS,
);
