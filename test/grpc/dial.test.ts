import assert from "node:assert/strict";
import { once } from "node:events";
import { createSecureServer, type Http2SecureServer, type ServerHttp2Stream } from "node:http2";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { LinkEnd } from "../../src/gossip/context/transport.ts";
import type { GrpcLimits } from "../../src/grpc/grpc-limits.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { naming, type RecordingListener, startPeer } from "../support/grpc-peer.ts";

const authority = await createAuthority("clusterset CA");
const west = await authority.issueCluster({ ...naming, cluster: parseClusterId("west") });
const RESPONSE = { ":status": 200, "content-type": "application/grpc" };

/** Dials a server that has a valid certificate and answers the stream with `answer`. */
async function dialServer(
  answer: (stream: ServerHttp2Stream) => void,
  limits: Partial<GrpcLimits> = {},
): Promise<{ readonly listener: RecordingListener } & AsyncDisposable> {
  const server = createSecureServer({
    cert: west.certificatePem,
    key: west.keyPem,
    ca: authority.certificatePem,
    requestCert: true,
  });
  server.on("sessionError", () => {});
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => {});
    answer(stream);
  });
  const port = await listen(server);
  const peer = await startPeer({ cluster: "east", authority, limits });
  const { listener } = peer.dial({ address: `127.0.0.1:${port}` });
  return {
    listener,
    async [Symbol.asyncDispose]() {
      server.close();
      await peer[Symbol.asyncDispose]();
    },
  };
}

async function listen(server: Http2SecureServer): Promise<number> {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  assert(address !== null && typeof address === "object");
  return address.port;
}

function textOf(end: LinkEnd): string {
  if (end.kind === "closed") return end.reason;
  return end.kind === "refused" ? `${end.reason}: ${end.message}` : end.error.message;
}

function message(bytes: Uint8Array, length = bytes.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, bytes]);
}

async function trickle(stream: ServerHttp2Stream): Promise<void> {
  stream.respond(RESPONSE);
  stream.write(message(Buffer.alloc(0), 1_000_000));
  for (let n = 0; n < 500 && !stream.destroyed; n += 1) {
    stream.write(Buffer.alloc(1));
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const answers: readonly {
  readonly what: string;
  readonly answer: (stream: ServerHttp2Stream) => void;
  readonly kind: LinkEnd["kind"];
  readonly pattern: RegExp;
}[] = [
  {
    what: "compresses",
    answer: (stream) => {
      stream.respond({ ...RESPONSE, "grpc-encoding": "gzip" });
      stream.write(message(Buffer.alloc(10)));
    },
    kind: "refused",
    pattern: /^CompressedFrames: /,
  },
  {
    what: "sends a frame that is too long",
    answer: (stream) => {
      stream.respond(RESPONSE);
      stream.write(message(Buffer.alloc(10), 1_048_577));
    },
    kind: "failed",
    pattern: /^Lost peer "west" at .*larger than max/,
  },
  {
    what: "sends a frame in pieces of a byte",
    answer: (stream) => void trickle(stream),
    kind: "refused",
    pattern: /^TooManyPieces: /,
  },
  {
    what: "refuses with a text that is too long",
    answer: (stream) =>
      stream.respond(
        { ...RESPONSE, "grpc-status": 7, "grpc-message": "x".repeat(5000) },
        { endStream: true },
      ),
    kind: "refused",
    pattern: /^RefusedByPeer: peer "west" at .* refuses this cluster: "x{300}\.\.\."$/,
  },
  {
    what: "refuses with an escape sequence, a line break and a character that changes the direction of text",
    answer: (stream) =>
      stream.respond(
        { ...RESPONSE, "grpc-status": 7, "grpc-message": '%1B[2J%0Aready%E2%80%AE%C2%9B" ok' },
        { endStream: true },
      ),
    kind: "refused",
    pattern: /refuses this cluster: "\?\[2J\?ready\?\?\\" ok"$/,
  },
  {
    what: "fails with an escape sequence",
    answer: (stream) =>
      stream.respond({ ...RESPONSE, "grpc-status": 13, "grpc-message": "%1B[2J" }, { endStream: true }),
    kind: "failed",
    pattern: /: the stream ended with "\?\[2J"$/,
  },
  {
    what: "does not know the method",
    answer: (stream) =>
      stream.respond(
        { ...RESPONSE, "grpc-status": 12, "grpc-message": "unknown method" },
        { endStream: true },
      ),
    kind: "failed",
    pattern: /^Cannot reach peer "west" at .*: the stream ended with "unknown method"$/,
  },
  {
    what: "is not a gRPC server",
    answer: (stream) => stream.respond({ ":status": 404 }, { endStream: true }),
    kind: "failed",
    pattern: /^Cannot reach peer "west"/,
  },
  {
    what: "resets the stream",
    answer: (stream) => stream.close(2),
    kind: "failed",
    pattern: /^Cannot reach peer "west"/,
  },
  {
    what: "closes the connection",
    answer: (stream) => stream.session?.destroy(),
    kind: "failed",
    pattern: /^Cannot reach peer "west"/,
  },
  {
    what: "ends an open link",
    answer: (stream) => {
      stream.respond(RESPONSE, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.end(message(Buffer.from("bye")));
    },
    kind: "closed",
    pattern: /^closed by the peer$/,
  },
];

for (const { what, answer, kind, pattern } of answers) {
  test(`Dial reports a peer that ${what}`, async () => {
    await using dialed = await dialServer(answer, { maxPiecesPerFrame: 64 });
    const end = await dialed.listener.ending;
    assert.equal(end.kind, kind, textOf(end));
    assert.match(textOf(end), pattern);
  });
}
