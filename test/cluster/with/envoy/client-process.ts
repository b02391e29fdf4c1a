/** Sends one request after the other in each flow, and prints each result as a line of JSON. Its argument is the flows, as JSON. */
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import { type ClientHttp2Session, connect, type IncomingHttpStatusHeader } from "node:http2";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { Flow, Flows, Result } from "./requests.ts";

const PAUSE_MS = 100;
const TIMEOUT_MS = 5_000;

interface Response {
  readonly status: number | undefined;
  readonly body: string;
  readonly sourcePort: number | undefined;
}
type Send = (signal: AbortSignal) => Promise<Response>;

function overHttp1(url: string, keepAlive: boolean): Send {
  const agent = new Agent({ keepAlive });
  return async (signal) => {
    const [response] = (await once(get(url, { agent, signal }), "response")) as [IncomingMessage];
    const sourcePort = response.socket.localPort;
    return { status: response.statusCode, sourcePort, body: await text(response) };
  };
}

/** Like most HTTP/2 clients, this keeps its connection after a timeout. */
function overHttp2(url: string): Send {
  let session: ClientHttp2Session | undefined;
  return async (signal) => {
    // The requests report the errors of their session.
    if (session === undefined || session.closed || session.destroyed)
      session = connect(url).on("error", () => {});
    const { socket } = session;
    const stream = session.request({ ":path": "/" }, { signal });
    // A stream that the peer resets closes without a response, and sometimes without an error.
    const headers = await new Promise<IncomingHttpStatusHeader>((resolve, reject) => {
      stream.on("response", resolve).on("error", reject);
      stream.on("close", () => reject(new Error("the stream was closed")));
    });
    return { status: headers[":status"], sourcePort: socket.localPort, body: await text(stream) };
  };
}

async function runFlow(flow: string, { kind, url }: Flow): Promise<never> {
  const send = kind === "openHttp2" ? overHttp2(url) : overHttp1(url, kind === "openHttp1");
  for (;;) {
    const atMs = Date.now();
    const outcome = await send(AbortSignal.timeout(TIMEOUT_MS)).then(
      ({ status, body, sourcePort }) =>
        status === 200 ? { cluster: body, sourcePort } : { error: `${status} ${body}` },
      (error: unknown) => ({ error: String(error) }),
    );
    process.stdout.write(`${JSON.stringify({ flow, atMs, ...outcome } satisfies Result)}\n`);
    await sleep(PAUSE_MS);
  }
}

process.stdin.on("end", () => process.exit()).resume();
await Promise.all(
  Object.entries(JSON.parse(process.argv[2]!) as Flows).map(([name, flow]) => runFlow(name, flow)),
);
