/** A pause of the daemon is no evidence against its watches. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiRequest, KubeClient, StreamRequest } from "../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../src/kubernetes/client/response.ts";
import { Informer } from "../../../src/kubernetes/informer/informer.ts";
import { WatchCheck } from "../../../src/kubernetes/informer/watch-check.ts";
import { WATCH_LIMITS } from "../../../src/kubernetes/informer/watch-limits.ts";
import { SERVICES } from "../../../src/kubernetes/objects/resources.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { MemoryApi } from "../memory-api.ts";

/** The time in which a message arrives. The steps of a check are at least this far apart. */
const STEP_MS = 50;

/** The connections of a process that can be paused. After a pause, Node.js runs the expired timers before it reads any socket. */
class PausableClient implements KubeClient {
  readonly server = "pausable";
  readonly health: KubeClient["health"];
  readonly versions: KubeClient["versions"];
  /** The time in which an event of the first watch arrives. Infinite if that watch is broken. */
  firstLagMs = STEP_MS;
  readonly #api: MemoryApi;
  readonly #clock: VirtualClock;
  #watchCount = 0;
  #pause = { startMs: -1, endMs: -1 };

  constructor(api: MemoryApi, clock: VirtualClock) {
    this.#api = api;
    this.#clock = clock;
    this.health = api.health;
    this.versions = api.versions;
  }

  pause(ms: number): void {
    this.#pause = { startMs: this.#clock.now(), endMs: this.#clock.now() + ms };
    this.#clock.block(ms);
  }

  async request(request: ApiRequest): Promise<ApiResponse> {
    const response = await this.#api.request(request);
    await this.#receive(this.#clock.now(), STEP_MS, request.signal);
    return response;
  }

  list(request: StreamRequest, onItem: (item: unknown) => void): Promise<ApiResponse> {
    return this.#api.list(request, onItem);
  }

  watch(
    request: StreamRequest,
    onEvent: (event: unknown) => void,
    onOpen?: () => void,
  ): Promise<ApiResponse> {
    const connectedMs = this.#clock.now();
    const isFirst = ++this.#watchCount === 1;
    let received = Promise.resolve();
    const deliver = (handle: () => void): void => {
      const arrival = this.#receive(connectedMs, isFirst ? this.firstLagMs : STEP_MS, request.signal);
      received = Promise.all([received, arrival]).then(() => {
        if (!request.signal.aborted) handle();
      });
    };
    return this.#api.watch(
      request,
      (event) => deliver(() => onEvent(event)),
      () => deliver(() => onOpen?.()),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  /** A connection from before the pause is read last: if the whole machine was paused, the server has to retransmit. */
  async #receive(connectedMs: number, lagMs: number, signal: AbortSignal | undefined): Promise<void> {
    await this.#clock.sleep(lagMs, signal);
    const { startMs, endMs } = this.#pause;
    if (connectedMs <= startMs) await this.#clock.sleep(endMs + 4 * STEP_MS - this.#clock.now(), signal);
  }
}

/** One informer and its check. */
class Scene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly api = new MemoryApi(this.clock);
  readonly client = new PausableClient(this.api, this.clock);
  readonly informer = new Informer({
    client: this.client,
    kind: SERVICES,
    decode: (raw) => raw,
    clock: this.clock,
    random: () => 0.5,
    log: silentLog,
  });
  readonly check = new WatchCheck({
    informer: this.informer,
    health: this.api.health,
    clock: this.clock,
    onRestore: () => assert.fail("etcd was not restored"),
  });

  constructor() {
    this.api.put("namespaces", { metadata: { name: "shop" } });
  }

  add(name: string): void {
    this.api.put("services", { metadata: { namespace: "shop", name } });
  }

  /** A Service is added during the pause. */
  async pause(ms: number): Promise<void> {
    this.add("cart");
    this.client.pause(ms);
    await this.clock.advance(5_000);
    assert.ok(this.informer.get("shop/cart"), "the change has not arrived");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.check[Symbol.dispose]();
    await this.informer[Symbol.asyncDispose]();
  }
}

/** Plays a scene once for each step from `fromMs` to `toMs`. @returns the steps after which the watch was blamed */
async function findBlamedSteps(
  fromMs: number,
  toMs: number,
  play: (scene: Scene, atMs: number) => Promise<void>,
): Promise<readonly number[]> {
  const blamed: number[] = [];
  for (let atMs = fromMs; atMs <= toMs; atMs += STEP_MS) {
    await using scene = new Scene();
    await play(scene, atMs);
    if (scene.informer.stats.fault !== undefined) blamed.push(atMs);
  }
  return blamed;
}

for (const pauseMs of [3_000, 200_000]) {
  for (const [what, lagMs] of [
    ["a quiet watch", STEP_MS],
    ["a watch with an event on its way", 700],
  ] as const)
    test(`a pause of ${pauseMs} ms at any step of the check of ${what} is no fault of it`, async () => {
      const blamed = await findBlamedSteps(0, 1_300, async (scene, atMs) => {
        await scene.clock.advance(20_000);
        scene.client.firstLagMs = lagMs;
        if (lagMs > STEP_MS) scene.add("orders");
        else scene.api.put("namespaces", { metadata: { name: "blog" } });
        scene.check.start();
        await scene.clock.advance(atMs);
        await scene.pause(pauseMs);
      });
      assert.deepEqual(blamed, []);
    });

  test(`a pause of ${pauseMs} ms at any step of the restart of a quiet watch is no fault of it`, async () => {
    const { idleMs } = WATCH_LIMITS;
    const blamed = await findBlamedSteps(idleMs - 1_200, idleMs + 400, async (scene, atMs) => {
      await scene.clock.advance(atMs);
      await scene.pause(pauseMs);
    });
    assert.deepEqual(blamed, []);
  });
}

test("a broken watch is reported although the daemon was paused at any step of its check", async () => {
  const blamed = await findBlamedSteps(0, 1_300, async (scene, atMs) => {
    await scene.clock.advance(20_000);
    scene.client.firstLagMs = Number.POSITIVE_INFINITY;
    scene.add("orders");
    scene.check.start();
    await scene.clock.advance(atMs);
    await scene.pause(3_000);
  });
  assert.equal(blamed.length, 1_300 / STEP_MS + 1);
});
