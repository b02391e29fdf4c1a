import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiRequest, KubeClient } from "../../../src/kubernetes/client/client.ts";
import { LeaderElector } from "../../../src/kubernetes/leader-election/leader-election.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { fields } from "../../../src/text/json.ts";
import { seededRandom } from "../../sim/world/random.ts";
import * as fc from "../../support/fast-check.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { MemoryApi, status } from "../memory-api.ts";

const LEASES = "leases.coordination.k8s.io";
const KEY = "causeway-system/causeway-sequencer";

interface Delays {
  readonly request: number;
  readonly response: number;
}

const NO_DELAYS: Delays = { request: 0, response: 0 };

/** One replica's network to the API server. The server still executes a request that the replica has aborted. */
class DelayedClient implements KubeClient {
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

const STEP_MS = 1_000;

class Scene {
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

  join(name: string, client: KubeClient = this.api): LeaderElector {
    this.#processes += 1;
    const elector: LeaderElector = new LeaderElector({
      client,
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

function electionTest(name: string, run: (scene: Scene) => Promise<void>): void {
  test(`LeaderElector ${name}`, async () => {
    const scene = new Scene();
    await run(scene);
    await scene.end();
  });
}

electionTest("makes the first replica leader at once, and keeps it", async (scene) => {
  const [a, b] = [scene.join("a"), scene.join("b")];
  await scene.advance(30_000);
  assert.equal(a.isLeader, true);
  assert.deepEqual(scene.changes, ["a true"]);
  assert.equal(scene.leaseHolder, "a_process1");
  assert.deepEqual([a.status.holder, b.status.holder], ["a", "a"]);
  assert.equal(a.status.cause, "This replica is the first leader");
  assert.equal(b.status.cause, "a holds the Lease");
});

electionTest("steps down when it cannot renew, before another replica takes over", async (scene) => {
  const client = new DelayedClient(scene);
  const [a, b] = [scene.join("a", client), scene.join("b")];
  await scene.advance(10_000);
  client.isDisconnected = true;
  await scene.advance(4_000);
  assert.deepEqual([a.isLeader, b.isLeader], [false, false]);
  await scene.advance(3_500);
  assert.deepEqual(scene.changes, ["a true", "a false", "b true"]);
  assert.equal(b.status.cause, "a had not renewed the Lease for 6 s");
  client.isDisconnected = false;
  await scene.advance(10_000);
  assert.deepEqual([a.isLeader, b.isLeader], [false, true]);
  assert.equal(a.status.holder, "b");
});

electionTest("steps down when the API server does not respond", async (scene) => {
  const a = scene.join("a");
  await scene.advance(5_000);
  scene.api.fault = ({ verb }) => (verb === "update" ? new Promise(() => {}) : undefined);
  await scene.advance(5_000);
  assert.equal(a.isLeader, false);
  assert.deepEqual(scene.changes, ["a true", "a false"]);
  scene.api.fault = () => undefined;
  await scene.advance(10_000);
  assert.deepEqual(scene.changes, ["a true", "a false", "a true"]);
});

electionTest("releases the Lease on shutdown, so that another replica takes over at once", async (scene) => {
  const [a, b] = [scene.join("a"), scene.join("b")];
  await scene.advance(5_000);
  const released = a.release();
  await scene.advance(300);
  await released;
  assert.equal(b.isLeader, true);
  assert.equal(b.status.cause, "The previous leader released the Lease");
});

electionTest("takes over at once from an earlier process of the same pod", async (scene) => {
  const client = new DelayedClient(scene);
  scene.join("a", client);
  await scene.advance(5_000);
  client.isDisconnected = true; // The process was killed.
  scene.replicas.length = 0;
  const again = scene.join("a");
  await scene.advance(300);
  assert.equal(again.isLeader, true);
  assert.equal(again.status.cause, "This replica held the Lease before");
});

electionTest("creates the Lease again when it was deleted", async (scene) => {
  const [a, b] = [scene.join("a"), scene.join("b")];
  await scene.advance(5_000);
  scene.api.remove(LEASES, KEY);
  await scene.advance(10_000);
  assert.deepEqual([a.isLeader, b.isLeader], [true, false]);
  assert.equal(scene.leaseHolder, "a_process1");
});

electionTest("reports why the Lease cannot be written", async (scene) => {
  scene.api.fault = ({ verb }) => (verb === "create" ? status(403, "Forbidden", "no right") : undefined);
  const a = scene.join("a");
  await scene.advance(5_000);
  assert.equal(a.isLeader, false);
  assert.match(a.status.cause, /^The Lease cannot be written: no right\. deploy\/rbac\.yaml grants/);
});

electionTest("reports why the Lease cannot be read, and takes it once it can", async (scene) => {
  const message = 'User "causeway" cannot list resource "leases"';
  scene.api.fault = ({ verb, resource }) =>
    verb === "list" && resource === LEASES ? status(403, "Forbidden", message) : undefined;
  const a = scene.join("a");
  await scene.advance(5_000);
  assert.equal(
    a.status.cause,
    `The Lease cannot be read: HTTP 403: ${message}. deploy/rbac.yaml grants what the daemon needs: ` +
      "to get, list, watch, create and update Leases in namespace causeway-system",
  );
  scene.api.fault = () => undefined;
  await scene.advance(60_000);
  assert.equal(a.isLeader, true);
});

for (const [what, delays] of [
  ["executes requests after 3 s", { request: 3_000, response: 0 }],
  ["responds after 3 s", { request: 0, response: 3_000 }],
  ["executes requests after 5 s", { request: 5_000, response: 0 }],
  ["never responds, but sends watch events", { request: 0, response: 1e9 }],
] as const) {
  electionTest(`keeps the Lease when the API server ${what}`, async (scene) => {
    const client = new DelayedClient(scene);
    const a = scene.join("a", client);
    await scene.advance(5_000);
    client.delaysMs = () => delays;
    await scene.advance(20_000);
    const changeCount = scene.changes.length;
    assert.ok(changeCount <= 3, "leadership was lost more than once");
    await scene.advance(60_000);
    assert.equal(a.isLeader, true);
    assert.equal(scene.changes.length, changeCount);
    client.delaysMs = () => NO_DELAYS;
    await scene.advance(20_000);
    assert.equal(fields(scene.api.get(LEASES, KEY)?.spec).leaseDurationSeconds, 6);
  });
}

test("LeaderElector never makes two replicas leader, whatever the delays", async () => {
  const delayMs = fc.constantFrom(0, 0, 100, 1_500, 2_500, 3_900, 6_000, 13_000);
  const client = fc.record({
    delays: fc.array(fc.record({ request: delayMs, response: delayMs }), { minLength: 1 }),
    watch: delayMs,
  });
  await fc.assert(
    fc.asyncProperty(fc.array(client, { minLength: 2, maxLength: 3 }), async (given) => {
      const scene = new Scene();
      const clients = given.map(({ delays, watch }, index) => {
        const made = new DelayedClient(scene);
        let count = 0;
        made.delaysMs = () => delays[count++ % delays.length] ?? NO_DELAYS;
        made.watchDelayMs = watch;
        scene.join(`r${index}`, made);
        return made;
      });
      await scene.advance(60_000);
      for (const made of clients) {
        made.delaysMs = () => NO_DELAYS;
        made.watchDelayMs = 0;
      }
      await scene.advance(60_000);
      assert.equal(scene.replicas.filter(({ isLeader }) => isLeader).length, 1);
      await scene.end();
    }),
    { numRuns: 25 },
  );
});

electionTest("reports a renewal after the expiry as two changes", async (scene) => {
  const a = scene.join("a");
  await scene.advance(2_000);
  scene.api.fault = async ({ verb }) => {
    if (verb === "update") await scene.clock.sleep(3_500);
    return undefined;
  };
  for (let passed = 0; passed < 20_000; passed += 100) {
    await scene.advance(100);
    if (a.isLeader) assert.equal(scene.changes.at(-1), "a true");
  }
  assert.ok(scene.changes.includes("a false"), "leadership was never lost");
});
