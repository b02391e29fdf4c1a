import type { ServerResponse } from "node:http";
import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../runtime/clock.ts";
import type { WatchEventFrame } from "../faults/faults.ts";
import type { CustomResourceDefinition } from "../kinds/crd-types.ts";
import { apiVersionOf, resourceOf } from "../kinds/definition.ts";
import { CUSTOM_RESOURCE_DEFINITIONS } from "../kinds/resources.ts";
import type { JsonObject, KubeObject, ObjectMeta } from "../objects.ts";
import { convertTo, type Served } from "../registry.ts";
import { matcherOf } from "../selectors.ts";
import { isStatus, StatusError } from "../status-error.ts";
import type { ObjectEvent, Selection, Storage } from "../storage.ts";
import { readNumber } from "./list.ts";
import { type Form, shapeObject } from "./representations.ts";
import { isTrue } from "./request.ts";

export interface WatchLimits {
  /** Maximum unsent bytes. */
  readonly bufferBytes: number;
  readonly bookmarkIntervalMs: number;
  /** Duration of a watch without `timeoutSeconds`. */
  readonly defaultTimeoutMs: number;
}

export interface WatchParts {
  readonly api: Storage;
  readonly served: Served;
  readonly selection: Selection;
  readonly query: URLSearchParams;
  readonly form: Form;
  readonly clock: Clock;
  readonly limits: WatchLimits;
  readonly response: ServerResponse;
  /** A simulated fault: the connection is closed after this number of bytes. */
  readonly cutAfterBytes?: number;
}

const INITIAL_EVENTS_END = "k8s.io/initial-events-end";
/** A long replay is sent in parts, so that the server still answers other requests, such as the renewal of a Lease. */
const EVENTS_PER_TURN = 500;

/** An open watch: a response that gets a line for each change of the selected objects. */
export class Watch {
  readonly #parts: WatchParts;
  readonly #matches: (object: KubeObject) => boolean;
  readonly #ended = new AbortController();
  #subscription: Disposable | undefined;
  /** The rest of the replay, and the changes that wait behind it. */
  #backlog: ObjectEvent[] = [];
  #sentBytes = 0;
  #hasSentColumns = false;
  #isSilent = false;
  /** If set, this function replaces each event before it is sent. */
  rewrite: ((event: WatchEventFrame) => readonly WatchEventFrame[]) | undefined;

  private constructor(parts: WatchParts) {
    this.#parts = parts;
    this.#matches = matcherOf(parts.selection);
  }

  /** Starts the response. @throws StatusError for invalid options */
  static open(parts: WatchParts): Watch {
    const watch = new Watch(parts);
    const from = readNumber(parts.query.get("resourceVersion"));
    const timeoutMs = 1_000 * readNumber(parts.query.get("timeoutSeconds")) || parts.limits.defaultTimeoutMs;
    parts.response.writeHead(200, { "content-type": "application/json" });
    parts.response.flushHeaders();
    parts.response.on("close", () => watch.#close());
    watch.#begin(from, timeoutMs);
    return watch;
  }

  get resource(): string {
    return resourceOf(this.#parts.served.definition);
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Stops sending, but stays open. */
  mute(): void {
    this.#isSilent = true;
  }

  /** Ends with an ERROR event of code 410, as if the history were deleted. */
  expire(): void {
    this.#fail(new StatusError(410, "Expired", "too old resource version"));
  }

  #end(): void {
    if (this.#ended.signal.aborted) return;
    this.#close();
    this.#parts.response.end();
  }

  #begin(from: number, timeoutMs: number): void {
    const { api, query } = this.#parts;
    const sendsInitial = query.get("sendInitialEvents");
    const hasBookmarks = isTrue(query.get("allowWatchBookmarks"));
    const after = Math.max(api.revision, from);
    try {
      if (sendsInitial === null ? from === 0 : isTrue(sendsInitial)) this.#sendInitial();
      else if (from > 0) this.#backlog = Array.from(api.revisions.since(this.resource, from));
    } catch (error) {
      if (!isStatus(error, "Expired")) throw error;
      this.#fail(error);
      return;
    }
    this.#sendBacklog();
    if (sendsInitial !== null && hasBookmarks)
      this.#sendBookmark({ annotations: { [INITIAL_EVENTS_END]: "true" } });
    this.#subscription = api.revisions.subscribe((event) => {
      if (event.revision <= after) return;
      if (event.resource === this.resource || isRedefinition(event, this.resource)) this.#sendInOrder(event);
    });
    void this.#endAfter(timeoutMs);
    if (hasBookmarks) void this.#sendBookmarks();
  }

