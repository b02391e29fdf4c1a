import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { Informer } from "../../../src/kubernetes/informer/informer.ts";
import type { InformerState } from "../../../src/kubernetes/informer/lister.ts";
import type { WatchLimits } from "../../../src/kubernetes/informer/watch-limits.ts";
import { FAILOVER_POLICIES, SERVICE_EXPORTS, SERVICES } from "../../../src/kubernetes/objects/resources.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { ModelApi, type ModelObject } from "../model-api.ts";

interface ReportedChange {
  readonly key: string;
  readonly next: number | undefined;
  readonly previous: number | undefined;
}

interface Setup {
  readonly api: ModelApi;
  readonly clock: VirtualClock;
  readonly informer: Informer<{ value: number }>;
  readonly changes: ReportedChange[];
  readonly states: InformerState[];
  /** Lines of the log, as `level message`. */
  readonly lines: string[];
}

interface SetupOptions {
  readonly limits?: Partial<WatchLimits>;
  readonly kind?: typeof SERVICES;
  prepare?(api: ModelApi): void;
  onChange?(key: string): void;
}

async function withInformer(options: SetupOptions, run: (setup: Setup) => Promise<void>): Promise<void> {
  const api = new ModelApi();
  const clock = new VirtualClock();
  const changes: ReportedChange[] = [];
  const states: InformerState[] = [];
  const lines: string[] = [];
  const write = (line: string) => {
    const { level, msg } = JSON.parse(line) as { readonly level: number; readonly msg: string };
    lines.push(`${pino.levels.labels[level]} ${msg}`);
  };
  options.prepare?.(api);
  const informer = new Informer<{ value: number }>({
    client: api,
    kind: options.kind ?? SERVICES,
    decode: (raw) => ({ value: (raw as ModelObject).value }),
    clock,
    random: () => 0.5,
    log: pino({}, { write }),
    limits: options.limits ?? {},
  });
  informer.onChange((key, next, previous) => {
    changes.push({ key, next: next?.value, previous: previous?.value });
    options.onChange?.(key);
  });
  informer.onState((state) => states.push(state));
  await clock.advance(0);
  await run({ api, clock, informer, changes, states, lines });
  await informer[Symbol.asyncDispose]();
  assert.equal(api.openWatches, 0);
  assert.equal(clock.sleeperCount, 0);
}

function stateOf(watch: Informer<{ value: number }>, keys: readonly string[]): (number | undefined)[] {
  return keys.map((key) => watch.get(key)?.value);
}

function count(api: ModelApi, verb: "list" | "watch"): number {
  return api.requests.filter((request) => request.verb === verb).length;
}

test("Informer lists page by page, then watches from the resource version of the list", async () => {
  const prepare = (api: ModelApi) => {
    for (let n = 0; n < 5; n += 1) api.put(`s${n}`, n);
  };
  await withInformer({ prepare, limits: { pageSize: 2 } }, async ({ api, informer, changes, states }) => {
    assert.equal(informer.size, 5);
    assert.deepEqual(states, ["synced"]);
    assert.equal(changes.length, 5);
    assert.equal(count(api, "list"), 3);
    const query = api.requests.at(-1)?.query;
    assert.equal(query?.resourceVersion, "15");
    assert.equal(query?.allowWatchBookmarks, "true");
    assert.equal(query?.timeoutSeconds, "450");
    api.put("s1", 7);
    api.delete("s2");
    assert.deepEqual(stateOf(informer, ["shop/s1", "shop/s2"]), [7, undefined]);
  });
});

test("Informer reports no change before the first list is complete", async () => {
  const prepare = (api: ModelApi) => {
    for (let n = 0; n < 5; n += 1) api.put(`s${n}`, n);
    api.breakListsAfter = 3;
  };
  await withInformer({ prepare, limits: { pageSize: 2 } }, async ({ api, clock, informer, changes }) => {
    assert.equal(informer.state, "unknown");
    assert.deepEqual(changes, []);
    api.breakListsAfter = undefined;
    await clock.advance(2_000);
    assert.equal(informer.state, "synced");
    assert.equal(changes.length, 5);
  });
});

