import type { ApiRequest, KubeClient, StreamRequest } from "../../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../../src/kubernetes/client/response.ts";
import { DaemonError } from "../../../../src/model/errors.ts";
import type { MemoryApi } from "../../../kubernetes/memory-api.ts";
import type { VirtualClock } from "../../../support/virtual-clock.ts";

interface Watch {
  readonly plural: string;
  /** Infinite for a watch that stays open and delivers nothing. */
  lagMs: number;
}

/** The load balancer through which one daemon reaches the API. Kinds are named by their plural, such as `services`. */
export class Balancer implements KubeClient {
  readonly server = "balancer";
  readonly health: KubeClient["health"];
  readonly versions: KubeClient["versions"];
  readonly counts = { lists: 0, checks: 0, watches: 0 };
  /** Whether the next new connection reaches a server without etcd, whose reads hang and whose watches are silent. */
  isNextSick = (_plural: string): boolean => false;
  /** Replaces or delays the response to a check. */
  onCheck = (_plural: string, response: ApiResponse): ApiResponse | Promise<ApiResponse> => response;
  /** The delay of everything that a new watch sends after its headers. */
  newLagMs = 0;
  readonly #api: MemoryApi;
  readonly #clock: VirtualClock;
  readonly #watches = new Set<Watch>();
  readonly #isSick = new WeakMap<object, boolean>();

  constructor(api: MemoryApi, clock: VirtualClock) {
    this.#api = api;
    this.#clock = clock;
    this.health = api.health;
    this.versions = api.versions;
  }

  /** Stalls or delays the open watches of the matching kinds. A stalled watch never continues, because it would skip events. */
  stall(plurals: RegExp, lagMs = Number.POSITIVE_INFINITY): void {
    for (const watch of this.#watches)
      if (plurals.test(watch.plural) && Number.isFinite(watch.lagMs)) watch.lagMs = lagMs;
  }

  /** Whether a kind has no open watch that delivers at once. */
  isLate(plural: string): boolean {
    return !this.#watches.values().some((watch) => watch.plural === plural && watch.lagMs === 0);
  }

  get openWatchCount(): number {
    return this.#watches.size;
  }

  async request(request: ApiRequest): Promise<ApiResponse> {
    if (request.query?.limit !== "1") return this.#api.request(request);
    this.counts.checks += 1;
    if (!this.#reachesSickServer(request))
      return this.onCheck(pluralOf(request), await this.#api.request(request));
    await this.#clock.sleep(request.timeoutMs!, request.signal);
    throw new DaemonError("API_UNAVAILABLE", "no response");
  }

  async list(request: StreamRequest, onItem: (item: unknown) => void): Promise<ApiResponse> {
    const response = await this.#api.list(request, onItem);
    if (response.status === 200) this.counts.lists += 1;
    return response;
  }

  async watch(
    request: StreamRequest,
    onEvent: (event: unknown) => void,
    onOpen?: () => void,
  ): Promise<ApiResponse> {
    const lagMs = this.#reachesSickServer(request) ? Number.POSITIVE_INFINITY : this.newLagMs;
    const watch = { plural: pluralOf(request), lagMs };
    const lag = () => this.#clock.sleep(watch.lagMs, request.signal);
    this.counts.watches += 1;
    this.#watches.add(watch);
    let delivered = Promise.resolve();
    try {
      const deliver = (event: unknown): void => {
        // As on a real connection, no event overtakes another.
        if (Number.isFinite(watch.lagMs))
          delivered = Promise.all([delivered, lag()]).then(() => onEvent(event));
      };
      const response = await this.#api.watch(request, deliver, onOpen);
      await lag();
      return response;
    } finally {
      this.#watches.delete(watch);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  #reachesSickServer(request: ApiRequest | StreamRequest): boolean {
    return this.#isSick.getOrInsertComputed(request.connection ?? request, () =>
      this.isNextSick(pluralOf(request)),
    );
  }
}

function pluralOf({ path }: { readonly path: string }): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
