import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Agent, type Dispatcher, request } from "undici";
import type { ApiFacts } from "../../harness/facts.ts";
import type { KubeObject } from "../../support/api-client.ts";
import { LEADER_LEASE, PATHS } from "../services.ts";
import { noObjects, type Objects } from "./views.ts";

const RETRY_MS = 1_000;

interface Lease extends KubeObject {
  readonly spec: { readonly holderIdentity?: string; readonly renewTime?: string };
}

interface List {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly KubeObject[];
}

/**
 * Copies a cluster's objects by watches, which also show the states that last only a moment. It connects to the API server without
 * a balancer, and lists again whenever a watch ends.
 */
export class Mirror {
  readonly objects: Objects = noObjects();
  onChange: () => void = () => {};
  /** The last holder, even if the Lease has been released or deleted since. */
  leaseHolder = "";
  /** The longest time between two renewals of the Lease. */
  longestLeaseGapMs = 0;
  readonly #api: ApiFacts;
  readonly #dispatcher: Dispatcher;
  readonly #leases = new Map<string, Lease>();
  readonly #unlisted = new Set<string>();
  #renewedMs: number | undefined;

  constructor(api: ApiFacts) {
    this.#api = api;
    this.#dispatcher = new Agent({ connect: { ca: api.caPem }, allowH2: false, bodyTimeout: 0 });
    for (const kind of Object.keys(this.objects) as (keyof Objects)[])
      void this.#follow(PATHS[kind], this.objects[kind], () => this.onChange());
    void this.#follow(PATHS.leases, this.#leases, () => this.#readLease());
  }

  get isCurrent(): boolean {
    return this.#unlisted.size === 0;
  }

  #readLease(): void {
    const { holderIdentity, renewTime } = this.#leases.get(LEADER_LEASE)?.spec ?? {};
    if (!holderIdentity || !renewTime) return;
    const renewedMs = Date.parse(renewTime);
    this.leaseHolder = holderIdentity;
    this.#renewedMs ??= renewedMs;
    this.longestLeaseGapMs = Math.max(this.longestLeaseGapMs, renewedMs - this.#renewedMs);
    this.#renewedMs = Math.max(this.#renewedMs, renewedMs);
  }

  async #follow(path: string, copy: Map<string, KubeObject>, onChange: () => void): Promise<never> {
    for (;;) {
      this.#unlisted.add(path);
      await sleep(RETRY_MS);
      for await (const _ of this.#listAndWatch(path, copy)) onChange();
    }
  }

  /** Yields after each change of the copy, and ends at the first failure. */
  async *#listAndWatch(path: string, copy: Map<string, KubeObject>): AsyncGenerator<void> {
    try {
      const { items, metadata } = (await (await this.#get(path)).json()) as List;
      copy.clear();
      for (const item of items) copy.set(item.metadata.name, item);
      this.#unlisted.delete(path);
      yield;
      const events = await this.#get(`${path}?watch=true&resourceVersion=${metadata.resourceVersion}`);
      for await (const line of createInterface(events)) {
        const { type, object } = JSON.parse(line) as { readonly type: string; readonly object: KubeObject };
        if (type === "ERROR") return;
        if (type === "DELETED") copy.delete(object.metadata.name);
        else copy.set(object.metadata.name, object);
        yield;
      }
    } catch {
      // The plan has stopped the API server or etcd. A mirror that does not recover fails the seed.
    }
  }

  async #get(path: string): Promise<Dispatcher.ResponseData["body"]> {
    const headers = { authorization: `Bearer ${this.#api.token}` };
    const { statusCode, body } = await request(this.#api.url + path, {
      headers,
      dispatcher: this.#dispatcher,
    });
    if (statusCode !== 200) throw new Error(await body.text());
    return body;
  }
}
