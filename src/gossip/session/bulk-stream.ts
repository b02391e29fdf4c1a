import { DaemonError } from "../../model/errors.ts";
import type { ClusterId } from "../../model/names.ts";
import { decodeFrame } from "../../wire/decode-frame.ts";
import type { Links } from "../connections/links.ts";
import type { Context } from "../context/context.ts";
import type { LinkId } from "../context/effects.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Membership } from "../membership/membership.ts";
import type { Self } from "../membership/own-member.ts";
import type { Session } from "./session.ts";
import type { Sessions } from "./sessions.ts";

interface BulkStreamParts {
  readonly self: Self;
  readonly sessions: Sessions;
  readonly links: Links;
  readonly membership: Membership;
}

/**
 * The second stream of a session with a peer. It carries large transfers on its own connection. Each side first sends a hello
 * with its cluster and replica, from which the other side finds the session.
 */
export class BulkStream {
  readonly #context: Context;
  readonly #parts: BulkStreamParts;
  readonly #link: LinkId;
  readonly #cluster: ClusterId;
  readonly #helloTimeout: Timer;
  /** The session of this stream. If the peer dialed the stream, undefined until the peer's hello arrives. */
  #session: Session | undefined;
  #isOpen = false;

  /**
   * @param cluster the peer's cluster, from its certificate
   * @param session the session for which the stream was dialed; undefined if it was accepted
   */
  constructor(context: Context, parts: BulkStreamParts, link: LinkId, cluster: ClusterId, session?: Session) {
    this.#context = context;
    this.#parts = parts;
    this.#link = link;
    this.#cluster = cluster;
    this.#session = session;
    this.#helloTimeout = context.timers.create(() => parts.links.close(link, "No hello in time"));
  }

  start(): void {
    const { cluster, replica } = this.#parts.self;
    this.#context.outbox.send(this.#link, { kind: "bulkHello", cluster, replica }, false);
    this.#helloTimeout.set(this.#context.nowMs + this.#context.limits.handshakeMs);
  }

  receive(bytes: Uint8Array): void {
    if (this.#isOpen) this.#session?.receiveBulk(bytes);
    else this.#receiveHello(bytes);
  }

  writable(): void {
    if (this.#isOpen) this.#session?.bulkWritable();
  }

  stop(): void {
    this.#helloTimeout.clear();
    if (this.#isOpen) this.#session?.bulk.closed(this.#link);
    else this.#session?.bulk.failed();
  }

  #receiveHello(bytes: Uint8Array): void {
    const { sessions, links, membership } = this.#parts;
    const replica = replicaIn(bytes, this.#cluster);
    const session = sessions.with(this.#cluster).findLast(({ hello }) => hello && hello.replica === replica);
    const isOther = this.#session !== undefined && this.#session !== session;
    if (session === undefined || isOther) {
      membership.get(this.#cluster)?.sessions.bulkStreamRefused(this.#context.nowMs);
      links.close(this.#link, "This stream belongs to no open session");
      return;
    }
    this.#helloTimeout.clear();
    this.#isOpen = true;
    this.#session = session;
    session.bulk.opened(this.#link);
  }
}

const HELLO_MAX_BYTES = 256;

/** @returns the replica that the hello names, or undefined if it is not a valid hello of the cluster */
function replicaIn(bytes: Uint8Array, cluster: ClusterId): string | undefined {
  if (bytes.length > HELLO_MAX_BYTES) return undefined;
  try {
    const frame = decodeFrame(bytes);
    return frame.kind === "bulkHello" && frame.cluster === cluster ? frame.replica : undefined;
  } catch (cause) {
    if (cause instanceof DaemonError) return undefined;
    throw cause;
  }
}
