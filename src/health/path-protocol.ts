import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { LRUCache } from "lru-cache";
import type { Logger } from "pino";
import { DaemonError } from "../model/errors.ts";
import type { ClusterId } from "../model/names.ts";
import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { Clock } from "../runtime/clock.ts";
import { OpenConnections } from "../runtime/open-connections.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";
import { type OwnIdentity, type Verifier, verifySignature } from "../trust/identity.ts";
import { decodePathProof, encodePathProof, PATH_PROOF_MAX_BYTES } from "../wire/path-proof.ts";
import { RESULT_TEXTS, resultOfError } from "./handshake/result.ts";

// Both sides of a path check: see "Path checks" in proto/README.md.

const NONCE_BYTES = 16;
const SIGNED_PREFIX = Buffer.from("causeway/path/v1\0");
/** Timeout of a path check. It is long enough for one retransmission of a lost SYN. */
export const TIMEOUT_MS = 2_000;
/** If a timeout fires more than this late, this process was paused or overloaded, and the response may be waiting unread. */
const MAX_TIMER_DELAY_MS = 1_000;
export const MAX_CONNECTIONS = 256;
/**
 * Maximum number of proofs that the server signs per second, for all clients together. The normal load is about 2 per second. A few hundred
 * requests arrive at once when a large clusterset learns a new address of this daemon.
 */
export const MAX_PROOFS_PER_SECOND = 500;
/** Limit per second for one client address. It is high, because many clusters can share an address behind NAT. */
export const MAX_PROOFS_PER_SOURCE = 100;

/** The result of a path check. `unknown` means that the attempt failed for a reason in this process, and says nothing about the path. */
export type Outcome =
  { readonly kind: "responded" | "unknown" } | { readonly kind: "failed"; readonly error: string };

const RESPONDED: Outcome = { kind: "responded" };
const UNKNOWN: Outcome = { kind: "unknown" };

function failed(error: string): Outcome {
  return { kind: "failed", error };
}

interface PathClientOptions {
  readonly clock: Clock;
  readonly verifier: () => Verifier;
}

/**
 * Asks other daemons to prove their identity. Each attempt opens a new connection, because an established connection would survive a new
 * firewall rule and so hide it.
 */
export class PathClient implements Disposable {
  readonly #options: PathClientOptions;
  readonly #sockets = new Set<Socket>();

  constructor(options: PathClientOptions) {
    this.#options = options;
  }

  /** Checks that a daemon of `cluster` responds at the address. Never rejects. */
  checkDaemon(cluster: ClusterId, address: HostPort): Promise<Outcome> {
    const nonce = randomBytes(NONCE_BYTES);
    return this.#attempt(address, (socket, finish) => {
      let received = Buffer.alloc(0);
      socket.write(nonce);
      socket.on("data", (bytes: Buffer) => {
        received = Buffer.concat([received, bytes]);
        if (received.length > PATH_PROOF_MAX_BYTES) finish(failed("another program responds"));
      });
      socket.on("end", () => finish(this.#verify(cluster, nonce, received)));
    });
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #attempt(
    address: HostPort,
    onConnected: (socket: Socket, finish: (outcome: Outcome) => void) => void,
  ): Promise<Outcome> {
    const { clock } = this.#options;
    return new Promise((resolve) => {
      const socket = connect(address);
      const finish = (outcome: Outcome): void => {
        resolve(outcome);
        timer[Symbol.dispose]();
        this.#sockets.delete(socket);
        socket.destroy();
      };
      const deadlineMs = clock.now() + TIMEOUT_MS;
      const timer = clock.setTimer(TIMEOUT_MS, () => {
        if (clock.now() - deadlineMs > MAX_TIMER_DELAY_MS) finish(UNKNOWN);
        else finish(failed(socket.connecting ? "connection timed out" : "connected, but no response"));
      });
      this.#sockets.add(socket);
      socket.on("connect", () => onConnected(socket, finish));
      socket.on("error", ({ code }: NodeJS.ErrnoException) => {
        const result = resultOfError(code);
        finish(result === "unknown" ? UNKNOWN : failed(RESULT_TEXTS[result]));
      });
      socket.on("close", () => finish(UNKNOWN));
    });
  }

