import type {
  Channel,
  Delivery,
  DialTarget,
  Link,
  LinkEnd,
  LinkListener,
  LinkPeer,
} from "../../../src/gossip/context/transport.ts";
import type { ProblemCode } from "../../../src/model/problems.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { Acknowledgements, handshakeMs, resentAfterMs } from "./tcp.ts";
import type { Timeline } from "./timeline.ts";

/** Network path from one host to another. */
export interface Path {
  /** One-way latency. */
  latencyMs: number;
  /** Maximum of the random addition to the latency. */
  jitterMs: number;
  /** Ratio of lost packets. A lost packet is sent again, and delays all data after it. */
  lossRatio: number;
  bytesPerMs: number;
  /** While this is true, nothing arrives. The data is delivered afterwards. */
  isCut: boolean;
}

/** A link whose `delivery` is synchronous, because the simulator cannot wait for a promise. */
export interface SimLink extends Link {
  delivery(): Delivery;
}

/** The functions of a host that the network uses. */
export interface Host {
  readonly name: string;
  /** Accepts or refuses a connection. */
  accept(
    from: LinkPeer,
    channel: Channel,
    link: SimLink,
  ): LinkListener | { readonly kind: "refused"; readonly reason: ProblemCode; readonly message: string };
  /** The host's certificate in the TLS handshake. */
  identity(): Pick<LinkPeer, "cluster" | "leaf" | "notAfterMs">;
  /** Whether the host accepts a peer's certificate. The host checks the validity with its own clock. */
  trusts(peer: Pick<LinkPeer, "leaf">): boolean;
  /** Whether a process listens. */
  readonly isListening: boolean;
  /** Whether other hosts can dial this one. False for a host behind NAT. */
  readonly isReachable: boolean;
  /** Runs a task. While the process is paused, the task waits. */
  run(task: () => void): void;
}

const PACKET_BYTES = 1_400;
/** A link with more queued data applies backpressure. */
const BUFFER_BYTES = 64 * 1024;
const DIAL_TIMEOUT_MS = 3_000;

/** Ordered, reliable streams between hosts, with latency and faults. */
export class Network {
  readonly #timeline: Timeline;
  readonly #random: Random;
  readonly #hosts = new Map<string, Host>();
  readonly #paths = new Map<string, Path>();
  readonly #streams = new Set<Stream>();
  /** The values of a path without faults. */
  readonly usual: Path;

  readonly #latencyOf: ((from: string, to: string) => number) | undefined;

  /** @param latencyOf one-way latency. Default: `usual.latencyMs`. */
  constructor(
    timeline: Timeline,
    random: Random,
    usual: Omit<Path, "isCut">,
    latencyOf?: (from: string, to: string) => number,
  ) {
    this.#latencyOf = latencyOf;
    this.#timeline = timeline;
    this.#random = random;
    this.usual = { ...usual, isCut: false };
  }

  /** @param name new connections to this name lead to the host */
  add(host: Host, name = host.name): void {
    this.#hosts.set(name, host);
  }

  path(from: string, to: string): Path {
    const key = `${from} ${to}`;
    const path = this.#paths.get(key) ?? this.#newPath(from, to);
    this.#paths.set(key, path);
    return path;
  }

