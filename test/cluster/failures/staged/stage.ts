import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { TestCluster } from "../../support/test-cluster.ts";
import type { TrafficStats } from "../../support/traffic.ts";
import type { Clusterset } from "./clusterset.ts";
import { createNamespace, deleteNamespace, until } from "./pods.ts";
import { causedByCauseway, lastLostMs, type Result, seconds } from "./results.ts";
import { timesAway } from "./routes.ts";
import { NO_STANDBY, type ServiceKind } from "./services.ts";
import { CLIENT_TIMEOUT_MS, CONTROL, type Loss, type Shop, type ShopOptions } from "./shop.ts";

/** A failover is complete when no connection has been lost for this time. */
const STEADY_MS = 3_000;
/** A failover that has exceeded its limit is awaited for this much longer, so that the table shows its time. */
const OVERTIME_MS = { timed: 15_000, untimed: 60_000 };
const STATUS_LIMIT_MS = 20_000;
/** A harmless change is observed for longer than any conclusion about pods may take. */
export const OBSERVED_MS = 11_000;

export interface Case {
  readonly name: string;
  /** Whether the clusterset needs its third member. */
  readonly needsThird?: true;
  readonly run: (stage: Stage) => Promise<unknown>;
}

/** Cases that run at the same time, because each has its own pods or changes something that the others do not use. */
export interface Group {
  readonly name: string;
  readonly cases: readonly Case[];
}

export interface Failure {
  /** Tells the failures of one case apart. */
  readonly name?: string;
  /** Default: the shop that stays for all cases. */
  readonly shop?: Shop;
  /** Maximum time from the failure to the last lost connection. */
  readonly limitSeconds: number;
  /** Causes the failure. The time starts with the call. */
  readonly apply: () => Promise<unknown>;
  /** How long everything still works after that call. The time starts that much later. */
  readonly delayMs?: number;
  /** Whether the time starts only when `apply` has ended. Traffic may have left by then. */
  readonly isTimedFromEnd?: true;
  /** Which of the server's addresses fail, if not all do. The others must keep their traffic. */
  readonly isFailed?: (address: string) => boolean;
  /** Whether most pods fail with the leader. The others then lose their traffic too, until gossip has contact again. */
  readonly mayLeaveCluster?: boolean;
  /** If set, `status` must exit with 2, and name this cause and the service that has no standby. */
  readonly cause?: RegExp;
}

export interface Change {
  readonly name?: string;
  readonly shop?: Shop;
  /** Applies the change, and returns when it has been observed for long enough. */
  readonly apply: () => Promise<unknown>;
  /** Whether the change itself loses connections. */
  readonly losesConnections?: true;
}

/** The clusters as one case uses them, and the checks of what its clients get. */
export class Stage {
  readonly set: Clusterset;
  readonly server: TestCluster;
  readonly client: TestCluster;
  /** Repairs what the case has broken. */
  readonly undo = new AsyncDisposableStack();
  /** Runs when traffic has returned after the repair. */
  readonly afterRepair = new AsyncDisposableStack();
  readonly results: Result[] = [];
  /** Lines for the output of the test. */
  readonly notes: string[] = [];
  readonly #name: string;
  readonly #isTimed: boolean;
  readonly #shops = new AsyncDisposableStack();
  readonly #namespaces: { readonly cluster: TestCluster; readonly name: string }[] = [];
  /** The shops in use, each with the time at which it was first healthy in this case. */
  readonly #healthySinceMs = new Map<Shop, number>();
  readonly #failedShops = new Set<Shop>();
  /** Exceeded limits. They fail the case at its end, so that its later steps still run. */
  readonly #misses: string[] = [];

  /** @param isTimed whether time limits apply, which a busy machine can exceed. All other checks always apply */
  constructor(set: Clusterset, name: string, isTimed: boolean) {
    this.set = set;
    this.server = set.server;
    this.client = set.client;
    this.#name = name;
    this.#isTimed = isTimed;
  }

  get shop(): Shop {
    return this.set.shop;
  }

  /** Connections that plain Services have lost during the case. No case affects them, so the machine has stalled. */
  get plainLossCount(): number {
    return this.#healthySinceMs
      .entries()
      .reduce((sum, [shop, sinceMs]) => sum + shop.traffic.stats(CONTROL, sinceMs).lost, 0);
  }