  #verify(cluster: ClusterId, nonce: Uint8Array, response: Uint8Array): Outcome {
    if (response.length === 0) return failed("connection closed without a response");
    const { clock, verifier } = this.#options;
    try {
      const { certificate, signature } = decodePathProof(response);
      const found = verifier().identify(certificate.leaf, certificate.intermediates, clock.wall());
      if (found.kind === "refused") return failed(`the certificate is refused (${found.reason})`);
      const { identity } = found;
      if (!verifySignature(identity.publicKey, signedText(nonce), signature))
        return failed("the signature is not valid");
      if (identity.cluster === cluster) return RESPONDED;
      return failed(`cluster ${identity.cluster} responds, so the pod ranges overlap`);
    } catch (error) {
      if (!(error instanceof DaemonError)) throw error;
      return failed("another program responds");
    }
  }
}

function signedText(nonce: Uint8Array): Uint8Array {
  return Buffer.concat([SIGNED_PREFIX, nonce]);
}

interface PathServerOptions {
  readonly listen: HostPort;
  readonly identity: () => OwnIdentity;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Connection {
  readonly socket: Socket;
  readonly source: string;
  readonly activeMs: number;
}

/**
 * Responds to the path checks of other clusters. Clients are not authenticated, because the response contains only the certificate and a
 * signature.
 */
export class PathServer implements Disposable {
  readonly #options: PathServerOptions;
  readonly #server: Server = createServer((socket) => this.#accept(socket));
  readonly #connections = new OpenConnections<Connection>();
  readonly #proofs: TokenBucket;
  readonly #proofsBySource = new LRUCache<string, TokenBucket>({ max: MAX_CONNECTIONS });

  private constructor(options: PathServerOptions) {
    this.#options = options;
    this.#proofs = new TokenBucket(MAX_PROOFS_PER_SECOND, MAX_PROOFS_PER_SECOND, options.clock.now());
  }

  /** @throws DaemonError PORT_TAKEN or CONFIG_INVALID */
  static async start(options: PathServerOptions): Promise<PathServer> {
    const started = new PathServer(options);
    try {
      await once(started.#server.listen(options.listen), "listening");
    } catch (cause) {
      const isTaken = (cause as NodeJS.ErrnoException).code === "EADDRINUSE";
      const why = isTaken ? "the port is in use" : (cause as Error).message;
      const message = `Cannot listen for health checks at ${formatHostPort(options.listen)} (checks.listen): ${why}`;
      throw new DaemonError(isTaken ? "PORT_TAKEN" : "CONFIG_INVALID", message, { cause });
    }
    started.#server.on("error", (err) => options.log.warn({ err }, "cannot accept a health check"));
    return started;
  }

  get address(): HostPort {
    const { address, port } = this.#server.address() as AddressInfo;
    return { host: address, port };
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const { socket } of this.#connections) socket.destroy();
  }

  #accept(socket: Socket): void {
    const { clock } = this.#options;
    if (this.#connections.size >= MAX_CONNECTIONS) this.#evict();
    const connection = { socket, source: socket.remoteAddress ?? "", activeMs: clock.now() };
    this.#connections.add(connection);
    const timer = clock.setTimer(TIMEOUT_MS, () => socket.destroy());
    socket.on("close", () => {
      timer[Symbol.dispose]();
      this.#connections.delete(connection);
    });
    socket.on("error", () => {}); // Ignore socket errors: the client reports a failed check.
    let request = Buffer.alloc(0);
    socket.on("data", (bytes: Buffer) => {
      request = Buffer.concat([request, bytes]);
      if (request.length < NONCE_BYTES) return;
      if (request.length > NONCE_BYTES || !this.#mayProve(connection.source)) socket.destroy();
      else socket.end(this.#prove(request));
    });
  }

  #mayProve(source: string): boolean {
    const nowMs = this.#options.clock.now();
    const own =
      this.#proofsBySource.get(source) ??
      new TokenBucket(MAX_PROOFS_PER_SOURCE, MAX_PROOFS_PER_SOURCE, nowMs);
    this.#proofsBySource.set(source, own);
    return own.take(nowMs) && this.#proofs.take(nowMs);
  }

  /** Closes the oldest connection of the client that has the most, so that one client cannot lock out the others. */
  #evict(): void {
    const { busiestSource } = this.#connections;
    const oldest = this.#connections.leastActive(({ source }) => source === busiestSource)!;
    this.#connections.delete(oldest);
    oldest.socket.destroy();
  }

  #prove(nonce: Uint8Array): Uint8Array {
    const identity = this.#options.identity();
    return encodePathProof({ certificate: identity, signature: identity.sign(signedText(nonce)) });
  }
}
