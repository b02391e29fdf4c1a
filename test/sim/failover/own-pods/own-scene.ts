import type { FailoverRules } from "../../../../src/model/failover.ts";
import { namespaceOf, type ServiceName } from "../../../../src/model/names.ts";
import type { Endpoint } from "../../../../src/model/record.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { fields } from "../../../../src/text/json.ts";
import { Network } from "../../../health/network.ts";
import { nodeOf } from "../../../health/path-network.ts";
import { CRDS } from "../../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { FailoverCluster, type PodPort } from "../cluster.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { memberRecord } from "../gossip.ts";
import { type Outputs, SERVICE_ENTRIES } from "../judge/clients.ts";
import { OutputReader } from "../outputs.ts";
import { publishWest } from "../west.ts";

const STEP_MS = 500;
/** The time of the manual, less half a second for kube-proxy. */
export const ENDPOINT_MS = 9_500;

/** Pods have addresses `10.CLUSTER.NODE.NUMBER`. East is cluster 1. */
export function podAt(address: string): Endpoint {
  return makeEndpoint(address, { node: `node-${nodeOf(address)}` });
}

/** East with its daemon and its own pods, which the real health check tries on a model of the network. West is a healthy standby. */
export class OwnScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly cluster: FailoverCluster;
  readonly network: Network;
  /** The pods of west. */
  readonly standbys = new Map<ServiceName, readonly Endpoint[]>();
  daemon!: SimulatedDaemon;
  /** Whether the next daemon checks nodes and witnesses. */
  checksNodes = false;
  readonly #random: Random;
  readonly #outputs: OutputReader;

  /** @param rules the policy of shop/cart */
  constructor(
    random: Random,
    rules: FailoverRules | undefined,
    ports: readonly PodPort[] = [{ ...HTTP, targetPort: 8080 }],
  ) {
    this.cluster = new FailoverCluster(this.clock, ports);
    this.#outputs = new OutputReader(EAST, this.cluster.api);
    this.#random = random;
    this.network = new Network(this.clock, random);
    this.cluster.api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
    this.cluster.setMember(EAST, {});
    this.cluster.setRules(CART, rules);
  }

  /** Exports a service from east, and from west if it has pods there. Call it before the daemon starts. */
  export(service: ServiceName, own: readonly Endpoint[], standbys: readonly Endpoint[]): void {
    if (service !== CART) this.cluster.api.put("namespaces", { metadata: { name: namespaceOf(service) } });
    this.cluster.serve(service, false);
    this.cluster.setPods(service, own);
    if (standbys.length > 0) this.standbys.set(service, standbys);
  }

  /** @param version the class of another version of the daemon */
  async restart(version: Pick<typeof SimulatedDaemon, "start"> = SimulatedDaemon): Promise<void> {
    await this.daemon?.[Symbol.asyncDispose]();
    this.daemon = await version.start({
      member: memberRecord(EAST),
      client: this.cluster.client,
      clock: this.clock,
      random: this.#random,
      hasIstio: true,
      network: this.network.options,
      checksNodes: this.checksNodes,
    });
    // West has the newer exports.
    const exportedAtMs = this.clock.wall();
    const states = Array.from(this.standbys, ([service, pods]) =>
      makeState(WEST, { service, ports: [HTTP], exportedAtMs }, pods),
    );
    publishWest(this.daemon, { verdict: "connected", sinceMs: 0 }, ["10.2.0.250"], states);
  }

  async run(forMs: number, check: () => void = () => {}): Promise<void> {
    for (let leftMs = forMs; leftMs > 0; leftMs -= STEP_MS) {
      await this.clock.advance(Math.min(leftMs, STEP_MS));
      if (this.cluster.failure !== undefined) throw this.cluster.failure;
      check();
    }
  }

  /** The addresses to which kube-proxy sends the connections to a ClusterSet IP. */
  reached(service = CART): readonly string[] {
    return this.cluster.reached(service, HTTP.name);
  }

  /** Whether the derived Service of shop/cart has a selector. */
  get hasSelector(): boolean {
    return fields(fields(this.cluster.derivedOf(CART)?.spec).selector).app !== undefined;
  }

  readOutputs(): Promise<Outputs> {
    return this.#outputs.read(this.daemon);
  }

  /** The problems that change the exit status of `status`, as `SEVERITY CODE OBJECT`. */
  async listProblems(): Promise<readonly string[]> {
    const { problems } = await this.readOutputs();
    return problems
      .flatMap(({ severity, code, object }) => (severity === "info" ? [] : `${severity} ${code} ${object}`))
      .sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.daemon?.[Symbol.asyncDispose]();
    this.cluster.close();
  }
}
