import type { Link } from "../../src/gossip/context/transport.ts";
import { GrpcClient } from "../../src/grpc/client.ts";
import { TlsCredentials } from "../../src/grpc/tls-credentials.ts";
import type { ClusterId } from "../../src/model/names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import type { OwnIdentity } from "../../src/trust/identity.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import type { Frame, Hello } from "../../src/wire/frames.ts";
import { Origin } from "../gossip/origin.ts";
import { RecordingListener } from "./grpc-peer.ts";
import { silentLog } from "./silent-log.ts";

export interface MaliciousPeerOptions {
  readonly cluster: ClusterId;
  readonly trustDomain: string;
  readonly clusterset: string;
  readonly certificateFile: string;
  readonly keyFile: string;
  readonly caFile: string;
}

type OwnFrame = Exclude<Frame, { kind: "unknown" }>;

const HEARTBEAT_MS = 500;
/** A longer interval is announced, so that the session survives while the test's process builds a large log. */
const ANNOUNCED_MS = 5_000;

/** A malicious member with a valid certificate. It sends the frames that a test chooses, over real connections. */
export class MaliciousPeer implements AsyncDisposable {
  readonly identity: OwnIdentity;
  /** Log of the malicious member itself. */
  readonly log: Origin;
  readonly #options: MaliciousPeerOptions;
  readonly #transport: GrpcClient;
  readonly #parts: AsyncDisposable;

  private constructor(
    options: MaliciousPeerOptions,
    identity: OwnIdentity,
    transport: GrpcClient,
    parts: AsyncDisposable,
  ) {
    this.#options = options;
    this.identity = identity;
    this.#transport = transport;
    this.#parts = parts;
    this.log = new Origin(options.cluster, { clusterset: options.clusterset, identity });
  }

  static async create(options: MaliciousPeerOptions): Promise<MaliciousPeer> {
    await using parts = new AsyncDisposableStack();
    const trust = [{ caFile: options.caFile, clusters: ["*" as const] }];
    const credentials = parts.use(
      await TlsCredentials.load({ ...options, trust, clock: systemClock, log: silentLog }),
    );
    const transport = parts.use(new GrpcClient({ credentials, clock: systemClock }));
    return new MaliciousPeer(options, credentials.current.identity, transport, parts.move());
  }

  /** Opens a session. @throws Error if the peer refuses the connection */
  async connect(address: string, hello: Partial<Hello> = {}): Promise<MaliciousSession> {
    const listener = new RecordingListener();
    const link = this.#transport.dial({ address, channel: "session" }, listener);
    await listener.opening;
    const session = new MaliciousSession(link, listener);
    session.send({ ...this.#hello(), ...hello }, { kind: "helloAck", protocol: 1, features: [] });
    return session;
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#parts[Symbol.asyncDispose]();
  }

  #hello(): Hello {
    const { cluster, clusterset } = this.#options;
    const { leaf, intermediates } = this.identity;
    const { instanceUid } = this.log;
    return {
      kind: "hello",
      protocolMin: 1,
      protocolMax: 1,
      features: [],
      clusterset,
      cluster,
      instanceUid,
      replica: "liar",
      limits: { frameBytes: 1_048_576, stagingBytes: 8_388_608, creditBytes: 1_048_576 },
      certificate: { leaf, intermediates },
      member: {
        cluster,
        instanceUid,
        addresses: [],
        region: "",
        zone: "",
        network: "",
        state: "alive",
        drainSeconds: 0,
        softwareVersion: "liar",
      },
      held: [],
    };
  }
}

/** A session with one daemon. It sends heartbeats until the session ends. */
export class MaliciousSession {
  readonly ending: RecordingListener["ending"];
  readonly #link: Link;
  readonly #listener: RecordingListener;
  readonly #heartbeatTimer: NodeJS.Timeout;
  #heartbeatNumber = 0n;

  constructor(link: Link, listener: RecordingListener) {
    this.#link = link;
    this.#listener = listener;
    this.ending = listener.ending;
    this.#heartbeatTimer = setInterval(() => this.#sendHeartbeat(), HEARTBEAT_MS);
    void listener.ending.then(() => clearInterval(this.#heartbeatTimer));
  }

  send(...frames: readonly OwnFrame[]): void {
    for (const frame of frames) this.sendBytes(encodeFrame(frame));
  }

  sendBytes(bytes: Uint8Array): void {
    this.#link.send(bytes);
  }

  /** All received frames. */
  get received(): readonly Frame[] {
    return this.#listener.frames.map(decodeFrame);
  }

  close(): void {
    this.#link.close("enough");
  }

  #sendHeartbeat(): void {
    this.#heartbeatNumber += 1n;
    const number = this.#heartbeatNumber;
    this.send({ kind: "heartbeat", number, echo: 0n, received: 0n, echoAgeUs: 0, intervalMs: ANNOUNCED_MS });
  }
}
