import type { Authority } from "../../src/certificates/authority.ts";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import type { Link, LinkEnd, LinkListener, Transport } from "../../src/gossip/context/transport.ts";
import { FlushRate } from "../../src/gossip/logs/flush-rate.ts";
import { GrpcClient } from "../../src/grpc/client.ts";
import { TlsCredentials } from "../../src/grpc/tls-credentials.ts";
import { type ClusterId, parseClusterId } from "../../src/model/names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import type { Frame, Hello } from "../../src/wire/frames.ts";
import { Origin } from "../../test/gossip/origin.ts";
import { exportState } from "../../test/sim/world/exports.ts";
import { CredentialFiles } from "../../test/support/grpc-peer.ts";
import { silentLog } from "../../test/support/silent-log.ts";
import { type BulkChunk, SimulatedBulk } from "./simulated-bulk.ts";

type OwnFrame = Exclude<Frame, { kind: "unknown" }>;

/** Heartbeat interval of a daemon with more than 32 sessions. */
const HEARTBEAT_MS = 2_500;
const SERVICES = 10;
/** Advertised address of the peer. The daemon never dials it, because the peer keeps its session open. */
const ADDRESS = "127.0.0.1:9";
const REPLICA = "posed";

export interface SimulatedPeerOptions {
  readonly number: number;
  readonly authority: Authority;
  readonly trustDomain: string;
  readonly clusterset: string;
  /** Certificate of the CA that issued the daemon's certificate. */
  readonly caPem: string;
  readonly endpoints: number;
  /**
   * Returns the log that {@link SimulatedPeer.sendSnapshot} sends. Without this option, the peer publishes ten services, and
   * {@link SimulatedPeer.change} changes their endpoints.
   */
  readonly snapshot?: (log: Origin) => readonly BulkChunk[];
  /** Called when the daemon has acknowledged a flush. `ms` is the time since the first change in this flush. */
  readonly onAcknowledged: (ms: number) => void;
}

/** A simulated cluster. It sends signed records over a real connection, but has no API server and no pods. */
export class SimulatedPeer implements LinkListener {
  readonly #options: SimulatedPeerOptions;
  readonly #log: Origin;
  readonly #transport: Transport;
  #link: Link | undefined;
  #address: string | undefined;
  readonly #parts: AsyncDisposable;
  readonly #ready: boolean[];
  #beating: NodeJS.Timeout | undefined;
  readonly #pace = new FlushRate(GOSSIP_LIMITS, performance.now());
  #flushing: NodeJS.Timeout | undefined;
  /** Services that changed since the last flush. */
  readonly #changed = new Set<number>();
  /** Time of the first change in each flush that the daemon has not acknowledged, by seq. */
  readonly #changedAtMs = new Map<bigint, number>();
  readonly #snapshot: readonly BulkChunk[];
  #beat = 0n;
  end: string | undefined;

  private constructor(
    options: SimulatedPeerOptions,
    log: Origin,
    transport: Transport,
    parts: AsyncDisposable,
  ) {
    this.#options = options;
    this.#log = log;
    this.#parts = parts;
    this.#ready = Array.from({ length: options.endpoints }, () => true);
    this.#transport = transport;
    this.#snapshot = options.snapshot?.(log) ?? [];
  }

  static async create(options: SimulatedPeerOptions): Promise<SimulatedPeer> {
    const { authority, number, trustDomain, clusterset, caPem } = options;
    const naming = { trustDomain, clusterset, cluster: parseClusterId(`posed-${number}`) };
    await using parts = new AsyncDisposableStack();
    const files = parts.use(await CredentialFiles.create(await authority.issueCluster(naming), caPem));
    const trust = [{ caFile: files.caFile, clusters: ["*" as const] }];
    const credentials = parts.use(
      await TlsCredentials.load({
        ...files.pairFiles,
        ...naming,
        trust,
        clock: systemClock,
        log: silentLog,
      }),
    );
    const transport = parts.use(new GrpcClient({ credentials, clock: systemClock }));
    const log = new Origin(naming.cluster, { clusterset, identity: credentials.current.identity });
    return new SimulatedPeer(options, log, transport, parts.move());
  }

  /** Dials the daemon. */
  connect(address: string): this {
    this.#address = address;
    this.#link = this.#transport.dial({ address, channel: "session" }, this);
    return this;
  }

  /** Whether a session was opened. */
  get isConnected(): boolean {
    return this.#beating !== undefined;
  }