  #newPath(from: string, to: string): Path {
    return { ...this.usual, ...(this.#latencyOf && { latencyMs: this.#latencyOf(from, to) }) };
  }

  /** Sets the ratio of lost packets on all paths. */
  lose(ratio: number): void {
    for (const path of [this.usual, ...this.#paths.values()]) path.lossRatio = ratio;
  }

  /** Resets a path to its initial values, and ends its cut. */
  restore(from: string, to: string): void {
    Object.assign(this.path(from, to), this.#newPath(from, to));
    this.heal(from, to);
  }

  /** Ends a cut, and delivers the data that was sent during it. */
  heal(from: string, to: string): void {
    this.path(from, to).isCut = false;
    for (const stream of this.#streams) stream.flush(from, to);
  }

  dial(from: Host, target: DialTarget, listener: LinkListener): SimLink {
    const to = this.#hosts.get(target.address.slice(0, target.address.lastIndexOf(":")));
    const stream = new Stream(this.#timeline, (a, b) => this.path(a, b), this.#random, from, to);
    this.#streams.add(stream);
    stream.open(target, listener, () => this.#streams.delete(stream));
    return stream.dialerEnd;
  }

  /** For each open connection: when the first of its two certificates expires. */
  get expiriesMs(): readonly number[] {
    return [...this.#streams].flatMap(({ notAfterMs }) => notAfterMs ?? []);
  }

  /** Resets all connections between two hosts. Both sides receive an error. */
  reset(a: string, b: string): void {
    for (const stream of this.#streams) if (stream.joins(a, b)) stream.fail("Connection reset");
  }

  /** Data on existing connections is lost from now on, without an error on either side. */
  blackhole(from: string, to: string): void {
    for (const stream of this.#streams) stream.blackhole(from, to);
  }

  /** Ends the connections of a process that has ended. If only the process failed, and not its host, peers receive an error. */
  crashed(host: string, isSilent: boolean): void {
    for (const stream of this.#streams) stream.crashed(host, isSilent);
  }
}

interface Direction {
  readonly from: Host;
  readonly to: Host;
  readonly path: Path;
  listener: LinkListener | undefined;
  lastArrivalMs: number;
  readonly acknowledgements: Acknowledgements;
  queuedBytes: number;
  wantsDrain: boolean;
  isBlackholed: boolean;
  /** Deliveries that wait until the path is no longer cut. */
  readonly held: (() => void)[];
}

class Stream {
  /** Undefined until the stream is open, and once a side has closed it. */
  notAfterMs: number | undefined;
  readonly #timeline: Timeline;
  readonly #pathOf: (from: string, to: string) => Path;
  readonly #random: Random;
  readonly #from: Host;
  readonly #to: Host | undefined;
  readonly #directions: Direction[] = [];
  /** Whether the other host has accepted the stream. */
  #isOpen = false;
  /** Whether the dialer has received the answer. */
  #isAnswered = false;
  #hasEnded = false;
  #onEnd: () => void = () => {};
  #dialer: LinkListener | undefined;
  readonly #deadFor = new Set<Host>();

  constructor(
    timeline: Timeline,
    pathOf: (from: string, to: string) => Path,
    random: Random,
    from: Host,
    to: Host | undefined,
  ) {
    this.#timeline = timeline;
    this.#pathOf = pathOf;
    this.#random = random;
    this.#from = from;
    this.#to = to;
  }

  get dialerEnd(): SimLink {
    return this.#endOf(0);
  }

  joins(a: string, b: string): boolean {
    const names = [this.#from.name, this.#to?.name];
    return names.includes(a) && names.includes(b);
  }

  open(target: DialTarget, listener: LinkListener, onEnd: () => void): void {
    this.#dialer = listener;
    this.#onEnd = onEnd;
    const to = this.#to;
    this.#timeline.after(DIAL_TIMEOUT_MS, () => this.#from.run(() => this.#timedOut()));
    if (to === undefined || !to.isReachable) return;
    const { latencyMs, lossRatio } = this.#pathOf(this.#from.name, to.name);
    const isLost = (): boolean => lossRatio > 0 && this.#random() < lossRatio;
    this.#timeline.after(handshakeMs(latencyMs, isLost), () => this.#handshake(target, to));
  }

  /**
   * Ends a dial whose answer is late or lost, even if the other host has accepted it. A real `Transport` does the same. The
   * core relies on this, because it does not dial a peer again before the previous dial has ended.
   */
  #timedOut(): void {
    if (this.#isAnswered || this.#hasEnded) return;
    const error = new Error("Dial timed out");
    if (this.#isOpen) this.#close(0, error.message);
    else this.#end();
    this.#dialer?.closed({ kind: "failed", error });
  }

  #handshake(target: DialTarget, to: Host): void {
    const isCut =
      this.#pathOf(this.#from.name, to.name).isCut || this.#pathOf(to.name, this.#from.name).isCut;
    if (this.#hasEnded || isCut) return;
    if (!to.isListening) {
      this.#refuse({ kind: "failed", error: new Error("Connection refused") });
      return;
    }
    // A paused process completes its handshakes when it resumes.
    to.run(() => this.#accept(target, to));
  }

  #accept(target: DialTarget, to: Host): void {
    if (this.#hasEnded) return;
    const found = to.identity();
    if (target.expect !== undefined && found.cluster !== target.expect) {
      this.#refuse({ kind: "refused", reason: "WrongCluster", message: `found ${found.cluster}` });
      return;
    }
    const dialer = this.#from.identity();
    if (!this.#from.trusts(found) || !to.trusts(dialer)) {
      this.#refuse({ kind: "refused", reason: "CertificateExpired", message: "A certificate or a clock" });
      return;
    }
    const caller = { ...dialer, ownLeaf: found.leaf, remoteAddress: `${this.#from.name}:0` };
    const answer = to.accept(caller, target.channel, this.#endOf(1));
    if ("kind" in answer) {
      this.#refuse({ kind: "refused", reason: answer.reason, message: answer.message });
      return;
    }
    this.#isOpen = true;
    this.notAfterMs = Math.min(found.notAfterMs, dialer.notAfterMs);
    this.#directions.push(
      newDirection(this.#from, to, this.#pathOf(this.#from.name, to.name), answer),
      newDirection(to, this.#from, this.#pathOf(to.name, this.#from.name), this.#dialer),
    );
    this.#deliver(1, 0, () => {
      this.#isAnswered = true;
      this.#dialer?.opened({ ...found, ownLeaf: dialer.leaf, remoteAddress: target.address });
    });
  }

  #refuse(end: LinkEnd): void {
    this.#end();
    this.#from.run(() => this.#dialer?.closed(end));
  }

  /** @param side 0 for the dialer's end, 1 for the other */
  #endOf(side: 0 | 1): SimLink {
    return {
      send: (frame) => {
        const direction = this.#directions[side];
        if (direction === undefined) return false;
        if (this.#isBlocked)
          direction.acknowledgements.sent(this.#timeline.nowMs, Infinity, direction.path.latencyMs);
        if (this.#hasEnded) return false;
        direction.queuedBytes += frame.length;
        const copy = Buffer.from(frame); // The two sides must not share memory.
        this.#deliver(side, frame.length, () => {
          direction.queuedBytes -= frame.length;
          direction.listener?.frame(copy);
          if (!direction.wantsDrain || direction.queuedBytes > BUFFER_BYTES / 2) return;
          direction.wantsDrain = false;
          const back = this.#directions[1 - side];
          direction.from.run(() => back?.listener?.drained());
        });
        direction.wantsDrain ||= direction.queuedBytes > BUFFER_BYTES;
        return !direction.wantsDrain;
      },
      close: (reason) => this.#close(side, reason),
      delivery: () => this.#directions[side]?.acknowledgements.at(this.#timeline.nowMs) ?? "unknown",
    };
  }

  #close(side: 0 | 1, reason: string): void {
    if (this.#hasEnded) return;
    const direction = this.#directions[side];
    if (direction === undefined) {
      this.#end();
      return;
    }
    this.#deadFor.add(direction.from);
    this.notAfterMs = undefined;
    this.#deliver(side, 0, () => {
      this.#end();
      direction.listener?.closed({ kind: "closed", reason });
    });
  }

  fail(message: string): void {
    if (this.#hasEnded) return;
    const directions = [...this.#directions];
    if (!this.#isOpen) {
      this.#refuse({ kind: "failed", error: new Error(message) });
      return;
    }
    this.#end();
    for (const { to, listener } of directions) {
      if (!this.#deadFor.has(to))
        to.run(() => listener?.closed({ kind: "failed", error: new Error(message) }));
    }
  }

  blackhole(from: string, to: string): void {
    for (const direction of this.#directions) {
      if (direction.from.name === from && direction.to.name === to) direction.isBlackholed = true;
    }
  }

  crashed(host: string, isSilent: boolean): void {
    if (this.#from.name !== host && this.#to?.name !== host) return;
    const dead = this.#from.name === host ? this.#from : this.#to!;
    this.#deadFor.add(dead);
    if (!this.#isOpen || isSilent) {
      if (this.#from === dead) this.#end();
      this.blackhole(this.#from.name, this.#to?.name ?? "");
      this.blackhole(this.#to?.name ?? "", this.#from.name);
      return;
    }
    const side = this.#from === dead ? 0 : 1;
    this.#deliver(side, 0, () => this.fail("Connection reset by peer"));
  }

  flush(from: string, to: string): void {
    for (const direction of this.#directions) {
      if (direction.from.name !== from || direction.to.name !== to) continue;
      if (!this.#isBlocked) for (const each of this.#directions) each.acknowledgements.reset();
      const held = direction.held.splice(0);
      for (const send of held) send();
    }
  }

  /** Whether data or its acknowledgement cannot arrive. */
  get #isBlocked(): boolean {
    return this.#directions.some(({ isBlackholed, path }) => isBlackholed || path.isCut);
  }

  #deliver(side: 0 | 1, sizeBytes: number, arrive: () => void): void {
    const direction = this.#directions[side]!;
    const { path } = direction;
    if (direction.isBlackholed) return;
    if (path.isCut) {
      direction.held.push(() => this.#deliver(side, sizeBytes, arrive));
      return;
    }
    const delayMs = path.latencyMs + this.#random() * path.jitterMs + sizeBytes / path.bytesPerMs;
    const lostMs = this.#lostMs(path, Math.ceil(sizeBytes / PACKET_BYTES) || 1);
    const arrivalMs = Math.max(this.#timeline.nowMs + delayMs + lostMs, direction.lastArrivalMs);
    direction.lastArrivalMs = arrivalMs;
    direction.acknowledgements.sent(this.#timeline.nowMs, arrivalMs, path.latencyMs);
    this.#timeline.at(arrivalMs, () => {
      if (direction.isBlackholed || this.#hasEnded) return;
      if (path.isCut) {
        direction.held.push(() => direction.to.run(arrive));
        return;
      }
      if (!this.#deadFor.has(direction.to)) direction.to.run(arrive);
    });
  }

  #lostMs({ lossRatio, latencyMs }: Path, packets: number): number {
    let worstMs = 0;
    for (let packet = 0; packet < packets; packet += 1)
      worstMs = Math.max(
        worstMs,
        resentAfterMs(latencyMs, () => this.#random() < lossRatio),
      );
    return worstMs;
  }

  #end(): void {
    this.#hasEnded = true;
    this.#onEnd();
  }
}

function newDirection(from: Host, to: Host, path: Path, listener: LinkListener | undefined): Direction {
  return {
    from,
    to,
    path,
    listener,
    lastArrivalMs: 0,
    acknowledgements: new Acknowledgements(),
    queuedBytes: 0,
    wantsDrain: false,
    isBlackholed: false,
    held: [],
  };
}
