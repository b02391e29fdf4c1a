import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { type Logger, pino } from "pino";
import type { Authority, KeyPair } from "../../src/certificates/authority.ts";
import type {
  Accept,
  DialTarget,
  Link,
  LinkEnd,
  LinkListener,
  LinkPeer,
  Transport,
} from "../../src/gossip/context/transport.ts";
import { GrpcClient } from "../../src/grpc/client.ts";
import type { GrpcLimits } from "../../src/grpc/grpc-limits.ts";
import type { ExpiredLinks } from "../../src/grpc/open-links.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { TlsCredentials } from "../../src/grpc/tls-credentials.ts";
import { type ClusterId, parseClusterId } from "../../src/model/names.ts";
import { formatHostPort } from "../../src/model/network/host-port.ts";
import { type Clock, systemClock } from "../../src/runtime/clock.ts";

export const naming = { trustDomain: "causeway.dev", clusterset: "shop" };

/** A directory with a certificate, its key and CAs, as a Secret and a ConfigMap are mounted. */
export class CredentialFiles implements AsyncDisposable {
  readonly directory: string;
  readonly pairFiles: { readonly certificateFile: string; readonly keyFile: string };
  readonly caFile: string;

  private constructor(directory: string) {
    this.directory = directory;
    this.pairFiles = { certificateFile: join(directory, "tls.crt"), keyFile: join(directory, "tls.key") };
    this.caFile = join(directory, "ca.crt");
  }

  static async create(pair: KeyPair, caPem: string): Promise<CredentialFiles> {
    const files = new CredentialFiles(await mkdtemp(join(tmpdir(), "causeway-")));
    await Promise.all([files.writePair(pair), writeFile(files.caFile, caPem)]);
    return files;
  }

  async writePair({ certificatePem, keyPem }: KeyPair): Promise<void> {
    const { certificateFile, keyFile } = this.pairFiles;
    await Promise.all([writeFile(certificateFile, certificatePem), writeFile(keyFile, keyPem)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.directory, { recursive: true });
  }
}

/** Records the events of a link, and lets tests wait for them. */
export class RecordingListener implements LinkListener {
  readonly frames: Uint8Array[] = [];
  /** Rejects when the link ends before it opens. */
  readonly opening: Promise<LinkPeer>;
  readonly ending: Promise<LinkEnd>;
  drainedCount = 0;
  readonly #opened: (peer: LinkPeer) => void;
  readonly #notOpened: (error: Error) => void;
  readonly #closed: (end: LinkEnd) => void;
  #waiting: { readonly count: number; readonly resolve: () => void }[] = [];

  constructor() {
    const opening = Promise.withResolvers<LinkPeer>();
    const ending = Promise.withResolvers<LinkEnd>();
    this.opening = opening.promise;
    this.ending = ending.promise;
    this.#opened = opening.resolve;
    this.#notOpened = opening.reject;
    this.opening.catch(() => {}); // Prevents an unhandled rejection in tests that do not wait for it.
    this.#closed = ending.resolve;
  }

  opened(peer: LinkPeer): void {
    this.#opened(peer);
  }

  frame(bytes: Uint8Array): void {
    this.frames.push(bytes);
    this.#waiting = this.#waiting.filter(({ count, resolve }) => {
      if (this.frames.length < count) return true;
      resolve();
      return false;
    });
  }

  drained(): void {
    this.drainedCount += 1;
  }

  closed(end: LinkEnd): void {
    this.#notOpened(new Error(`closed: ${inspect(end)}`));
    this.#closed(end);
  }

  /** Resolves when `count` frames have arrived. */
  framesAtLeast(count: number): Promise<void> {
    if (this.frames.length >= count) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ count, resolve }));
  }
}

/** A stream that a peer accepted. */
export interface Accepted {
  readonly peer: LinkPeer;
  readonly channel: "session" | "bulk";
  readonly link: Link;
  readonly listener: RecordingListener;
}

