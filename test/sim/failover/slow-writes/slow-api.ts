import type { ApiRequest, KubeClient } from "../../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../../src/kubernetes/client/response.ts";
import type { Clock } from "../../../../src/runtime/clock.ts";
import { status } from "../../../kubernetes/memory-api.ts";

/**
 * What happens to a write. `late`: the caller gets a timeout after a third of the time, and the write succeeds later. `lost`: the
 * caller gets a timeout, and the write never succeeds.
 */
export interface WriteFate {
  readonly result: "succeeds" | "fails" | "late" | "lost";
  readonly afterMs: number;
}

export const PROMPT: WriteFate = { result: "succeeds", afterMs: 10 };

/** Delays what the daemon sends to the API server and receives from it. Kubernetes and the data planes are not delayed. */
export class SlowApi {
  /** Decides about the writes of Services. */
  nextFate: () => WriteFate = () => PROMPT;
  /** Decides about the writes of all other kinds. */
  fateOf: (request: ApiRequest) => WriteFate = () => PROMPT;
  /** By resource, such as `services`. */
  readonly watchLagsMs = new Map<string, number>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  wrap(client: KubeClient): KubeClient {
    return {
      ...client,
      request: (request) => this.#request(client, request),
      watch: (request, onEvent, onOpen) => {
        let delivered: Promise<unknown> = Promise.resolve();
        const deliverInOrder = (event: unknown): void => {
          const lagMs = this.watchLagsMs.get(request.path.split("/").at(-1)!);
          delivered = Promise.all([delivered, lagMs ? this.#clock.sleep(lagMs) : delivered]).then(() =>
            request.signal.aborted ? undefined : onEvent(event),
          );
        };
        return client.watch(request, deliverInOrder, onOpen);
      },
    };
  }

  async #request(client: KubeClient, request: ApiRequest): Promise<ApiResponse> {
    if (request.method === "GET") return client.request(request);
    const { result, afterMs } = /\/services(\/|$)/.test(request.path)
      ? this.nextFate()
      : this.fateOf(request);
    const refusal = status(500, "InternalError", 'failed calling webhook "policy.example.com": timeout');
    // The server finishes the write even if the daemon has stopped.
    const response = this.#clock
      .sleep(afterMs)
      .then(() => (result === "fails" || result === "lost" ? refusal : client.request(request)));
    response.catch(() => {}); // Prevent an unhandled rejection: after a timeout, nothing awaits `response`.
    await this.#clock.sleep(result === "late" ? afterMs / 3 : afterMs, request.signal);
    return result === "late" || result === "lost" || request.signal?.aborted
      ? status(504, "Timeout", "request timed out")
      : response;
  }
}
