import type { Listener } from "../http/listener.ts";
import type { ApiRequest } from "../http/request.ts";
import type { Watch } from "../http/watch.ts";
import type { Revisions } from "../revisions.ts";
import type { Fault, FaultEffect, FaultMatch } from "./faults.ts";

interface ActiveFault {
  readonly match: FaultMatch;
  readonly effect: FaultEffect;
  readonly lifted: AbortController;
  left: number;
  hits: number;
}

interface OpenWatch {
  readonly watch: Watch;
  readonly request: ApiRequest;
}

/** A fault that applies to a request. The signal `lifted` is aborted when the fault ends. */
export interface RequestFault {
  readonly effect: FaultEffect;
  readonly lifted: AbortSignal;
}

/** Faults that tests inject into a running server. */
export class FaultInjector {
  readonly #revisions: Revisions;
  readonly #listener: Listener;
  readonly #faults = new Set<ActiveFault>();
  readonly #watches = new Set<OpenWatch>();

  constructor(revisions: Revisions, listener: Listener) {
    this.#revisions = revisions;
    this.#listener = listener;
  }

  add(match: FaultMatch, effect: FaultEffect): Fault {
    const fault: ActiveFault = {
      match,
      effect,
      lifted: new AbortController(),
      left: match.times ?? Number.POSITIVE_INFINITY,
      hits: 0,
    };
    this.#faults.add(fault);
    for (const open of this.#watches) this.#applyToWatch(fault, open);
    const lift = () => this.#lift(fault);
    return {
      get hits() {
        return fault.hits;
      },
      lift,
      [Symbol.dispose]: lift,
    };
  }

  /** Ends all faults, and listens again after {@link down}. */
  async clear(): Promise<void> {
    for (const fault of this.#faults) this.#lift(fault);
    await this.#listener.up();
  }

  /** Deletes the history: requests with an older resource version get 410 Expired. Open watches continue. */
  compact(): void {
    this.#revisions.compact();
  }

  /** Ends open watches of one or all resources with an ERROR event of code 410. */
  expireWatches(resource?: string): void {
    for (const { watch } of this.#watches) {
      if (resource === undefined || watch.resource === resource) watch.expire();
    }
  }

  dropConnections(): void {
    this.#listener.dropConnections();
  }

  /** Refuses all connections until {@link up}. */
  down(): Promise<void> {
    return this.#listener.down();
  }

  /** Listens again on the same port. */
  up(): Promise<void> {
    return this.#listener.up();
  }

  /** Finds the first fault that applies to a request, and counts it as used. */
  findFor(request: ApiRequest): RequestFault | undefined {
    for (const fault of this.#faults) {
      const { effect, lifted } = fault;
      if (effect.kind === "mute" || effect.kind === "rewrite" || fault.left <= 0) continue;
      if (!isMatch(fault.match, request)) continue;
      fault.left -= 1;
      fault.hits += 1;
      return { effect, lifted: lifted.signal };
    }
    return undefined;
  }

  /** Applies present and future faults to an open watch. */
  track(watch: Watch, request: ApiRequest): void {
    const open = { watch, request };
    this.#watches.add(open);
    watch.signal.addEventListener("abort", () => this.#watches.delete(open), { once: true });
    for (const fault of this.#faults) this.#applyToWatch(fault, open);
  }

  #applyToWatch(fault: ActiveFault, { watch, request }: OpenWatch): void {
    const { effect, match } = fault;
    if ((effect.kind !== "mute" && effect.kind !== "rewrite") || fault.left <= 0 || !isMatch(match, request))
      return;
    fault.left -= 1;
    fault.hits += 1;
    if (effect.kind === "mute") watch.mute();
    else watch.rewrite = effect.events;
  }

  #lift(fault: ActiveFault): void {
    this.#faults.delete(fault);
    fault.lifted.abort();
    const { effect } = fault;
    if (effect.kind !== "rewrite") return;
    for (const { watch } of this.#watches) if (watch.rewrite === effect.events) watch.rewrite = undefined;
  }
}

function isMatch(match: FaultMatch, request: ApiRequest): boolean {
  const { target } = request;
  if (match.path && !match.path.test(request.message.url ?? "")) return false;
  if (match.userAgent && match.userAgent !== request.message.headers["user-agent"]) return false;
  const { verbs, resource, subresource, namespace, name } = match;
  if (!verbs && !resource && !subresource && !namespace && !name) return true;
  if (!target) return false;
  const found = target.group === "" ? target.plural : `${target.plural}.${target.group}`;
  return (
    (verbs?.includes(target.verb) ?? true) &&
    (resource ?? found) === found &&
    (subresource ?? target.subresource) === target.subresource &&
    (namespace ?? target.namespace) === target.namespace &&
    (name ?? target.name) === target.name
  );
}