test("Informer keeps all objects when a later list is incomplete", async () => {
  await withInformer({ limits: { pageSize: 2 } }, async ({ api, clock, informer, changes }) => {
    for (let n = 0; n < 5; n += 1) api.put(`s${n}`, n);
    changes.length = 0;
    api.breakListsAfter = 3;
    api.errorWatches(410);
    await clock.advance(500);
    assert.equal(informer.size, 5);
    api.breakListsAfter = undefined;
    await clock.advance(5_000);
    assert.deepEqual(changes, []);
    assert.equal(informer.size, 5);
  });
});

test("Informer reads the periodic list from the API server's cache", async () => {
  await withInformer({ limits: { pageSize: 2 } }, async ({ api, clock, informer }) => {
    for (let n = 0; n < 5; n += 1) api.put(`s${n}`, n);
    api.loseNext = true;
    api.delete("s0");
    api.put("s5", 5);
    const listsBefore = count(api, "list");
    await clock.advance(33 * 60_000);
    const checks = api.requests.filter(({ verb }) => verb === "list").slice(listsBefore);
    assert.deepEqual(
      checks.map(({ query }) => query),
      [{ resourceVersion: "17" }],
    );
    assert.equal(informer.size, 5);
  });
});

test("Informer reads the periodic list page by page if the API server lacks the resource version", async () => {
  await withInformer({ limits: { pageSize: 2 } }, async ({ api, clock, informer }) => {
    for (let n = 0; n < 3; n += 1) api.put(`s${n}`, n);
    api.loseNext = true;
    api.delete("s0");
    api.fault = ({ verb, query }) =>
      verb === "list" && query.resourceVersion !== undefined ? { status: 410, body: {} } : undefined;
    const listsBefore = count(api, "list");
    await clock.advance(33 * 60_000);
    const checks = api.requests.filter(({ verb }) => verb === "list").slice(listsBefore);
    assert.deepEqual(
      checks.map(({ query }) => query),
      [{ resourceVersion: "14" }, { limit: "2" }],
    );
    assert.equal(informer.size, 2);
  });
});

test("Informer continues without a list when the server ends a watch after its timeout", async () => {
  await withInformer({}, async ({ api, clock, informer, changes }) => {
    api.put("cart", 1);
    for (let n = 0; n < 10; n += 1) {
      await clock.advance(60_000);
      api.endWatches();
      await clock.advance(0);
    }
    assert.equal(changes.length, 1);
    assert.equal(count(api, "list"), 1);
    assert.equal(informer.stats.restarts.get("ended"), 10);
    api.put("cart", 2);
    assert.equal(informer.get("shop/cart")?.value, 2);
  });
});

test("Informer resumes a watch from the last bookmark", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    api.put("cart", 1);
    api.loseNext = true;
    api.put("elsewhere", 1);
    api.bookmark();
    api.compact();
    await clock.advance(30_000);
    api.endWatches();
    await clock.advance(0);
    assert.equal(api.requests.at(-1)?.query.resourceVersion, "12");
    assert.equal(count(api, "list"), 1);
    assert.equal(informer.stats.bookmarks, 1);
  });
});

for (const form of ["HTTP 410", "an ERROR event 410"]) {
  test(`Informer lists again at once after ${form}, and reports only changes`, async () => {
    await withInformer({}, async ({ api, clock, informer, changes }) => {
      for (const name of ["kept", "changed", "deleted", "again"]) api.put(name, 1);
      await clock.advance(10_000);
      changes.length = 0;
      api.muteWatches();
      api.put("changed", 2);
      api.delete("deleted");
      api.delete("again");
      api.put("again", 1);
      api.put("new", 3);
      api.compact();
      if (form === "HTTP 410") api.endWatches();
      else api.errorWatches(410);
      await clock.advance(0);
      assert.deepEqual(changes, [
        { key: "shop/deleted", next: undefined, previous: 1 },
        { key: "shop/changed", next: 2, previous: 1 },
        { key: "shop/again", next: undefined, previous: 1 },
        { key: "shop/again", next: 1, previous: undefined },
        { key: "shop/new", next: 3, previous: undefined },
      ]);
      assert.equal(informer.stats.restarts.get("expired"), 1);
    });
  });
}

test("Informer backs off from a server that always responds 410", async () => {
  const prepare = (api: ModelApi) => {
    api.fault = ({ verb }) => (verb === "watch" ? { status: 410, body: { code: 410 } } : undefined);
  };
  await withInformer({ prepare }, async ({ api, clock }) => {
    await clock.advance(600_000);
    assert.ok(count(api, "list") < 30, `${count(api, "list")} lists in ten minutes`);
  });
});

