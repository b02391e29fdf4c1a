import type { Logger } from "pino";
import { DaemonError } from "../../model/errors.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { Random } from "../../runtime/random.ts";
import type { JsonObject } from "../../text/json.ts";
import type { KubeClient } from "../client/client.ts";
import { Informer } from "../informer/informer.ts";
import { decodeLease } from "../objects/decode.ts";
import { createStringInterner } from "../objects/interners.ts";
import { LEASES, objectKey, objectPath } from "../objects/resources.ts";
import type { LeaseObject } from "../objects/types.ts";
import { ObjectWriter } from "../reconcile/object-writer.ts";
import type { WriteResult } from "../reconcile/write-result.ts";

const LEASE_NAME = "causeway-sequencer";

export interface LeaseClientOptions {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

export interface LeaseContent {
  readonly spec: JsonObject;
  readonly annotations: Readonly<Record<string, string>>;
}

type LeaseListener = (lease: LeaseObject | undefined) => void;

/** Watches, reads and writes the Lease. */
export class LeaseClient {
  readonly informer: Informer<LeaseObject>;
  readonly #options: LeaseClientOptions;
  readonly #key: string;
  readonly #writer: ObjectWriter;
  readonly #intern = createStringInterner(100);
  readonly #onLease: LeaseListener;
  #limitWrite: (ms: number) => void = () => {};

  /** @param onLease called for each watch event, and by {@link readAfter} */
  constructor(options: LeaseClientOptions, onLease: LeaseListener) {
    const { client, namespace, clock, random, log } = options;
    this.#options = options;
    this.#key = objectKey(namespace, LEASE_NAME);
    this.#onLease = onLease;
    this.#writer = new ObjectWriter({ client, clock });
    this.informer = new Informer({
      client,
      kind: LEASES,
      namespace,
      fieldSelector: `metadata.name=${LEASE_NAME}`,
      decode: (raw) => decodeLease(raw, this.#intern),
      clock,
      random,
      log,
    });
    this.informer.onChange((key, next) => {
      if (key === this.#key && this.#writer.cacheHasOwnWrites(LEASES, key, next?.meta)) onLease(next);
    });
  }

  /** Number of writes, by `<verb> <resource> <status code>`. */
  get writes(): ReadonlyMap<string, number> {
    return this.#writer.counts;
  }

  /** Fails with a conflict if the Lease has changed since `before`. */
  async write(
    before: LeaseObject | undefined,
    { spec, annotations }: LeaseContent,
    timeoutMs: number,
  ): Promise<WriteResult> {
    const { namespace, clock } = this.#options;
    const done = new AbortController();
    const timeout = new AbortController();
    this.#limitWrite = (ms) => {
      void clock.sleep(ms, done.signal).then(() => {
        timeout.abort(new DaemonError("API_UNAVAILABLE", `No response within ${timeoutMs} ms`));
      });
    };
    this.#limitWrite(timeoutMs);
    const metadata = { namespace, name: LEASE_NAME, labels: before?.meta.labels ?? {}, annotations };
    const result = await this.#writer.save(LEASES, { metadata, spec }, before?.meta, timeout.signal);
    done.abort();
    return result;
  }

  /** Aborts the newest write after this time, if it is still in progress. */
  limitWrite(ms: number): void {
    this.#limitWrite(ms);
  }

  /** Reports the Lease as it is after a write, because the watch may be behind. */
  async readAfter(result: WriteResult): Promise<void> {
    if (result.kind === "written") this.#onLease(decodeLease(result.object, this.#intern));
    if (result.kind !== "conflict" && result.kind !== "gone") return;
    const { client } = this.#options;
    const path = objectPath(LEASES, client.versions.inUse(LEASES), this.#key);
    const response = await client.request({ method: "GET", path }).catch((cause: unknown) => {
      if (cause instanceof DaemonError) return undefined;
      throw cause;
    });
    if (response?.status === 200) this.#onLease(decodeLease(response.body, this.#intern));
    if (response?.status === 404) this.#onLease(undefined);
  }
}
