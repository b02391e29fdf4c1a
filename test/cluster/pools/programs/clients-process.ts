/** The Node.js clients. ../client-pod.ts describes their input and output. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Client, type ClientOptions, credentials, type ServiceError, status } from "@grpc/grpc-js";

const INTERVAL_MS = 500;
const DEADLINE_MS = 5_000;
const { HOST, WAIT_FILE = "" } = process.env;
const address = `${HOST}:9090`;
const channelCredentials = credentials.createInsecure();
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

/** Without a local pool, all clients of a process share their connection. */
function connect(options: ClientOptions = {}): Client {
  return new Client(address, channelCredentials, { ...options, "grpc.use_local_subchannel_pool": 1 });
}

const encode = (): Buffer => Buffer.alloc(0);
/** Reads a short google.protobuf.StringValue. */
const decode = (message: Buffer): string => message.subarray(2).toString();

function call(): Request {
  let client = connect();
  function onError(used: Client, error: ServiceError): void {
    if (error.code !== status.DEADLINE_EXCEEDED || used !== client) return;
    client.close();
    client = connect();
  }
  return () =>
    new Promise((resolve, reject) => {
      const used = client;
      const deadline = Date.now() + DEADLINE_MS;
      used.makeUnaryRequest("/test.Cart/Call", encode, decode, {}, { deadline }, (error, cluster) => {
        if (error === null) return resolve(cluster!);
        if (hasRecipe) onError(used, error);
        reject(error);
      });
    });
}

async function readWithRecipe(readStream: (client: Client) => Promise<void>): Promise<void> {
  const client = connect({ "grpc.keepalive_time_ms": 5000, "grpc.keepalive_timeout_ms": 10000 });
  try {
    await promisify(client.waitForReady.bind(client))(Date.now() + 4000);
    await readStream(client);
  } finally {
    client.close();
  }
}

/** Reports each message of a stream, and opens it again when it ends. */
async function receive(name: string, path: string): Promise<void> {
  const defaultClient = connect();
  const readStream = async (client: Client): Promise<void> => {
    for await (const cluster of client.makeServerStreamRequest(path, encode, decode, {}))
      report(name, Date.now(), cluster);
  };
  for (;;) {
    try {
      await (hasRecipe ? readWithRecipe(readStream) : readStream(defaultClient));
    } catch (error) {
      report(name, Date.now(), failure(error));
    }
    await sleep(INTERVAL_MS);
  }
}

const CLIENTS: Readonly<Record<string, (name: string) => unknown>> = {
  fetch: (name) => repeat(name, () => get(`https://${HOST}:8443`)),
  "grpc-js": (name) => repeat(name, call()),
  "grpc-js-stream": (name) => receive(name, "/test.Cart/Stream"),
  "grpc-js-quiet-stream": (name) => receive(name, "/test.Cart/Quiet"),
};

if (hasRecipe) {
  const { Agent, setGlobalDispatcher } = await import("undici");
  setGlobalDispatcher(new Agent({ allowH2: false }));
}
while (existsSync(WAIT_FILE)) await sleep(100);
for (const name of process.argv.slice(2)) CLIENTS[name]!(name);
