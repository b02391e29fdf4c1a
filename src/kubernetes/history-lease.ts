import { DaemonError } from "../model/errors.ts";
import type { Clock } from "../runtime/clock.ts";
import { fields, type JsonObject, text } from "../text/json.ts";
import { clip } from "../text/printable.ts";
import type { ApiRequest, KubeClient } from "./client/client.ts";
import type { ApiResponse } from "./client/response.ts";
import { apiVersionOf, collectionPath, LEASES } from "./objects/resources.ts";

const NAME = "causeway-history";
const ANNOTATION = "causeway.dev/history";
const TIMEOUT_MS = 10_000;

/**
 * The Lease that stores the history in an annotation. It is no lock. The daemon creates it, so no installer resets or prunes it.
 * Its requests bypass the controllers' limiter, so that a slow one takes no place from a failover.
 */
export class HistoryLease {
  readonly #client: Pick<KubeClient, "request">;
  readonly #clock: Clock;
  readonly #namespace: string;
  readonly #collection: string;
  /** As last read. Undefined if the Lease did not exist. */
  #metadata: JsonObject | undefined;

  constructor(client: Pick<KubeClient, "request">, clock: Clock, namespace: string) {
    this.#client = client;
    this.#clock = clock;
    this.#namespace = namespace;
    this.#collection = collectionPath(LEASES, "v1", namespace);
  }

  /**
   * @returns an empty text if nothing is stored
   * @throws DaemonError
   */
  async read(): Promise<string> {
    const response = await this.#request({ method: "GET", path: `${this.#collection}/${NAME}` });
    if (response.status !== 200 && response.status !== 404) throw refusal("read", response);
    this.#metadata = response.status === 200 ? fields(fields(response.body).metadata) : undefined;
    return text(fields(this.#metadata?.annotations)[ANNOTATION]);
  }

  /**
   * @returns false if another process has written since the last {@link read}
   * @throws DaemonError
   */
  async write(history: string): Promise<boolean> {
    const annotations = { ...fields(this.#metadata?.annotations), [ANNOTATION]: history };
    const metadata = { ...this.#metadata, namespace: this.#namespace, name: NAME, annotations };
    const body = { apiVersion: apiVersionOf(LEASES, "v1"), kind: LEASES.kind, metadata };
    const response = await this.#request(
      this.#metadata === undefined
        ? { method: "POST", path: this.#collection, body }
        : { method: "PUT", path: `${this.#collection}/${NAME}`, body },
    );
    if (response.status === 409) return false;
    if (response.status >= 300) throw refusal("write", response);
    return true;
  }

  /** Aborts by a signal, because the client's own timeout would also replace the connection that the controllers use. */
  async #request(request: ApiRequest): Promise<ApiResponse> {
    const timeout = new AbortController();
    using _timer = this.#clock.setTimer(TIMEOUT_MS, () => {
      timeout.abort(
        new DaemonError("API_UNAVAILABLE", `No response for Lease ${NAME} within ${TIMEOUT_MS} ms`),
      );
    });
    return await this.#client.request({ ...request, signal: timeout.signal, timeoutMs: 2 * TIMEOUT_MS });
  }
}

function refusal(action: "read" | "write", { status, body }: ApiResponse): DaemonError {
  // Admission does not apply to reads, so only RBAC forbids one.
  const message =
    status === 403 && action === "read"
      ? `The daemon may not read Lease ${NAME}. Upgrade Role causeway too, with the chart, the manifests or install`
      : `Cannot ${action} Lease ${NAME}: status ${status}: ${clip(text(fields(body).message), 300)}`;
  return new DaemonError("API_REFUSED", message);
}
