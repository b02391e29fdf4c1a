import { LRUCache } from "lru-cache";
import type { XdsRefusalReason, XdsReport } from "../model/network/xds.ts";
import type { Clock } from "../runtime/clock.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";
import type { DiscoveryRequest } from "../wire/gen/xds/xds_pb.js";
import {
  decodeRequest,
  encodeCluster,
  encodeEndpoints,
  encodeListener,
  encodeResponse,
  RESOURCE_TYPES,
  type ResourceType,
  TYPE_URLS,
} from "./messages.ts";
import { type Source, Stream, type Transport } from "./stream.ts";
import type { TargetEndpoints } from "./worker-messages.ts";
import type { XdsLimits } from "./xds-limits.ts";

/** Minimum time between two rounds of responses. The changes of many services then share a response. */
export const SEND_INTERVAL_MS = 20;
/** What the work for a request and for a new name counts as, in the rate limit of a source. */
const REQUEST_COST_BYTES = 256;
const NAME_COST_BYTES = 1_024;
const MAX_LISTED_CLIENTS = 100;
const MAX_CACHED_NAMES = 5_000;
const MAX_IDLE_SOURCES = 1_000;

interface Refusal {
  readonly reason: XdsRefusalReason;
  readonly message: string;
}

interface RequestedTarget {
  readonly streams: Set<Stream>;
  /** The encoded endpoints; undefined until the main thread has sent them. */
  resource?: Uint8Array;
}

interface UnsentResponse {
  readonly sizeBytes: number;
  readonly sinceMs: number;
  readonly timeout: Disposable;
}

/**
 * The xDS protocol for all streams. Every name has a listener and a cluster, which depend only on the name. So no resource is
 * ever deleted, and only the endpoints change.
 */