  /** Runs a case and repairs its failures. Traffic must then return. */
  async play({ run, needsThird }: Case): Promise<void> {
    await this.set.untilHealthy(needsThird);
    this.#healthySinceMs.set(this.shop, Date.now());
    await using _shops = this.#shops;
    await using _afterRepair = this.afterRepair;
    await using undo = this.undo;
    await run(this);
    const repairedMs = Date.now();
    await undo.disposeAsync();
    for (const shop of this.#failedShops)
      this.results.at(-1)!.returnedMs = (await shop.untilHealthy()) - repairedMs;
    assert.ok(this.#misses.length === 0, this.#misses.join("; "));
  }

  /** Opens a shop for this case alone. */
  async openShop(name: string, options: Partial<ShopOptions> = {}): Promise<Shop> {
    for (const cluster of [options.server ?? this.server, this.client])
      this.#namespaces.push({ cluster, name });
    const shop = await this.set.openShop(this.#shops, name, options);
    this.#healthySinceMs.set(shop, Date.now());
    return shop;
  }

  /** Like `openShop`, but pauses the client of the shared shop: two slow cores cannot run both clients. */
  openOnlyShop(name: string, options: Partial<ShopOptions>): Promise<Shop> {
    this.undo.use(this.shop.pauseClient());
    return this.openShop(name, options);
  }

  /** Creates a namespace in the clusters of the server and the client. */
  async createNamespace(name: string): Promise<void> {
    const clusters = [this.server, this.client];
    for (const cluster of clusters) this.#namespaces.push({ cluster, name });
    await Promise.all(clusters.map((cluster) => createNamespace(cluster, name)));
  }

  /** Deletes the namespaces of the case, so that it can be repeated. */
  async deleteNamespaces(): Promise<void> {
    await Promise.all(this.#namespaces.map(({ cluster, name }) => deleteNamespace(cluster, name)));
  }

  /** Applies a failure. All services must leave the failed endpoints in time, and stop losing connections, unless they have no others. */
  async expectFailover(failure: Failure): Promise<void> {
    const { shop = this.shop, limitSeconds, isFailed, isTimedFromEnd, cause } = failure;
    await shop.rememberEntries();
    const appliedMs = Date.now();
    await failure.apply();
    const sinceMs = isTimedFromEnd ? Date.now() : appliedMs + (failure.delayMs ?? 0);
    const moving = shop.services.filter((service) => isFailed !== undefined || service !== NO_STANDBY);
    const services = moving.map(({ name }) => name);
    const result: Result = { name: this.#nameOf(failure), limitSeconds, sinceMs, services, losses: [] };
    this.results.push(result);
    this.#failedShops.add(shop);
    const readLosses = async () => (result.losses = await lossesOf(shop, result));
    const hasLeft = () => shop.assertLeft(isFailed);
    const isSteady = async () => {
      hasLeft();
      await readLosses();
      const quietSinceMs = sinceMs + (lastLostMs(result) ?? 0);
      const answered = shop.traffic.since(quietSinceMs + CLIENT_TIMEOUT_MS + STEADY_MS);
      assert.ok(
        services.every((name) => answered.some(({ target }) => target === name)),
        "they are still lost",
      );
    };
    const timeoutMs = limitSeconds * 1_000 + OVERTIME_MS[this.#isTimed ? "timed" : "untimed"];
    try {
      await until("traffic to leave the failed endpoints", hasLeft, timeoutMs);
    } catch (error) {
      await readLosses();
      throw error;
    }
    await Promise.all([
      until("connections to succeed", isSteady, timeoutMs),
      cause && this.#untilReported(shop, cause, result),
    ]);

    if (isFailed !== undefined) {
      if (failure.mayLeaveCluster)
        await until("the working pods to be in use", () => shop.assertInUse(isFailed), timeoutMs);
      else shop.assertInUse(isFailed);
      await untilServerResponds(shop);
    }
    if (!isTimedFromEnd) {
      assert.ok(lastLostMs(result, services[0]) !== undefined, "the failure had no effect");
      assertKeepsEndpoints(shop, sinceMs);
    }
    if (!this.#isTimed) return;
    const late = causedByCauseway(result.losses).filter(({ atMs }) => atMs - sinceMs > limitSeconds * 1_000);
    await this.#expectNoLosses(late, shop, result);
  }

  /** Applies a change. No endpoint may lose its traffic, even for a moment, unless its pod is deleted. */
  async expectNoMove(change: Change): Promise<void> {
    const { shop = this.shop } = change;
    const { sinceMs } = await this.#observe(change, shop.services);
    for (const service of shop.services) {
      const used = new Set<string>();
      for (const { atMs, inUse } of shop.routesOf(service, sinceMs)) {
        const when = `after ${seconds(atMs - sinceMs)} s, ${service.name}`;
        assert.equal(
          inUse.length > 0,
          service.uses !== "none",
          `${when} used ${inUse.length} remote endpoints`,
        );
        const left = shop.pods
          .map(({ address }) => address)
          .filter((each) => used.has(each) && !inUse.includes(each));
        assert.ok(service.uses !== "all" || left.length === 0, `${when} left ${left.join(" ")}`);
        for (const address of inUse) used.add(address);
      }
    }
    await until("all pods to be in use", () => shop.assertInUse(), OVERTIME_MS.timed);
    await untilServerResponds(shop);
  }

  /** Applies a change during which traffic leaves the server, or has left it. It must not return. */
  async expectNoReturn(change: Change): Promise<void> {
    for (const [{ name }, awayMs] of await this.observeReturns(change))
      assert.ok(awayMs.length === 0, `${name} returned after ${seconds(awayMs[0])} s`);
  }

  /** Applies a change. @returns for each service, how long it had been away from the server each time that it returned */
  async observeReturns(change: Change): Promise<ReadonlyMap<ServiceKind, readonly number[]>> {
    const { shop = this.shop } = change;
    const services = shop.services.filter((service) => service !== NO_STANDBY);
    const { sinceMs } = await this.#observe(change, services);
    this.#failedShops.add(shop);
    return new Map(services.map((service) => [service, timesAway(shop.routesOf(service, sinceMs))]));
  }

  /** The checked service may lose what the control loses, and 2 % of all its connections. */
  expectNoHarm({ checked, control }: Readonly<Record<"checked" | "control", TrafficStats>>): void {
    const text = `lost ${checked.lost} of ${checked.sent} connections, and the control ${control.lost} of ${control.sent}`;
    this.notes.push(text);
    assert.ok(checked.sent > 0 && control.lost < control.sent, text);
    if (checked.lost > control.lost + 0.02 * checked.sent) this.#misses.push(text);
  }

  /** Compares a measured time with its limit. @param text describes both */
  expectAtMost(tookMs: number, limitMs: number, text: string): void {
    this.notes.push(text);
    if (this.#isTimed && tookMs > limitMs) this.#misses.push(text);
  }

  /** Waits until `check` no longer throws. */
  async expectWithin(what: string, limitSeconds: number, check: () => unknown): Promise<void> {
    const sinceMs = Date.now();
    await until(what, check, limitSeconds * 1_000 + OVERTIME_MS[this.#isTimed ? "timed" : "untimed"]);
    const text = `waited ${seconds(Date.now() - sinceMs)} s for ${what}, of at most ${limitSeconds} s`;
    this.expectAtMost(Date.now() - sinceMs, limitSeconds * 1_000, text);
  }

  /** Waits until `status` has this exit status and output. */
  expectStatus(exitStatus: number, output: RegExp, cluster = this.client): Promise<void> {
    return this.expectWithin("status", STATUS_LIMIT_MS / 1_000, async () => {
      const result = await this.set.command(cluster, "status");
      if (result.exitStatus === exitStatus && output.test(result.output)) return;
      await sleep(1_000); // The command needs much CPU time.
      assert.fail(`exit status ${result.exitStatus}\n${result.output}`);
    });
  }

  async #observe(change: Change, judged: readonly ServiceKind[]): Promise<Result> {
    const { shop = this.shop } = change;
    const services = judged.map(({ name }) => name);
    await shop.rememberEntries();
    const result: Result = { name: this.#nameOf(change), sinceMs: Date.now(), services, losses: [] };
    this.results.push(result);
    await change.apply();
    result.losses = await lossesOf(shop, result);
    if (!change.losesConnections) await this.#expectNoLosses(causedByCauseway(result.losses), shop, result);
    return result;
  }

  async #untilReported(shop: Shop, cause: RegExp, result: Result): Promise<void> {
    const service = `${shop.namespace}/${NO_STANDBY.name}`;
    const isReported = async () => {
      const { exitStatus, problems } = await this.set.status();
      const isNamed = problems.some(
        (text) => text.startsWith("critical") && text.includes(service) && cause.test(text),
      );
      if (exitStatus === 2 && isNamed) return;
      await sleep(1_000); // The command needs much CPU time.
      assert.fail(`exit status ${exitStatus}\n${problems.join("\n")}`);
    };
    await until(
      `status to name ${service} and ${cause}`,
      isReported,
      this.#isTimed ? STATUS_LIMIT_MS : OVERTIME_MS.untimed,
    );
    result.reportedMs = Date.now() - result.sinceMs;
    if (this.#isTimed && result.reportedMs > STATUS_LIMIT_MS)
      this.#misses.push(`status took ${seconds(result.reportedMs)} s`);
  }

  async #expectNoLosses(losses: readonly Loss[], shop: Shop, result: Result): Promise<void> {
    const last = losses.at(-1);
    if (last === undefined) return;
    const limit = result.limitSeconds === undefined ? "" : ` after the limit of ${result.limitSeconds} s`;
    this.#misses.push(
      `${result.name}: lost ${losses.length} connections${limit}, expected none; for example, at ` +
        `${seconds(last.atMs - result.sinceMs)} s: ${await shop.describeLoss(last)}`,
    );
  }

  #nameOf({ name }: { readonly name?: string }): string {
    return name === undefined ? this.#name : `${this.#name}: ${name}`;
  }
}

/** Waits for a new connection that reaches the server. On a busy machine, the client's results arrive seconds late. */
function untilServerResponds(shop: Shop): Promise<void> {
  const sinceMs = Date.now();
  const responds = () => assert.ok(shop.reachesServer(shop.services[0]!, sinceMs));
  return until("the server's working pods to get traffic", responds, OVERTIME_MS.timed);
}

function assertKeepsEndpoints(shop: Shop, sinceMs: number): void {
  if (!shop.services.includes(NO_STANDBY)) return;
  const routes = shop.routesOf(NO_STANDBY, sinceMs);
  assert.ok(
    routes.every(({ inUse }) => inUse.length > 0),
    `${NO_STANDBY.name} lost its last endpoints`,
  );
}

async function lossesOf(shop: Shop, { sinceMs, services }: Result): Promise<readonly Loss[]> {
  return (await shop.lossesSince(sinceMs)).filter(
    ({ target }) => target === CONTROL || services.includes(target),
  );
}