test("Informer lists without pages when the continue token expires", async () => {
  const prepare = (api: ModelApi) => {
    for (let n = 0; n < 5; n += 1) api.put(`s${n}`, n);
    api.fault = ({ query }) => {
      if (!query.continue) return undefined;
      api.delete("s0");
      return { status: 410, body: { code: 410 } };
    };
  };
  await withInformer({ prepare, limits: { pageSize: 2 } }, async ({ api, informer }) => {
    assert.deepEqual(stateOf(informer, ["shop/s0", "shop/s4"]), [undefined, 4]);
    assert.deepEqual(
      api.requests.map(({ verb, query }) => `${verb} ${query.limit ?? "all"}`),
      ["list 2", "list 2", "list all", "watch all"],
    );
  });
});

test("Informer waits for Retry-After and then continues the list or watch", async () => {
  let refusalsLeft = 1;
  const prepare = (api: ModelApi) => {
    for (let n = 0; n < 4; n += 1) api.put(`s${n}`, n);
    api.fault = ({ verb, query }) => {
      if (refusalsLeft === 0 || (verb === "list" && !query.continue)) return undefined;
      refusalsLeft -= 1;
      return { status: 429, body: { code: 429 }, retryAfterMs: 7_000 };
    };
  };
  await withInformer({ prepare, limits: { pageSize: 2 } }, async ({ api, clock, informer }) => {
    await clock.advance(6_999);
    assert.equal(informer.state, "unknown");
    assert.equal(api.requests.length, 2);
    await clock.advance(1);
    assert.equal(informer.state, "synced");
    refusalsLeft = 1;
    api.put("s0", 9);
    await clock.advance(5_000);
    api.endWatches();
    await clock.advance(0);
    api.put("s1", 9);
    await clock.advance(6_999);
    assert.equal(informer.get("shop/s1")?.value, 1);
    await clock.advance(1);
    assert.equal(informer.get("shop/s1")?.value, 9);
    assert.equal(informer.stats.restarts.get("throttled"), 2);
    assert.equal(informer.stats.lists, 1);
  });
});

test("Informer continues a watch after an ERROR event with code 429", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    await clock.advance(5_000);
    api.errorWatches(429, { details: { retryAfterSeconds: 3 } });
    await clock.advance(2_999);
    assert.equal(count(api, "watch"), 1);
    await clock.advance(1);
    assert.equal(count(api, "watch"), 2);
    assert.equal(informer.stats.lists, 1);
  });
});

test("Informer doubles its back-off up to 30 s, with jitter", async () => {
  const times: number[] = [];
  const clockBox: { clock?: VirtualClock } = {};
  const prepare = (api: ModelApi) => {
    api.fault = () => {
      times.push(clockBox.clock?.now() ?? 0);
      return new Error("connection refused");
    };
  };
  await withInformer({ prepare }, async ({ clock, informer }) => {
    clockBox.clock = clock;
    await clock.advance(300_000);
    const gaps = times.slice(1).map((time, index) => time - (times[index] ?? 0));
    assert.deepEqual(gaps.slice(0, 9), [1_200, 2_400, 4_800, 9_600, 19_200, 38_400, 45_000, 45_000, 45_000]);
    assert.equal(informer.state, "unknown");
    assert.match(informer.stats.problem ?? "", /connection refused/);
  });
});

const REFUSALS = [
  { status: 401, reason: "unauthorized" as const },
  { status: 403, reason: "forbidden" as const },
  { status: 500, reason: "refused" as const },
];
for (const { status, reason } of REFUSALS) {
  test(`Informer does not treat status ${status} as an empty list`, async () => {
    const refusal = { status, body: { message: "no" } };
    const prepare = (api: ModelApi) => {
      api.put("cart", 1);
      api.fault = () => refusal;
    };
    await withInformer({ prepare }, async ({ api, clock, informer, changes, states }) => {
      await clock.advance(120_000);
      assert.equal(informer.state, "unknown");
      assert.ok(api.requests.length < 12);
      api.fault = () => undefined;
      await clock.advance(60_000);
      assert.equal(informer.state, "synced");
      assert.equal(informer.stats.problem, undefined);
      api.fault = ({ verb }) => (verb === "watch" ? refusal : undefined);
      api.endWatches();
      await clock.advance(120_000);
      assert.equal(informer.state, "synced");
      assert.equal(informer.size, 1);
      assert.match(informer.stats.problem ?? "", new RegExp(`HTTP ${status}: no`));
      api.put("cart", 2);
      api.fault = () => undefined;
      await clock.advance(60_000);
      assert.equal(informer.get("shop/cart")?.value, 2);
      assert.ok((informer.stats.restarts.get(reason) ?? 0) > 5);
      assert.deepEqual(states, ["synced"]);
      assert.equal(changes.length, 2);
    });
  });
}