export class Streams {
  readonly #limits: XdsLimits;
  readonly #clock: Clock;
  readonly #onRequested: (targets: ReadonlyMap<string, boolean>) => void;
  readonly #all = new Set<Stream>();
  readonly #sources = new Map<string, Source>();
  /** Sources without streams. They keep their rate limit, so that a client gains nothing by opening a new stream. */
  readonly #idleSources = new LRUCache<string, Source>({ max: MAX_IDLE_SOURCES });
  readonly #targets = new Map<string, RequestedTarget>();
  readonly #encoded = {
    listener: new LRUCache<string, Uint8Array>({ max: MAX_CACHED_NAMES, memoMethod: encodeListener }),
    cluster: new LRUCache<string, Uint8Array>({ max: MAX_CACHED_NAMES, memoMethod: encodeCluster }),
  };
  /** Streams that may have something to send in the next round. */
  readonly #due = new Set<Stream>();
  /** The response that is being sent on a stream, oldest first. */
  readonly #unsent = new Map<Stream, UnsentResponse>();
  #unsentBytes = 0;
  #requestChanges = new Map<string, boolean>();
  #isRoundScheduled = false;
  #lastRoundMs = Number.NEGATIVE_INFINITY;
  #nameCount = 0;
  #responses = 0;
  #rejections = 0;
  readonly #refused: Partial<Record<XdsRefusalReason, number>> = {};
  #lastRefusal: XdsReport["lastRefusal"];

  /** @param onRequested receives, by name, whether a stream now requests a target. Answer `true` with {@link update} */
  constructor(limits: XdsLimits, clock: Clock, onRequested: (targets: ReadonlyMap<string, boolean>) => void) {
    this.#limits = limits;
    this.#clock = clock;
    this.#onRequested = onRequested;
  }

  /** @returns undefined if the stream is refused */
  open(address: string, transport: Transport): Stream | undefined {
    const source = this.#sources.get(address) ?? this.#idleSources.get(address) ?? this.#newSource(address);
    const refusal = this.#checkStreams(source) ?? this.#charge(source, NAME_COST_BYTES);
    if (refusal !== undefined) {
      this.recordRefusal(address, refusal);
      transport.refuse(refusal.message);
      return undefined;
    }
    const stream = new Stream(source, transport, this.#clock.wall());
    this.#sources.set(address, source);
    source.streams.add(stream);
    this.#all.add(stream);
    return stream;
  }

  receive(stream: Stream, bytes: Uint8Array): void {
    if (!this.#all.has(stream)) return;
    const refusal =
      this.#charge(stream.source, REQUEST_COST_BYTES + bytes.length) ?? this.#handle(stream, bytes);
    if (refusal !== undefined) this.#refuse(stream, refusal);
  }

  /** Must be called when the call is over, so that nothing of it waits to be sent. */
  release(stream: Stream): void {
    this.close(stream);
    this.#onSent(stream);
  }

  /** Ends the subscriptions of a stream. An unsent response stays counted, and keeps its timeout. */
  close(stream: Stream): void {
    if (!this.#all.delete(stream)) return;
    const { source } = stream;
    for (const type of RESOURCE_TYPES) this.#setNames(stream, type, new Set());
    this.#due.delete(stream);
    source.streams.delete(stream);
    if (source.streams.size > 0) return;
    this.#sources.delete(source.address);
    this.#idleSources.set(source.address, source);
  }

  update(targets: TargetEndpoints): void {
    for (const [name, priorities] of targets) {
      const target = this.#targets.get(name);
      if (target === undefined) continue;
      const resource = encodeEndpoints(name, priorities);
      if (target.resource !== undefined && Buffer.compare(target.resource, resource) === 0) continue;
      target.resource = resource;
      for (const stream of target.streams) {
        stream.outdatedTargets.add(name);
        this.#schedule(stream);
      }
    }
  }

  recordRefusal(address: string, { reason, message }: Refusal): void {
    this.#refused[reason] = (this.#refused[reason] ?? 0) + 1;
    this.#lastRefusal = { reason, address, message, atMs: this.#clock.wall() };
  }

  report(): XdsReport {
    const rejecting = [...this.#all].filter(({ isRejecting }) => isRejecting);
    const listed = new Set([...rejecting, ...this.#all.values().take(MAX_LISTED_CLIENTS)]);
    return {
      streams: this.#all.size,
      rejecting: rejecting.length,
      clients: Array.from(listed.values().take(MAX_LISTED_CLIENTS), (stream) => stream.describe()),
      responses: this.#responses,
      rejections: this.#rejections,
      refused: { ...this.#refused },
      ...(this.#lastRefusal && { lastRefusal: this.#lastRefusal }),
    };
  }

  #newSource(address: string): Source {
    const { requestBytesPerSecond, requestBurstBytes } = this.#limits;
    const requests = new TokenBucket(requestBytesPerSecond, requestBurstBytes, this.#clock.now());
    return { address, streams: new Set(), requests, nameCount: 0, unsentBytes: 0 };
  }

  #checkStreams({ streams }: Source): Refusal | undefined {
    const { maxStreams, maxStreamsPerSource } = this.#limits;
    const reason = "tooManyStreams";
    if (streams.size >= maxStreamsPerSource)
      return { reason, message: `Its address has ${streams.size} streams` };
    if (this.#all.size >= maxStreams)
      return { reason, message: `xds.maxStreams allows ${maxStreams} streams` };
    return undefined;
  }

  #charge({ requests }: Source, bytes: number): Refusal | undefined {
    if (requests.take(this.#clock.now(), bytes)) return undefined;
    return { reason: "tooManyRequests", message: "Its address sends too many requests" };
  }

  #handle(stream: Stream, bytes: Uint8Array): Refusal | undefined {
    let request: DiscoveryRequest;
    try {
      request = decodeRequest(bytes);
    } catch {
      return { reason: "invalidRequest", message: "A request is no DiscoveryRequest" };
    }
    const type = RESOURCE_TYPES.find((each) => TYPE_URLS[each] === request.typeUrl);
    if (type === undefined) return undefined; // The client concludes that no such resource exists.
    if (stream.record(type, request, this.#clock.wall())) this.#rejections += 1;
    const before = stream.names[type];
    const names = new Set(request.resourceNames);
    const added = names.difference(before);
    if (added.size === 0 && names.size === before.size) return undefined;
    const refusal =
      this.#checkNames(stream.source, names, names.size - before.size) ??
      (type === "endpoints" ? this.#checkTargets(added) : undefined) ??
      this.#charge(stream.source, added.size * NAME_COST_BYTES);
    if (refusal === undefined) this.#setNames(stream, type, names);
    return refusal;
  }

  #checkNames(source: Source, names: ReadonlySet<string>, growth: number): Refusal | undefined {
    const { maxNameLength, maxNamesPerStream, maxNamesPerSource, maxNames } = this.#limits;
    const tooMany = (what: string, max: number): Refusal => ({
      reason: "tooManyNames",
      message: `${what} may request ${max} names`,
    });
    if (names.size > maxNamesPerStream) return tooMany("A stream", maxNamesPerStream);
    if (source.nameCount + growth > maxNamesPerSource) return tooMany("An address", maxNamesPerSource);
    if (this.#nameCount + growth > maxNames) return tooMany("All clients together", maxNames);
    if (names.values().some((name) => name.length > maxNameLength))
      return { reason: "invalidRequest", message: `A name has more than ${maxNameLength} characters` };
    return undefined;
  }

  #checkTargets(added: ReadonlySet<string>): Refusal | undefined {
    const { maxTargets } = this.#limits;
    if (this.#targets.size + added.difference(this.#targets).size <= maxTargets) return undefined;
    return {
      reason: "tooManyNames",
      message: `All clients together may request ${maxTargets} different targets`,
    };
  }

  #setNames(stream: Stream, type: ResourceType, names: ReadonlySet<string>): void {
    const before = stream.names[type];
    stream.names[type] = names;
    stream.source.nameCount += names.size - before.size;
    this.#nameCount += names.size - before.size;
    if (type === "endpoints") {
      for (const name of before.difference(names)) this.#unsubscribe(stream, name);
      for (const name of names.difference(before)) this.#subscribe(stream, name);
    } else if (names.size > 0) stream.outdatedTypes.add(type);
    else stream.outdatedTypes.delete(type);
    this.#schedule(stream);
  }

  #subscribe(stream: Stream, name: string): void {
    if (!this.#targets.has(name)) this.#requestChanges.set(name, true);
    const target = this.#targets.getOrInsertComputed(name, () => ({ streams: new Set() }));
    target.streams.add(stream);
    if (target.resource !== undefined) stream.outdatedTargets.add(name);
  }

  #unsubscribe(stream: Stream, name: string): void {
    const { streams } = this.#targets.get(name)!;
    stream.outdatedTargets.delete(name);
    streams.delete(stream);
    if (streams.size > 0) return;
    this.#targets.delete(name);
    this.#requestChanges.set(name, false);
  }

  #refuse(stream: Stream, refusal: Refusal): void {
    this.recordRefusal(stream.source.address, refusal);
    this.close(stream);
    stream.transport.refuse(refusal.message);
  }

  #schedule(stream: Stream): void {
    this.#due.add(stream);
    if (this.#isRoundScheduled) return;
    this.#isRoundScheduled = true;
    const waitMs = Math.max(0, this.#lastRoundMs + SEND_INTERVAL_MS - this.#clock.now());
    this.#clock.setTimer(waitMs, () => this.#sendRound());
  }

  #sendRound(): void {
    this.#isRoundScheduled = false;
    if (this.#requestChanges.size > 0) this.#onRequested(this.#requestChanges);
    this.#requestChanges = new Map();
    const due = [...this.#due];
    this.#due.clear();
    for (const stream of due) this.#send(stream);
    this.#lastRoundMs = this.#clock.now();
  }

  #send(stream: Stream): void {
    const { source, transport } = stream;
    const { maxUnsentBytesPerSource, sendTimeoutMs } = this.#limits;
    if (this.#unsent.has(stream) || source.unsentBytes >= maxUnsentBytesPerSource) return;
    if (!this.#makeRoom()) {
      this.#schedule(stream);
      return;
    }
    const next = this.#takeResources(stream);
    if (next === undefined) return;
    this.#responses += 1;
    stream.responseCount += 1;
    const bytes = encodeResponse(next.type, next.resources, String(stream.responseCount));
    const timeout = this.#clock.setTimer(sendTimeoutMs, () => this.#abort(stream, sendTimeoutMs));
    this.#unsent.set(stream, { sizeBytes: bytes.length, sinceMs: this.#clock.now(), timeout });
    this.#unsentBytes += bytes.length;
    source.unsentBytes += bytes.length;
    transport.write(bytes, () => {
      this.#onSent(stream);
      if (this.#all.has(stream)) this.#send(stream);
    });
  }

  /** Closes the slowest streams while too much is unsent. @returns whether a further response may be sent */
  #makeRoom(): boolean {
    const { maxUnsentBytes, crowdedSendTimeoutMs } = this.#limits;
    for (const [oldest, { sinceMs }] of this.#unsent) {
      if (this.#unsentBytes < maxUnsentBytes) break;
      if (this.#clock.now() - sinceMs < crowdedSendTimeoutMs) return false;
      this.#abort(oldest, crowdedSendTimeoutMs);
    }
    return true;
  }

  #abort(stream: Stream, timeoutMs: number): void {
    const message = `It has not read a response for ${timeoutMs / 1_000} s`;
    this.recordRefusal(stream.source.address, { reason: "notReading", message });
    this.release(stream);
    stream.transport.abort();
  }

  #onSent(stream: Stream): void {
    const { source } = stream;
    const unsent = this.#unsent.get(stream);
    if (unsent === undefined) return;
    const wasBlocked = source.unsentBytes >= this.#limits.maxUnsentBytesPerSource;
    unsent.timeout[Symbol.dispose]();
    this.#unsent.delete(stream);
    this.#unsentBytes -= unsent.sizeBytes;
    source.unsentBytes -= unsent.sizeBytes;
    if (wasBlocked) for (const each of source.streams) this.#schedule(each);
  }

  /** Chooses the content of the next response. Endpoints come first, because they carry a failover. */
  #takeResources(
    stream: Stream,
  ): { readonly type: ResourceType; readonly resources: Uint8Array[] } | undefined {
    const resources: Uint8Array[] = [];
    let sizeBytes = 0;
    for (const name of stream.outdatedTargets) {
      const resource = this.#targets.get(name)!.resource!;
      stream.outdatedTargets.delete(name);
      resources.push(resource);
      sizeBytes += resource.length;
      if (sizeBytes >= this.#limits.responseBytes) break;
    }
    if (resources.length > 0) return { type: "endpoints", resources };
    const [type] = stream.outdatedTypes;
    if (type === undefined) return undefined;
    stream.outdatedTypes.delete(type);
    return { type, resources: Array.from(stream.names[type], (name) => this.#encoded[type].memo(name)) };
  }
}
