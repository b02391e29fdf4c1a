import type { XdsClient } from "../model/network/xds.ts";
import type { TokenBucket } from "../runtime/token-bucket.ts";
import { toPrintable } from "../text/printable.ts";
import type { DiscoveryRequest } from "../wire/gen/xds/xds_pb.js";
import type { ResourceType } from "./messages.ts";

const MAX_LISTED_TARGETS = 5;
const MAX_TEXT_LENGTH = 100;
const MAX_REJECTION_LENGTH = 500;

/** The gRPC call of a stream. */
export interface Transport {
  /** @param onSent called when the client's flow control has accepted all bytes */
  write(bytes: Uint8Array, onSent: () => void): void;
  /** Ends the call with an error, which the client receives after all responses. */
  refuse(message: string): void;
  /** Closes the connection, and discards what is not sent. */
  abort(): void;
}

/** What the streams of one IP address use together. */
export interface Source {
  readonly address: string;
  readonly streams: Set<Stream>;
  /** In bytes. */
  readonly requests: TokenBucket;
  nameCount: number;
  unsentBytes: number;
}

/** The state of one client's stream. It holds names instead of queued responses, so a slow client skips outdated endpoints. */
export class Stream {
  readonly source: Source;
  readonly transport: Transport;
  readonly names: Record<ResourceType, ReadonlySet<string>> = {
    listener: new Set(),
    cluster: new Set(),
    endpoints: new Set(),
  };
  /** Types whose names have changed since their last response. Such a response has all resources of its type. */
  readonly outdatedTypes = new Set<"listener" | "cluster">();
  /** Targets whose current endpoints the client lacks. */
  readonly outdatedTargets = new Set<string>();
  responseCount = 0;
  readonly #sinceMs: number;
  #node = "";
  #userAgent = "";
  #rejection: (XdsClient["rejection"] & { readonly nonce: string }) | undefined;

  constructor(source: Source, transport: Transport, sinceMs: number) {
    this.source = source;
    this.transport = transport;
    this.#sinceMs = sinceMs;
  }

  get isRejecting(): boolean {
    return this.#rejection !== undefined;
  }

  /** Records who the client is, and whether it has accepted the last response. @returns whether a rejection is new */
  record(type: ResourceType, { node, errorDetail, responseNonce }: DiscoveryRequest, atMs: number): boolean {
    if (node !== undefined) {
      this.#node = toPrintable(node.id, MAX_TEXT_LENGTH);
      this.#userAgent = toPrintable(`${node.userAgentName} ${node.userAgentVersion}`.trim(), MAX_TEXT_LENGTH);
    }
    const nonce = toPrintable(responseNonce, MAX_TEXT_LENGTH);
    // A request that only changes the names repeats the nonce, with or without the error.
    if (this.#rejection?.type === type && this.#rejection.nonce === nonce) return false;
    if (errorDetail !== undefined)
      this.#rejection = {
        type,
        nonce,
        atMs,
        message: toPrintable(errorDetail.message, MAX_REJECTION_LENGTH),
      };
    else if (this.#rejection?.type === type) this.#rejection = undefined;
    return errorDetail !== undefined;
  }

  describe(): XdsClient {
    // A gRPC client begins with the listener of a target. A plain Envoy has its own listeners, and requests only endpoints.
    const targets = this.names.listener.size > 0 ? this.names.listener : this.names.endpoints;
    const rejection = this.#rejection;
    return {
      address: this.source.address,
      node: this.#node,
      userAgent: this.#userAgent,
      sinceMs: this.#sinceMs,
      targetCount: targets.size,
      targets: Array.from(targets.values().take(MAX_LISTED_TARGETS), (name) => toPrintable(name)),
      ...(rejection && {
        rejection: { type: rejection.type, message: rejection.message, atMs: rejection.atMs },
      }),
    };
  }
}