test("Informer reports an optional kind as forbidden after three responses with 403", async () => {
  const refusal = { status: 403, body: { message: "no" } };
  const answers = [refusal, refusal, { status: 500, body: {} }, refusal, refusal];
  const prepare = (api: ModelApi) => {
    api.put("cart", 1);
    api.fault = () => answers.shift() ?? new Error("unavailable");
  };
  await withInformer(
    { prepare, kind: FAILOVER_POLICIES },
    async ({ api, clock, informer, states, lines }) => {
      await clock.advance(120_000);
      assert.deepEqual([answers.length, informer.state], [0, "unknown"]);
      api.fault = () => refusal;
      await clock.advance(300_000);
      assert.deepEqual([informer.state, informer.size], ["forbidden", 0]);
      await informer.waitForSync();
      api.fault = () => undefined;
      await clock.advance(60_000);
      assert.equal(informer.get("shop/cart")?.value, 1);
      assert.deepEqual(states, ["forbidden", "synced"]);
      assert.deepEqual(
        lines.filter((line) => !line.endsWith("list or watch failed")),
        ["warn Kubernetes kind may not be listed: continuing without it", "info Kubernetes kind is served"],
      );
    },
  );
});

test("Informer lists repeatedly without permission to watch (external-dns operational best practices)", async () => {
  const prepare = (api: ModelApi) => {
    api.put("cart", 1);
    api.fault = ({ verb }) => (verb === "watch" ? { status: 403, body: { message: "no" } } : undefined);
  };
  await withInformer({ prepare }, async ({ api, clock, informer }) => {
    await clock.advance(300_000);
    api.put("cart", 2);
    api.put("orders", 1);
    await clock.advance(60_000);
    assert.deepEqual(stateOf(informer, ["shop/cart", "shop/orders"]), [2, 1]);
    assert.ok(count(api, "list") < 15, `${count(api, "list")} lists in six minutes`);
    assert.match(informer.stats.problem ?? "", /HTTP 403: no/);
  });
});

test("Informer keeps the objects of a kind that is absent, and lists it every 10 s", async () => {
  await withInformer({}, async ({ api, clock, informer, changes, states }) => {
    api.put("cart", 1);
    changes.length = 0;
    await clock.advance(5_000);
    api.fault = () => ({ status: 404, body: { code: 404 } });
    api.endWatches();
    await clock.advance(10_000);
    assert.equal(informer.state, "absent");
    assert.equal(informer.size, 1);
    const before = count(api, "list");
    await clock.advance(50_000);
    assert.equal(count(api, "list"), before + 5);
    api.fault = () => undefined;
    api.delete("cart");
    api.put("orders", 2);
    await clock.advance(10_000);
    assert.deepEqual(states, ["synced", "absent", "synced"]);
    assert.deepEqual(changes, [
      { key: "shop/cart", next: undefined, previous: 1 },
      { key: "shop/orders", next: 2, previous: undefined },
    ]);
  });
});

test("Informer lists at once after a watch with status 404", async () => {
  await withInformer({}, async ({ api, clock, informer, states }) => {
    await clock.advance(5_000);
    const before = count(api, "list");
    api.endWatches({ status: 404, body: { code: 404 } });
    await clock.advance(1_000);
    assert.equal(count(api, "list"), before + 1);
    assert.equal(informer.state, "synced");
    assert.deepEqual(states, ["synced"]);
  });
});

test("Informer logs once that a kind is absent, and once that it is back", async () => {
  await withInformer({ kind: SERVICE_EXPORTS }, async ({ api, clock, lines }) => {
    await clock.advance(5_000);
    api.fault = () => ({ status: 404, body: {} });
    api.endWatches();
    await clock.advance(300_000);
    api.fault = () => undefined;
    await clock.advance(10_000);
    assert.deepEqual(lines, ["warn Kubernetes kind is not served", "info Kubernetes kind is served"]);
  });
});

