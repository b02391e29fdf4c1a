import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ClientHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import type { DialTarget, Link, LinkListener, Transport } from "../gossip/context/transport.ts";
import { DaemonError } from "../model/errors.ts";
import type { Clock } from "../runtime/clock.ts";
import { Dial } from "./dial.ts";
import { parseAddress } from "./dial-address.ts";
import { GRPC_LIMITS, type GrpcLimits } from "./grpc-limits.ts";
import { type ExpiredLinks, OpenLinks } from "./open-links.ts";
import type { TlsCredentials } from "./tls-credentials.ts";

interface GrpcClientOptions {
  readonly credentials: TlsCredentials;
  readonly clock: Clock;
  readonly limits?: Partial<GrpcLimits>;
  /** Default: `close`. */
  readonly expiredLinks?: ExpiredLinks;
}

/** Dials peers, with a separate connection for each link. Disposing the client closes its links after their queues are sent. */
export class GrpcClient implements Transport, AsyncDisposable {
  readonly credentials: TlsCredentials;
  readonly clock: Clock;
  readonly limits: GrpcLimits;
  readonly openLinks: OpenLinks;
  /** The dial to which a new socket or stream belongs: grpc-js creates both in the async context of the call. */
  readonly context = new AsyncLocalStorage<Dial | undefined>();
  readonly #dials = new Set<Dial>();
  #closing: AbortController | undefined;

  constructor({ credentials, clock, limits, expiredLinks = "close" }: GrpcClientOptions) {
    this.credentials = credentials;
    this.clock = clock;
    this.limits = { ...GRPC_LIMITS, ...limits };
    this.openLinks = new OpenLinks(credentials, clock, this.limits, expiredLinks);
    subscribe("net.client.socket", this.#onSocket);
    subscribe("http2.client.stream.created", this.#onStream);
  }

  dial(target: DialTarget, listener: LinkListener): Link {
    const address = parseAddress(target.address);
    if (address === undefined)
      return failedLink(listener, `address must be host:port: got ${JSON.stringify(target.address)}`);
    if (this.#closing !== undefined) return failedLink(listener, "shutting down");
    const dial = new Dial(this, target, address, listener);
    this.#dials.add(dial);
    return dial.link;
  }

  /** Called when the link of a dial has ended. */
  removeDial(dial: Dial): void {
    this.#dials.delete(dial);
    if (this.#dials.size === 0) this.#closing?.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closing = new AbortController();
    this.#closing = closing;
    for (const dial of this.#dials) dial.link.close("shutting down");
    if (this.#dials.size > 0) await this.clock.sleep(2 * this.limits.lingerMs, closing.signal);
    this.openLinks[Symbol.dispose]();
    unsubscribe("net.client.socket", this.#onSocket);
    unsubscribe("http2.client.stream.created", this.#onStream);
  }

  /** Passes a new socket to its dial. Node calls this function for every outgoing connection of the process. */
  readonly #onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    this.context.getStore()?.addSocket(socket);
  };

  /** Passes a new HTTP/2 stream to its dial. Node calls this function for every HTTP/2 stream that the process opens. */
  readonly #onStream = (message: unknown): void => {
    const { stream } = message as { readonly stream: ClientHttp2Stream };
    this.context.getStore()?.addStream(stream);
  };
}

function failedLink(listener: LinkListener, problem: string): Link {
  const error = new DaemonError("PEER_UNREACHABLE", `Cannot dial: ${problem}`);
  process.nextTick(() => listener.closed({ kind: "failed", error }));
  return { send: () => false, close: () => {} };
}
