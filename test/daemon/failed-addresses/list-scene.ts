import assert from "node:assert/strict";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import { FAILED_ADDRESSES_NAME } from "../../../src/model/node-agent.ts";
import type { Endpoint, ServiceExportState, ServiceRecord } from "../../../src/model/record.ts";
import { fields, type JsonObject, text } from "../../../src/text/json.ts";
import { CHECK_PORT, Network } from "../../health/network.ts";
import { memberView } from "../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { FailoverCluster } from "../../sim/failover/cluster.ts";
import { type DaemonOptions, SimulatedDaemon } from "../../sim/failover/daemon.ts";
import { logOf, memberRecord } from "../../sim/failover/gossip.ts";
import { seededRandom } from "../../sim/world/random.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

export const WEST_ADDRESSES = ["10.2.0.1", "10.2.0.2", "10.2.0.3"];
export const WEST_PODS = WEST_ADDRESSES.map((address, at) => makeEndpoint(address, { node: `node-${at}` }));
export const NORTH_PODS = [makeEndpoint("10.3.0.1", { node: "node-0" })];
const PREFIXES = new Map([
  [WEST, "10.2."],
  [NORTH, "10.3."],
]);

interface Options extends Pick<DaemonOptions, "isLeader" | "agentNamespace"> {
  /** Without the health check, minutes pass quickly. */
  readonly hasChecks?: false;
}

/** The daemon's pipeline in east. West and north export shop/cart. */
export class ListScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly cluster = new FailoverCluster(this.clock, [{ ...HTTP, targetPort: 8080 }]);
  readonly network = new Network(this.clock, seededRandom("network"));
  /** The requests for the ConfigMap. */
  readonly requests: { readonly verb: string; readonly atMs: number }[] = [];
  /** The size of all versions of the ConfigMap's data, which each node receives. */
  sentBytes = 0;
  data: JsonObject = {};
  isRefusing = false;
  daemon: SimulatedDaemon | undefined;
  readonly #options: Options;
  readonly #exports = new Map<ClusterId, Map<ServiceName, ServiceExportState>>();
  readonly #unreachableSince = new Map<ClusterId, number>();
  readonly #left = new Set<ClusterId>();

  static async start(options: Options = {}): Promise<ListScene> {
    const scene = new ListScene(options);
    await scene.restart();
    await scene.pass(5);
    return scene;
  }

  private constructor(options: Options) {
    this.#options = options;
    this.cluster.setMember(EAST, {});
    this.export(WEST, WEST_PODS);
    this.export(NORTH, NORTH_PODS);
    // The API in memory has no merge patch.
    this.cluster.api.fault = ({ resource, namespace, name, verb, body }) => {
      if (resource !== "configmaps") return undefined;
      this.requests.push({ verb, atMs: this.clock.now() });
      if (this.isRefusing || namespace !== "agent" || name !== FAILED_ADDRESSES_NAME)
        return { status: 403, body: {} };
      if (verb === "patch") {
        const merged = Object.entries({ ...this.data, ...fields(body.data) });
        this.data = Object.fromEntries(merged.filter(([, value]) => value !== null));
        this.sentBytes += JSON.stringify(this.data).length;
      }
      return { status: 200, body: { data: this.data } };
    };
  }

  async restart(): Promise<void> {
    await this.daemon?.[Symbol.asyncDispose]();
    this.daemon = await SimulatedDaemon.start({
      member: memberRecord(EAST),
      client: this.cluster.client,
      clock: this.clock,
      random: seededRandom("daemon"),
      agentNamespace: "agent",
      ...(this.#options.hasChecks !== false && { network: this.network.options }),
      ...this.#options,
    });
    this.#publish();
  }

  export(cluster: ClusterId, pods: readonly Endpoint[], record: Partial<ServiceRecord> = {}): void {
    this.#exports
      .getOrInsert(cluster, new Map())
      .set(record.service ?? CART, makeState(cluster, record, pods));
    this.#publish();
  }

  /** Writes the list as the leader in another replica does. */
  writeAsOtherLeader(addresses: readonly string[]): void {
    const renewTime = new Date(this.clock.wall()).toISOString();
    this.data = { addresses: addresses.join("\n"), renewTime };
  }

  cutGossip(cluster: ClusterId): void {
    this.#unreachableSince.set(cluster, this.clock.wall());
    this.#publish();
  }

  /** The cluster leaves the clusterset, and its pods keep running. */
  leave(cluster: ClusterId): void {
    this.#left.add(cluster);
    this.cutGossip(cluster);
  }

  restoreGossip(cluster: ClusterId): void {
    this.#unreachableSince.delete(cluster);
    this.#publish();
  }

  /** @returns a function that repairs the path */
  cutPath(cluster: ClusterId): () => void {
    return this.network.fail(({ host }) => host.startsWith(PREFIXES.get(cluster)!));
  }

  /** @returns a function that starts the pods again, but not the daemon */
  async losePower(cluster: ClusterId): Promise<() => void> {
    const repair = this.cutPath(cluster);
    await this.pass(2);
    this.cutGossip(cluster);
    return repair;
  }

  get listed(): readonly string[] {
    return text(this.data.addresses).match(/\S+/g) ?? [];
  }

  pass(seconds: number): Promise<void> {
    return this.clock.advance(seconds * 1_000);
  }

  async expectAfter(seconds: number, addresses: readonly string[]): Promise<void> {
    await this.pass(seconds);
    assert.equal(text(this.data.addresses), addresses.join("\n"));
  }

  async expectNoWrite(): Promise<void> {
    await this.pass(20);
    assert.deepEqual(
      this.requests.map(({ verb }) => verb),
      ["get"],
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.daemon?.[Symbol.asyncDispose]();
    this.cluster.close();
  }

  #publish(): void {
    const views = Array.from(this.#exports, ([cluster, exports]) => {
      const sinceMs = this.#unreachableSince.get(cluster);
      if (sinceMs !== undefined)
        return memberView(cluster, { verdict: this.#left.has(cluster) ? "left" : "unreachable", sinceMs });
      const checkAddresses = [`${PREFIXES.get(cluster)}9.9:${CHECK_PORT}`];
      this.daemon?.gossip.receive(logOf(memberRecord(cluster, { checkAddresses }), [...exports.values()]));
      return memberView(cluster);
    });
    this.daemon?.gossip.setMembers(
      [memberView(EAST), ...views],
      this.#unreachableSince.size === views.length,
    );
  }
}