test("Informer logs nothing during an outage of the server", async () => {
  await withInformer({}, async ({ api, clock, lines }) => {
    await clock.advance(5_000);
    api.fault = () => new Error("connection refused");
    api.endWatches();
    await clock.advance(100);
    api.health = { ...api.health, isDown: true };
    await clock.advance(600_000);
    assert.deepEqual(lines, []);
  });
});

test("Informer logs the same problem once a minute", async () => {
  await withInformer({}, async ({ api, clock, lines }) => {
    await clock.advance(5_000);
    api.fault = () => ({ status: 500, body: {} });
    api.endWatches();
    await clock.advance(200_000);
    assert.deepEqual(lines, Array(3).fill("warn Kubernetes list or watch failed"));
  });
});

test("Informer.retryNow lists an absent kind at once", async () => {
  const prepare = (api: ModelApi) => {
    api.fault = () => ({ status: 404, body: { code: 404 } });
  };
  await withInformer({ prepare }, async ({ api, clock, informer }) => {
    api.fault = () => undefined;
    informer.retryNow();
    await clock.advance(0);
    assert.equal(informer.state, "synced");
  });
});

test("Informer.waitForSync resolves when synced or absent, and throws the signal's reason", async () => {
  const prepare = (api: ModelApi) => {
    api.fault = () => new Error("unavailable");
  };
  await withInformer({ prepare }, async ({ api, clock, informer }) => {
    const given = new AbortController();
    const reason = new Error("enough");
    const refused = assert.rejects(informer.waitForSync(given.signal), reason);
    given.abort(reason);
    await refused;
    await assert.rejects(informer.waitForSync(given.signal), reason);
    const synced = informer.waitForSync();
    api.fault = () => ({ status: 404, body: {} });
    await clock.advance(60_000);
    await synced;
    await informer.waitForSync();
  });
});

test("Informer.waitForSync throws when the informer is closed", async () => {
  const clock = new VirtualClock();
  const options = { client: new ModelApi(), kind: SERVICES, clock, random: () => 0.5, log: silentLog };
  const watch = new Informer({ ...options, decode: (raw) => raw });
  const refused = assert.rejects(watch.waitForSync(), { name: "AbortError" });
  await watch[Symbol.asyncDispose]();
  await refused;
});

test("Informer uses an older API version until the preferred one is served", async () => {
  const prepare = (api: ModelApi) => {
    api.put("cart", 1);
    api.fault = ({ path }) => (path.includes("v1beta1") ? { status: 404, body: {} } : undefined);
  };
  await withInformer({ prepare, kind: SERVICE_EXPORTS }, async ({ api, clock, informer }) => {
    assert.equal(informer.stats.version, "v1alpha1");
    assert.equal(api.versions.inUse(SERVICE_EXPORTS), "v1alpha1");
    assert.equal(api.requests.at(-1)?.path, "/apis/multicluster.x-k8s.io/v1alpha1/serviceexports");
    api.fault = () => undefined;
    await clock.advance(30 * 60_000);
    assert.equal(informer.stats.version, "v1beta1");
    assert.equal(api.versions.inUse(SERVICE_EXPORTS), "v1beta1");
    assert.equal(informer.size, 1);
  });
});

test("Informer restarts a watch without events for 90 s, and reports what it missed", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    api.put("cart", 1);
    api.muteWatches();
    api.put("cart", 2);
    await clock.advance(89_999);
    assert.equal(informer.get("shop/cart")?.value, 1);
    await clock.advance(1);
    assert.equal(informer.get("shop/cart")?.value, 2);
    assert.equal(informer.stats.restarts.get("idle"), 1);
    assert.match(informer.stats.fault?.message ?? "", /delivered no events/);
  });
});

test("Informer reports no fault for an idle watch that missed no event", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    await clock.advance(100_000);
    api.put("cart", 1);
    assert.deepEqual([informer.stats.restarts.get("idle"), informer.stats.fault], [1, undefined]);
  });
});

test("Informer keeps a watch open that receives bookmarks", async () => {
  await withInformer({}, async ({ api, clock }) => {
    for (let n = 0; n < 10; n += 1) {
      await clock.advance(60_000);
      api.bookmark();
    }
    assert.equal(count(api, "watch"), 1);
  });
});