export interface PeerOptions {
  readonly cluster: string;
  /** Default: `naming.clusterset`. */
  readonly clusterset?: string;
  readonly authority: Authority;
  /** Certificate and key. Default: issued by `authority`. */
  readonly pair?: KeyPair;
  /** Trusted CAs. Default: `authority`, for all clusters. */
  readonly trust?: readonly {
    readonly authority: Pick<Authority, "certificatePem">;
    readonly clusters: readonly (ClusterId | "*")[];
  }[];
  readonly limits?: Partial<GrpcLimits>;
  readonly clock?: Clock;
  readonly log?: Logger;
  readonly accept?: Accept;
  readonly expiredLinks?: ExpiredLinks;
  /** Address on which the server listens. Default: 127.0.0.1. */
  readonly host?: string;
}

/** A peer with real gRPC: certificate files, credentials, a server and a client. */
export interface Peer extends AsyncDisposable {
  readonly files: CredentialFiles;
  readonly credentials: TlsCredentials;
  readonly server: GrpcServer;
  readonly transport: Transport;
  readonly address: string;
  /** Streams accepted so far. */
  readonly accepted: readonly Accepted[];
  /** Resolves with the next accepted stream. */
  nextAccepted(): Promise<Accepted>;
  dial(target: Partial<DialTarget> & { readonly address: string }): {
    readonly link: Link;
    readonly listener: RecordingListener;
  };
}

export const silentLog: Logger = pino({ level: "silent" });

/** Time limits for tests with the system clock. They are long, so that a busy machine does not exceed them. */
const REAL_TIME_LIMITS = { dialTimeoutMs: 100_000, handshakeTimeoutMs: 100_000 };

export async function startPeer(options: PeerOptions): Promise<Peer> {
  const { authority, clock = systemClock, log = silentLog, expiredLinks = "close" } = options;
  const { host = "127.0.0.1", clusterset = naming.clusterset } = options;
  const limits = { ...(clock === systemClock ? REAL_TIME_LIMITS : {}), ...options.limits };
  const cluster = parseClusterId(options.cluster);
  await using parts = new AsyncDisposableStack();
  const pair = options.pair ?? (await authority.issueCluster({ ...naming, clusterset, cluster }));
  const files = parts.use(await CredentialFiles.create(pair, authority.certificatePem));
  const trust = await Promise.all(
    (options.trust ?? [{ authority, clusters: ["*" as const] }]).map(
      async ({ authority, clusters }, index) => {
        const caFile = index === 0 ? files.caFile : join(files.directory, `ca-${index}.crt`);
        await writeFile(caFile, authority.certificatePem);
        return { caFile, clusters };
      },
    ),
  );
  const credentials = parts.use(
    await TlsCredentials.load({ ...files.pairFiles, ...naming, clusterset, cluster, trust, clock, log }),
  );
  const accepted: Accepted[] = [];
  let waiting: ((accepted: Accepted) => void)[] = [];
  const accept: Accept = (peer, channel, link) => {
    const stream = { peer, channel, link, listener: new RecordingListener() };
    accepted.push(stream);
    for (const resolve of waiting) resolve(stream);
    waiting = [];
    return stream.listener;
  };
  const listen = { host, port: 0 };
  const server = parts.use(
    await GrpcServer.start({
      listen,
      credentials,
      accept: options.accept ?? accept,
      limits,
      clock,
      log,
      expiredLinks,
    }),
  );
  const transport = parts.use(new GrpcClient({ credentials, limits, clock, expiredLinks }));
  const ending = parts.move();
  return {
    files,
    credentials,
    server,
    transport,
    address: formatHostPort(server.address),
    accepted,
    nextAccepted: () => new Promise((resolve) => waiting.push(resolve)),
    dial: (target) => {
      const listener = new RecordingListener();
      return { link: transport.dial({ channel: "session", ...target }, listener), listener };
    },
    [Symbol.asyncDispose]: () => ending.disposeAsync(),
  };
}