  #sendBacklog(): void {
    if (this.#ended.signal.aborted) return;
    for (const event of this.#backlog.splice(0, EVENTS_PER_TURN)) this.#sendOrEnd(event);
    if (this.#backlog.length > 0) setImmediate(() => this.#sendBacklog());
  }

  #sendInOrder(event: ObjectEvent): void {
    if (this.#backlog.length > 0) this.#backlog.push(event);
    else this.#sendOrEnd(event);
  }

  /** @param event a change of the watched kind, or of its CRD */
  #sendOrEnd(event: ObjectEvent): void {
    if (event.resource === this.resource) this.#sendChange(event);
    else this.#end();
  }

  #sendInitial(): void {
    const { api, selection } = this.#parts;
    for (const object of api.revisions.values(this.resource, selection.namespace))
      this.#sendChange({ type: "ADDED", resource: this.resource, object });
  }

  async #endAfter(timeoutMs: number): Promise<void> {
    await this.#parts.clock.sleep(timeoutMs, this.#ended.signal);
    this.#end();
  }

  async #sendBookmarks(): Promise<void> {
    const { clock, limits } = this.#parts;
    for (;;) {
      await clock.sleep(limits.bookmarkIntervalMs, this.#ended.signal);
      if (this.#ended.signal.aborted) return;
      this.#sendBookmark({});
    }
  }

  /** Sends a change of a selected object. An object that the selector no longer matches is reported as deleted. */
  #sendChange({ type, object, previous }: ObjectEvent): void {
    const { namespace } = this.#parts.selection;
    if (namespace !== undefined && object.metadata.namespace !== namespace) return;
    const isSelected = type !== "DELETED" && this.#matches(object);
    const wasSelected = previous !== undefined && this.#matches(previous);
    if (isSelected) this.#sendObject(wasSelected ? "MODIFIED" : "ADDED", object);
    else if (wasSelected)
      this.#sendObject("DELETED", type === "DELETED" ? object : lastSelected(previous, object));
  }

  #sendObject(type: WatchEventFrame["type"], stored: KubeObject): void {
    const { api, served, form } = this.#parts;
    const now = { ...form, nowMs: api.nowMs() };
    this.#send({ type, object: shapeObject(convertTo(served, stored), served, now, !this.#hasSentColumns) });
    this.#hasSentColumns = true;
  }

  #sendBookmark(more: Pick<ObjectMeta, "annotations">): void {
    if (this.#backlog.length > 0) return; // The client would skip the events that it has not received yet.
    const { api, served, form } = this.#parts;
    const { definition, version } = served;
    const metadata = { ...more, resourceVersion: String(api.revision) };
    const object = {
      kind: definition.kind,
      apiVersion: apiVersionOf(definition.group, version.name),
      metadata,
    };
    if (form.shape !== "table") this.#send({ type: "BOOKMARK", object });
  }

  #fail({ status }: StatusError): void {
    this.#send({ type: "ERROR", object: status as JsonObject & typeof status });
    this.#end();
  }

  #send(event: WatchEventFrame): void {
    if (this.#ended.signal.aborted || this.#isSilent) return;
    for (const frame of this.rewrite?.(event) ?? [event])
      this.#write(Buffer.from(`${JSON.stringify(frame)}\n`));
    // Disconnect a client that does not read. It has to list the objects again.
    if (this.#parts.response.writableLength > this.#parts.limits.bufferBytes) this.#parts.response.destroy();
  }

  #write(line: Buffer): void {
    const { response, cutAfterBytes = Number.POSITIVE_INFINITY } = this.#parts;
    const room = cutAfterBytes - this.#sentBytes;
    this.#sentBytes += line.length;
    if (line.length <= room) response.write(line);
    else response.write(line.subarray(0, Math.max(0, room)), () => response.destroy());
  }

  #close(): void {
    this.#subscription?.[Symbol.dispose]();
    this.#ended.abort();
  }
}

/** Returns the last state that matched the selector, with the resource version of the change. */
function lastSelected(previous: KubeObject, { metadata: { resourceVersion } }: KubeObject): KubeObject {
  return { ...previous, metadata: { ...previous.metadata, resourceVersion } };
}

/** Whether the CRD of the watched kind was deleted or changed. Its watches end, so that clients read the new definition. */
function isRedefinition({ resource, type, object, previous }: ObjectEvent, watched: string): boolean {
  if (resource !== CUSTOM_RESOURCE_DEFINITIONS || object.metadata.name !== watched) return false;
  const specOf = (crd: KubeObject | undefined) => (crd as CustomResourceDefinition | undefined)?.spec;
  return type === "DELETED" || !isDeepStrictEqual(specOf(object), specOf(previous));
}