test("Informer backs off from a server that ends every watch at once", async () => {
  await withInformer({}, async ({ api, clock }) => {
    for (let n = 0; n < 600; n += 1) {
      api.endWatches();
      await clock.advance(100);
    }
    assert.ok(count(api, "watch") < 10, `${count(api, "watch")} watches in a minute`);
  });
});

test("Informer restarts a watch at most once a second", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    for (let n = 1; n <= 600; n += 1) {
      api.put("cart", n);
      api.endWatches(new Error("cut"));
      await clock.advance(100);
    }
    assert.ok(count(api, "watch") <= 60, `${count(api, "watch")} watches in a minute`);
    await clock.advance(5_000);
    assert.equal(informer.get("shop/cart")?.value, 600);
  });
});

test("Informer ignores repeated and old events", async () => {
  await withInformer({}, async ({ api, informer, changes }) => {
    for (let n = 1; n <= 4; n += 1) api.put("cart", n);
    api.delete("cart");
    api.put("orders", 1);
    changes.length = 0;
    api.repeat(6);
    api.repeat(1);
    assert.deepEqual(changes, []);
    assert.equal(informer.stats.staleEvents, 7);
    assert.match(informer.stats.fault?.message ?? "", /outdated events/);
    api.touch("orders");
    assert.deepEqual(changes, []);
  });
});

test("Informer calls the other handlers when one throws", async () => {
  const onChange = (key: string) => {
    if (key === "shop/bad") throw new Error("cannot");
  };
  const prepare = (api: ModelApi) => {
    api.put("bad", 1);
    api.put("good", 1);
  };
  await withInformer({ prepare, onChange }, async ({ api, informer, changes }) => {
    api.put("bad", 2);
    api.put("good", 2);
    assert.equal(changes.length, 4);
    assert.equal(informer.stats.handlerErrors, 2);
    assert.deepEqual(stateOf(informer, ["shop/bad", "shop/good"]), [2, 2]);
  });
});

test("Informer finds missed events by a list every 30 minutes, and counts them", async () => {
  await withInformer({ limits: { idleMs: 3_600_000 } }, async ({ api, clock, informer }) => {
    api.put("cart", 1);
    api.loseNext = true;
    api.put("cart", 2);
    api.put("orders", 1);
    await clock.advance(30 * 60_000);
    assert.equal(informer.get("shop/cart")?.value, 2);
    assert.equal(informer.stats.repaired, 1);
    assert.match(informer.stats.fault?.message ?? "", /lost events/);
    assert.equal(informer.stats.restarts.get("periodic"), 1);
  });
});

test("Informer continues the watch when the periodic list fails", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    api.put("cart", 1);
    for (const fault of [new Error("cut"), { status: 403, body: {} }]) {
      api.fault = ({ verb }) => (verb === "list" ? fault : undefined);
      await clock.advance(30 * 60_000);
      api.put("cart", (informer.get("shop/cart")?.value ?? 0) + 1);
      assert.equal(api.openWatches, 1);
    }
    assert.equal(informer.get("shop/cart")?.value, 3);
    assert.equal(informer.stats.lists, 1);
  });
});

test("Informer lists again when an outage ends during a list", async () => {
  const prepare = (api: ModelApi) => {
    let asked = 0;
    api.fault = () => {
      asked += 1;
      if (asked === 1) queueMicrotask(() => api.comeBack());
      return undefined;
    };
  };
  await withInformer({ prepare }, async ({ api, informer }) => {
    assert.equal(informer.stats.lists, 2);
    assert.equal(api.openWatches, 1);
  });
});

for (const [what, failure, watches] of [
  ["ends the back-off after a failed connection", new Error("connection refused"), 1],
  ["keeps the back-off after a refused request", { status: 500, body: {} }, 0],
] as const)
  test(`Informer.awaitWatch ${what}`, async () => {
    await withInformer({}, async ({ api, clock, informer }) => {
      api.fault = () => failure;
      api.endWatches(failure);
      await clock.advance(60_000);
      api.fault = () => undefined;
      const waiting = informer.awaitWatch(100, new AbortController().signal);
      await clock.advance(100);
      await waiting;
      assert.equal(api.openWatches, watches);
    });
  });

test("Informer ends its back-off and lists again after an outage", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    api.put("cart", 1);
    api.fault = () => new Error("connection refused");
    api.endWatches(new Error("cut"));
    await clock.advance(300_000);
    api.fault = () => undefined;
    api.put("cart", 2);
    api.comeBack();
    await clock.advance(0);
    assert.equal(informer.get("shop/cart")?.value, 2);
    assert.equal(informer.stats.lists, 2);
    api.muteWatches();
    api.put("cart", 3);
    api.comeBack();
    await clock.advance(0);
    assert.equal(informer.get("shop/cart")?.value, 3);
  });
});

