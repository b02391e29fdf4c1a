/**
 * A client that sends requests continuously from the network namespace of a node, or from a pod. traffic.ts starts it.
 *
 * Usage: node traffic-process.ts [--every-ms MS] [--timeout-ms MS] KIND=HOST … where KIND is tcp, udp, flow, connected, name or http.
 *
 * It prints a line for each request: the start time (ms since 1970), the index of the target, the pod that answered or `-`, and for
 * a TCP connection its source port.
 */
import { createSocket, type Socket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { PRINT_DELAY_MS } from "./traffic.ts";

const PORT = 42;
const { values, positionals } = parseArgs({
  options: { "every-ms": { type: "string" }, "timeout-ms": { type: "string" } },
  allowPositionals: true,
});
const EVERY_MS = Number(values["every-ms"] ?? 50);
/** A request without an answer in this time counts as lost. */
const TIMEOUT_MS = Number(values["timeout-ms"] ?? 1_000);

const unprinted: string[] = [];
const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });

/** Details that are recorded while a request is sent. */
interface Attempt {
  sourcePort?: number | undefined;
}

/** @param target an address or a name. A name can end with another port, as in `cart:80` */
async function requestTcp(target: string, attempt: Attempt): Promise<string> {
  const [, host = target, port = PORT] = /^([^:]+):(\d+)$/.exec(target) ?? [];
  const socket = connect({ host, port: Number(port), signal: AbortSignal.timeout(TIMEOUT_MS) });
  // The event comes just before the system call that chooses the port.
  socket.once("connectionAttempt", () => process.nextTick(() => (attempt.sourcePort = socket.localPort)));
  socket.on("error", () => {}); // The request is reported as lost.
  let reply = "";
  socket.on("data", (chunk: Buffer) => (reply += chunk.toString()));
  await once(socket, "close");
  return reply;
}

async function requestUdp(socket: Socket, host: string): Promise<string> {
  socket.send("hi", PORT, host, () => {});
  const answer = await once(socket, "message", { signal: AbortSignal.timeout(TIMEOUT_MS) });
  return String(answer[0]);
}

function openUdp(): Socket {
  const socket = createSocket("udp4");
  socket.on("error", () => {}); // The request is reported as lost.
  return socket;
}

/** Uses a new port for each request, as resolvers do. */
async function requestUdpOnce(host: string): Promise<string> {
  const socket = openUdp();
  return requestUdp(socket, host).finally(() => socket.close());
}

/** Uses one connected UDP socket until the kernel reports an error for it, and then opens the next. */
function connectedSender(host: string): Send {
  let current: Socket | undefined;
  const discard = (socket: Socket): void => {
    if (current !== socket) return;
    current = undefined;
    socket.close();
  };
  const open = async (): Promise<Socket> => {
    const socket = createSocket("udp4");
    current = socket;
    socket.on("error", () => discard(socket)).connect(PORT, host);
    await once(socket, "connect");
    return socket;
  };
  return async () => {
    const socket = current ?? (await open());
    socket.send("hi", (error) => error && discard(socket));
    const answer = await once(socket, "message", { signal: AbortSignal.timeout(TIMEOUT_MS) });
    return String(answer[0]);
  };
}

/** Looks the name up for each connection, and takes the first address, as most clients do. */
async function requestByName(name: string, attempt: Attempt): Promise<string> {
  const [address] = await resolver.resolve4(name);
  return address === undefined ? "" : requestTcp(address, attempt);
}

/** The pods close each connection, so the system's resolver is asked for each request. */
async function requestHttp(url: string): Promise<string> {
  return (await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) })).text();
}

type Send = (attempt: Attempt) => Promise<string>;

function senderOf(kind: string, host: string): Send {
  if (kind === "http") return () => requestHttp(`http://${host}`);
  if (kind === "flow") {
    const socket = openUdp(); // Uses the same port for all requests.
    return () => requestUdp(socket, host);
  }
  if (kind === "connected") return connectedSender(host);
  if (kind === "udp") return () => requestUdpOnce(host);
  return (attempt) => (kind === "name" ? requestByName : requestTcp)(host, attempt);
}

/** Prints lines in batches. From a pod, each write passes through six processes, which costs more than the request itself. */
function print(line: string): void {
  if (unprinted.push(line) > 1) return;
  setTimeout(() => process.stdout.write(unprinted.splice(0).join("")), PRINT_DELAY_MS);
}

async function keepSending(target: number, kind: string, send: Send): Promise<void> {
  for (;;) {
    const atMs = Date.now();
    const attempt: Attempt = {};
    const pending = send(attempt).then(
      (reply) => /pod ip (\S+)/.exec(reply)?.[1] ?? "-",
      () => "-",
    );
    const recorded = pending.then((pod) => print(`${atMs} ${target} ${pod} ${attempt.sourcePort ?? 0}\n`));
    if (kind === "flow" || kind === "connected") await recorded; // The socket can wait for only one answer at a time.
    await sleep(EVERY_MS);
  }
}

await Promise.all(
  positionals.map((text, at) => {
    const [kind = "", host = ""] = text.split("=");
    return keepSending(at, kind, senderOf(kind, host));
  }),
);
