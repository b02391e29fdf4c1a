/** The Node.js clients. ../client-pod.ts describes their input and output. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, credentials } from "@grpc/grpc-js";

const INTERVAL_MS = 500;
const DEADLINE_MS = 5_000;
const { HOST, WAIT_FILE = "" } = process.env;
const hasRecipe = process.env.RECIPE === "true";

/** Returns the cluster that has responded. */
type Request = () => Promise<string>;

function report(name: string, startMs: number, result: string): void {
  process.stdout.write(`${name} ${startMs} ${Date.now()} ${result}\n`);
}

function failure(error: unknown): string {
  return `failed ${JSON.stringify(String((error as Error).cause ?? error))}`;
}

/** Starts requests at a fixed rate, also while earlier ones hang. */
function repeat(name: string, send: Request): void {
  const perform = async (): Promise<void> => report(name, Date.now(), await send().catch(failure));
  setInterval(() => void perform(), INTERVAL_MS);
}

async function get(url: string): Promise<string> {
  const response = await fetch(url, { signal: AbortSignal.timeout(5000) });
  const body = await response.text();
  return response.ok ? body : `failed ${response.status}`;
}

function connect(): Client {
  const options = { "grpc.keepalive_time_ms": 5000, "grpc.keepalive_timeout_ms": 10000 };
  return new Client(`${HOST}:9090`, credentials.createInsecure(), {
    ...(hasRecipe && options),
    // Without this option, the clients of this process would share a connection.
    "grpc.use_local_subchannel_pool": 1,
  });
}

const encode = (): Buffer => Buffer.alloc(0);
/** Reads a short google.protobuf.StringValue. */
const decode = (message: Buffer): string => message.subarray(2).toString();

function call(client: Client): Request {
  return () =>
    new Promise((resolve, reject) => {
      const deadline = Date.now() + DEADLINE_MS;
      client.makeUnaryRequest("/test.Cart/Call", encode, decode, {}, { deadline }, (error, cluster) =>
        error ? reject(error) : resolve(cluster!),
      );
    });
}

/** Reports each message of a stream, and opens it again when it ends. */
async function receive(name: string, path: string): Promise<void> {
  const client = connect();
  for (;;) {
    try {
      for await (const cluster of client.makeServerStreamRequest(path, encode, decode, {}))
        report(name, Date.now(), cluster);
    } catch (error) {
      report(name, Date.now(), failure(error));
    }
    await sleep(INTERVAL_MS);
  }
}

const CLIENTS: Readonly<Record<string, (name: string) => unknown>> = {
  fetch: (name) => repeat(name, () => get(`https://${HOST}:8443`)),
  "grpc-js": (name) => repeat(name, call(connect())),
  "grpc-js-stream": (name) => receive(name, "/test.Cart/Stream"),
  "grpc-js-quiet-stream": (name) => receive(name, "/test.Cart/Quiet"),
};

if (hasRecipe) {
  const { Agent, setGlobalDispatcher } = await import("undici");
  setGlobalDispatcher(new Agent({ allowH2: false }));
}
while (existsSync(WAIT_FILE)) await sleep(100);
for (const name of process.argv.slice(2)) CLIENTS[name]!(name);
