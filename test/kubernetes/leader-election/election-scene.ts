import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiRequest, KubeClient } from "../../../src/kubernetes/client/client.ts";
import type { ReplicaContacts } from "../../../src/kubernetes/leader-election/handover.ts";
import { LeaderElector } from "../../../src/kubernetes/leader-election/leader-election.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { fields } from "../../../src/text/json.ts";
import { seededRandom } from "../../sim/world/random.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { MemoryApi } from "../memory-api.ts";

export const LEASES = "leases.coordination.k8s.io";
export const KEY = "causeway-system/causeway-sequencer";

interface Delays {
  readonly request: number;
  readonly response: number;
}

export const NO_DELAYS: Delays = { request: 0, response: 0 };

/** One replica's network to the API server. The server still executes a request that the replica has aborted. */
export class DelayedClient implements KubeClient {
  readonly #api: MemoryApi;
  readonly #clock: VirtualClock;
  isDisconnected = false;
  delaysMs = (): Delays => NO_DELAYS;
  watchDelayMs = 0;

  constructor({ api, clock }: Scene) {
    this.#api = api;
    this.#clock = clock;
  }

  get server(): string {
    return this.#api.server;
  }

  get health(): KubeClient["health"] {
    return this.#api.health;
  }

  get versions(): KubeClient["versions"] {
    return this.#api.versions;
  }

  async request(request: ApiRequest): ReturnType<KubeClient["request"]> {
    if (this.isDisconnected) throw new DaemonError("API_UNAVAILABLE", "disconnected");
    const { signal, ...sent } = request;
    const aborted = Promise.withResolvers<never>();
    const onAbort = () => aborted.reject(new DaemonError("API_UNAVAILABLE", "aborted"));
    signal?.addEventListener("abort", onAbort, { once: true });
    return Promise.race([this.#execute(sent), aborted.promise]);
  }

  async #execute(request: ApiRequest): ReturnType<KubeClient["request"]> {
    const delays = this.delaysMs();
    await this.#clock.sleep(delays.request);
    const response = await this.#api.request(request);
    await this.#clock.sleep(delays.response);
    return response;
  }

  list(...args: Parameters<KubeClient["list"]>): ReturnType<KubeClient["list"]> {
    return this.#api.list(...args);
  }

  watch(...[request, onEvent, onOpen]: Parameters<KubeClient["watch"]>): ReturnType<KubeClient["watch"]> {
    const later = (event: unknown) => void this.#clock.sleep(this.watchDelayMs).then(() => onEvent(event));
    return this.#api.watch(request, later, onOpen);
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}

/** What gossip reports to one replica. At first, it reaches everything. */
export class StagedContacts implements ReplicaContacts {
  hasPeers = true;
  isReplicaMissing = false;
  lastHeardMs = Number.POSITIVE_INFINITY;

  hasHeardPeerAfter(atMs: number): boolean {
    return this.hasPeers && this.lastHeardMs > atMs;
  }

  replicaLateAtMs(): number | undefined {
    return this.isReplicaMissing ? undefined : Number.POSITIVE_INFINITY;
  }
}

const STEP_MS = 1_000;

export class Scene {
  readonly clock = new VirtualClock();
  readonly api = new MemoryApi(this.clock);
  /** Calls of `onChange`, in order. */
  readonly changes: string[] = [];
  readonly replicas: LeaderElector[] = [];
  /** Highest number of leaders at one moment. */
  #maxLeaders = 0;
  #processes = 0;

  constructor() {
    this.api.put("namespaces", { metadata: { name: "causeway-system" } });
  }

  join(
    name: string,
    client: KubeClient = this.api,
    contacts: ReplicaContacts = new StagedContacts(),
  ): LeaderElector {
    this.#processes += 1;
    const elector: LeaderElector = new LeaderElector({
      client,
      contacts,
      namespace: "causeway-system",
      name,
      processId: `process${this.#processes}`,
      clock: this.clock,
      random: seededRandom(name),
      log: silentLog,
      times: { leaseDurationMs: 6_000, renewDeadlineMs: 4_000, retryPeriodMs: 1_000 },
      onChange: () => {
        this.changes.push(`${name} ${elector.isLeader}`);
        this.#countLeaders();
      },
    });
    this.replicas.push(elector);
    return elector;
  }

  async advance(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await this.clock.advance(Math.min(STEP_MS, ms - passed));
      this.#countLeaders();
      assert.ok(this.#maxLeaders <= 1, "two replicas are leader");
    }
  }

  #countLeaders(): void {
    this.#maxLeaders = Math.max(this.#maxLeaders, this.replicas.filter(({ isLeader }) => isLeader).length);
  }

  get leaseHolder(): unknown {
    return fields(this.api.get(LEASES, KEY)?.spec).holderIdentity;
  }

  async end(): Promise<void> {
    const ending = Promise.all(this.replicas.map((elector) => elector[Symbol.asyncDispose]()));
    await this.clock.advance(10_000);
    await ending;
  }
}

export function electionTest(name: string, run: (scene: Scene) => Promise<void>): void {
  test(`LeaderElector ${name}`, async () => {
    const scene = new Scene();
    await run(scene);
    await scene.end();
  });
}
