import { setTimeout as sleep } from "node:timers/promises";
import {
  Client,
  credentials as clientCredentials,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
} from "@grpc/grpc-js";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Link, LinkListener } from "../../src/gossip/context/transport.ts";
import { METHODS } from "../../src/grpc/grpc-link.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { DelayProxy } from "../../test/support/delay-proxy.ts";
import { naming, startPeer } from "../../test/support/grpc-peer.ts";

// Measures the bulk throughput between two clusters of which only one can dial, at a round trip of 100 ms, in both directions.
// Compares it with gRPC for Node.js in its default configuration, through the same proxy. Both ends and the proxy share one
// process, which limits the throughput.

const ONE_WAY_MS = 50;
const MEASURED_MS = 3000;
const FRAME = Buffer.alloc(65_536, 7);
const TARGET_MB_PER_SECOND = 5;

interface Throughput {
  readonly up: number;
  readonly down: number;
}

const authority = await createAuthority("clusterset CA");

/** Measures the received MB/s for {@link MEASURED_MS}, after a delay in which the sender fills the flow control windows. */
async function measure(start: () => void, receivedBytes: () => number): Promise<number> {
  start();
  await sleep(10 * ONE_WAY_MS);
  const before = { bytes: receivedBytes(), ms: performance.now() };
  await sleep(MEASURED_MS);
  return (receivedBytes() - before.bytes) / 1000 / (performance.now() - before.ms);
}

/** Counts the received bytes. After a call of `fill`, keeps the send queue of its link full until `pause` is called. */
class Flow implements LinkListener {
  link: Link | undefined;
  receivedBytes = 0;
  #isFilling = false;

  opened(): void {}

  frame(bytes: Uint8Array): void {
    this.receivedBytes += bytes.length;
  }

  drained(): void {
    if (this.#isFilling) this.fill();
  }

  closed(): void {
    this.#isFilling = false;
  }

  fill(): void {
    this.#isFilling = true;
    for (let goesOn = true; goesOn; ) goesOn = this.link?.send(FRAME) ?? false;
  }

  pause(): void {
    this.#isFilling = false;
  }
}

async function measureOurs(): Promise<Throughput> {
  const near = new Flow();
  const far = new Flow();
  await using east = await startPeer({ cluster: "east", authority });
  await using west = await startPeer({
    cluster: "west",
    authority,
    accept: (_peer, _channel, link) => {
      far.link = link;
      return far;
    },
  });
  await using proxy = await DelayProxy.start({ target: west.server.address, delayMs: ONE_WAY_MS });
  near.link = east.transport.dial({ address: proxy.address, channel: "bulk" }, near);
  const up = await measure(
    () => near.fill(),
    () => far.receivedBytes,
  );
  near.pause();
  await sleep(10 * ONE_WAY_MS);
  const down = await measure(
    () => far.fill(),
    () => near.receivedBytes,
  );
  far.pause();
  return { up, down };
}

type Call = ServerDuplexStream<Buffer, Buffer>;

async function measureDefaults(): Promise<Throughput> {
  const ca = Buffer.from(authority.certificatePem);
  const pair = await authority.issueCluster({ ...naming, cluster: parseClusterId("west") });
  const [key, certificate] = [Buffer.from(pair.keyPem), Buffer.from(pair.certificatePem)];
  const received = { up: 0, down: 0 };
  const { promise: accepted, resolve: accept } = Promise.withResolvers<Call>();
  const server = new Server();
  const handler = (call: Call): void => {
    call.on("data", (frame: Buffer) => {
      received.up += frame.length;
    });
    call.on("error", () => {});
    accept(call);
  };
  server.register(
    METHODS.bulk,
    handler,
    (frame: Buffer) => frame,
    (bytes: Buffer) => bytes,
    "bidi",
  );
  const serverCredentials = ServerCredentials.createSsl(
    ca,
    [{ private_key: key, cert_chain: certificate }],
    true,
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", serverCredentials, (error, port) =>
      error ? reject(error) : resolve(port),
    );
  });
  await using proxy = await DelayProxy.start({ target: { port }, delayMs: ONE_WAY_MS });
  const client = new Client(`localhost:${proxy.port}`, clientCredentials.createSsl(ca, key, certificate));
  const near = client.makeBidiStreamRequest(
    METHODS.bulk,
    (frame: Buffer) => frame,
    (bytes) => bytes,
  );
  near.on("error", () => {});
  near.on("data", (frame: Buffer) => {
    received.down += frame.length;
  });
  near.write(FRAME);
  const far = await accepted;
  const up = await measure(filler(near), () => received.up);
  near.removeAllListeners("drain");
  await sleep(10 * ONE_WAY_MS);
  const down = await measure(filler(far), () => received.down);
  near.cancel();
  client.close();
  server.forceShutdown();
  return { up, down };
}

function filler(call: {
  write(frame: Buffer): boolean;
  on(event: "drain", fill: () => void): unknown;
}): () => void {
  const fill = (): void => {
    for (let goesOn = true; goesOn; ) goesOn = call.write(FRAME);
  };
  call.on("drain", fill);
  return fill;
}

/** Prints the throughput. The exit status is 1 if Causeway does not reach the target. */
async function main(): Promise<void> {
  const startMs = systemClock.now();
  const ours = await measureOurs();
  const defaults = await measureDefaults();
  console.log(`Bulk throughput over one dialed link, mTLS, round trip ${2 * ONE_WAY_MS} ms, MB/s`);
  console.log("                            dialer sends   acceptor sends");
  for (const [name, { up, down }] of [
    ["Causeway", ours],
    ["grpc-js 1.14.7, defaults", defaults],
  ] as const) {
    console.log(`${name.padEnd(28)}${up.toFixed(1).padStart(12)}${down.toFixed(1).padStart(17)}`);
  }
  console.log(
    `target ${TARGET_MB_PER_SECOND} MB/s both ways; took ${Math.round((systemClock.now() - startMs) / 1000)} s`,
  );
  if (Math.min(ours.up, ours.down) < TARGET_MB_PER_SECOND) process.exitCode = 1;
}

await main();