test("Informer accepts older resource versions after a restored backup", async () => {
  await withInformer({}, async ({ api, clock, informer }) => {
    api.put("cart", 1);
    const restore = api.backup();
    api.put("cart", 2);
    api.put("orders", 1);
    await clock.advance(10_000);
    restore();
    await clock.advance(10_000);
    assert.deepEqual(stateOf(informer, ["shop/cart", "shop/orders"]), [1, undefined]);
    api.put("cart", 3);
    assert.equal(informer.get("shop/cart")?.value, 3);
  });
});

test("Informer sends namespace, field selector and metadataOnly", async () => {
  const api = new ModelApi();
  const clock = new VirtualClock();
  const watch = new Informer({
    client: api,
    kind: SERVICES,
    namespace: "shop",
    fieldSelector: "metadata.name=x",
    metadataOnly: true,
    decode: () => undefined,
    clock,
    random: () => 0.5,
    log: silentLog,
  });
  await clock.advance(0);
  await watch[Symbol.asyncDispose]();
  assert.equal(api.requests.length, 2);
  for (const { verb, path, query, accept } of api.requests) {
    assert.equal(path, "/api/v1/namespaces/shop/services");
    assert.equal(query.fieldSelector, "metadata.name=x");
    assert.ok(accept?.includes(`as=PartialObjectMetadata${verb === "list" ? "List" : ""};`));
  }
});

test("Informer reports nothing after a handler has closed it", async () => {
  const api = new ModelApi();
  const clock = new VirtualClock();
  const changes: string[] = [];
  const closing: PromiseLike<void>[] = [];
  const watch: Informer<unknown> = new Informer({
    client: api,
    kind: SERVICES,
    decode: (raw) => raw,
    clock,
    random: () => 0.5,
    log: silentLog,
  });
  watch.onChange((key) => {
    changes.push(key);
    closing.push(watch[Symbol.asyncDispose]());
  });
  await clock.advance(2_000);
  api.muteWatches();
  api.put("cart", 1);
  api.put("orders", 1);
  api.endWatches();
  await clock.advance(0);
  await Promise.all(closing);
  assert.deepEqual(changes, ["shop/cart"]);
});

const CLOSE_AT = [
  { title: "during the first list", fault: undefined, advanceMs: undefined },
  { title: "during a back-off", fault: new Error("unavailable"), advanceMs: 100 },
  { title: "while the kind is absent", fault: { status: 404, body: {} }, advanceMs: 100 },
  { title: "during a watch", fault: undefined, advanceMs: 100 },
];
for (const { title, fault, advanceMs } of CLOSE_AT) {
  test(`Informer closed ${title} sends and reports nothing more`, async () => {
    const api = new ModelApi();
    api.put("cart", 1);
    api.fault = () => fault;
    const clock = new VirtualClock();
    let changes = 0;
    const options = { client: api, kind: SERVICES, clock, random: () => 0.5, log: silentLog };
    const watch = new Informer({ ...options, decode: (raw) => raw });
    watch.onChange(() => (changes += 1));
    if (advanceMs === undefined) await new Promise((resolve) => setImmediate(resolve));
    else await clock.advance(advanceMs);
    const before = { changes, requests: api.requests.length };
    await watch[Symbol.asyncDispose]();
    api.fault = () => undefined;
    api.comeBack();
    await clock.advance(600_000);
    assert.deepEqual({ changes, requests: api.requests.length }, before);
    assert.equal(clock.sleeperCount, 0);
  });
}

test("Informer lets other work run during a short list if its handlers are slow", async (t) => {
  await withInformer({}, async ({ api, clock, informer }) => {
    const order: string[] = [];
    const now = clock.now.bind(clock);
    t.mock.method(clock, "now", () => now() + 10 * order.length);
    informer.onChange((key) => {
      order.push(key);
      setImmediate(() => order.push("other work"));
    });
    api.errorWatches(410);
    for (const name of ["a", "b"]) api.put(name, 1);
    await clock.advance(2_000);
    assert.deepEqual(order.slice(0, 3), ["shop/a", "other work", "shop/b"]);
  });
});