  /**
   * Changes the readiness of `count` random endpoints. The changes are sent in batches, as often as a daemon would send them.
   */
  change(count: number): void {
    const { endpoints } = this.#options;
    for (let changed = 0; changed < count; changed += 1) {
      const at = Math.floor(Math.random() * endpoints);
      this.#ready[at] = !this.#ready[at];
      this.#changed.add(at % SERVICES);
    }
    const nowMs = performance.now();
    this.#flushing ??= setTimeout(() => this.#flush(nowMs), this.#pace.nextMs(nowMs) - nowMs);
  }

  /** Sends the peer's snapshot as fast as the daemon accepts it. */
  sendSnapshot(): void {
    this.#changedAtMs.set(this.#log.seq, performance.now());
    const hello = { kind: "bulkHello", cluster: this.#cluster, replica: REPLICA } as const;
    const bulk = new SimulatedBulk(hello, this.#snapshot, (why) => {
      this.end ??= why;
    });
    bulk.begin(this.#transport, this.#address!);
  }

  opened(): void {
    this.#send(this.#hello(), { kind: "helloAck", protocol: 1, features: [] });
    if (this.#options.snapshot === undefined) {
      for (let service = 0; service < SERVICES; service += 1) this.#publish(service);
      this.#log.flush();
      this.#send(this.#log.snapshot());
    }
    this.#beating = setInterval(() => this.#live(), HEARTBEAT_MS);
  }

  frame(bytes: Uint8Array): void {
    const frame = decodeFrame(bytes);
    if (frame.kind === "goAway" || frame.kind === "nack") this.end = `${frame.kind}: ${frame.message}`;
    if (frame.kind !== "ack") return;
    for (const { log, mark } of frame.held) if (log.origin === this.#cluster) this.#taken(mark.seq);
  }

  drained(): void {}

  closed(end: LinkEnd): void {
    if (!this.isConnected && this.#address !== undefined) {
      this.connect(this.#address); // A busy daemon may not answer in time. A real peer dials again, too.
      return;
    }
    this.end ??= `The connection ended: ${end.kind === "failed" ? end.error.message : end.reason}`;
    clearInterval(this.#beating);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#beating);
    clearTimeout(this.#flushing);
    this.#link?.close("enough");
    await this.#parts[Symbol.asyncDispose]();
  }

  get #cluster(): ClusterId {
    return this.#log.cluster;
  }

  /** @param sinceMs time of the first change in this flush */
  #flush(sinceMs: number): void {
    this.#flushing = undefined;
    for (const service of this.#changed) this.#publish(service);
    this.#pace.flushed(performance.now(), this.#changed.size);
    this.#changed.clear();
    const before = this.#log.mark;
    this.#log.flush();
    this.#changedAtMs.set(this.#log.seq, sinceMs);
    this.#send(this.#log.after(before));
  }

  #taken(upTo: bigint): void {
    for (const [seq, atMs] of this.#changedAtMs) {
      if (seq > upTo) return;
      this.#changedAtMs.delete(seq);
      this.#options.onAcknowledged(performance.now() - atMs);
    }
  }

  /**
   * Publishes a service in a namespace that the daemon's cluster does not have. The daemon resolves the service, but writes no
   * objects for it.
   */
  #publish(service: number): void {
    const { number, endpoints } = this.#options;
    const own: { number: number; ready: boolean }[] = [];
    for (let at = service; at < endpoints; at += SERVICES)
      own.push({ number: number * endpoints + at, ready: this.#ready[at]! });
    const name = `posed-${number}/service-${service}`;
    this.#log.store.publish(exportState(this.#cluster, name, { port: 80, endpoints: own }));
  }

  #send(...frames: readonly OwnFrame[]): void {
    for (const frame of frames) this.#link?.send(encodeFrame(frame));
  }

  #live(): void {
    this.#beat += 1n;
    const number = this.#beat;
    this.#send({
      kind: "heartbeat",
      number,
      echo: 0n,
      received: 0n,
      echoAgeUs: 0,
      intervalMs: HEARTBEAT_MS,
    });
  }

  #hello(): Hello {
    const { leaf, intermediates } = this.#log.head().certificate;
    const cluster = this.#cluster;
    const { instanceUid } = this.#log;
    const nowhere = { region: "", zone: "", network: "" };
    return {
      kind: "hello",
      protocolMin: 1,
      protocolMax: 1,
      features: [],
      clusterset: this.#options.clusterset,
      cluster,
      instanceUid,
      replica: REPLICA,
      limits: { frameBytes: 1_048_576, stagingBytes: 8_388_608, creditBytes: 1_048_576 },
      certificate: { leaf, intermediates },
      member: {
        cluster,
        instanceUid,
        addresses: [ADDRESS],
        ...nowhere,
        state: "alive",
        drainSeconds: 0,
        softwareVersion: REPLICA,
      },
      held: [],
    };
  }
}
