import type { HostPort } from "../../src/model/network/host-port.ts";
import { WEST } from "../resolve/builders.ts";
import { seededRandom } from "../sim/world/random.ts";
import { isDaemon, pod, World } from "./world.ts";

/** The services are distributed round-robin over this many namespaces. */
const NAMESPACES = 100;

export interface Layout {
  readonly nodeCount: number;
  readonly podCount: number;
  /** `podCount` must be a multiple of this number. */
  readonly serviceCount: number;
  /** If true, each pod runs on a random node. Otherwise the pods are distributed round-robin. */
  readonly isRandom?: boolean;
  /** If false, the nodes have no zone label. */
  readonly hasZones?: boolean;
}

interface Placement {
  readonly service: number;
  readonly node: number;
}

/**
 * Runs the health check of east, which imports many services of equal size from west. Every third node of west belongs to the zone that
 * {@link loseZone} cuts off.
 */
export class LargePeer implements Disposable {
  readonly world = new World();
  readonly #zoneSize: number;
  readonly #services: string[] = [];
  /** The service and the node of each pod, by pod address. */
  readonly #placements = new Map<string, Placement>();
  #isZoneLost = false;

  constructor({ nodeCount, podCount, serviceCount, isRandom, hasZones = true }: Layout) {
    this.#zoneSize = Math.floor((nodeCount + 1) / 3);
    const random = seededRandom("layout 1");
    for (let service = 0; service < serviceCount; service += 1) {
      const pods = Array.from({ length: podCount / serviceCount }, () => {
        const at = this.#placements.size;
        const address = `10.${100 + (at >> 16)}.${(at >> 8) & 255}.${at & 255}`;
        const node = isRandom ? Math.floor(random() * nodeCount) : at % nodeCount;
        this.#placements.set(address, { service, node });
        return pod(address, { node: `${node}`, ...(hasZones && { zone: `zone-${node % 3}` }) });
      });
      const name = `team-${service % NAMESPACES}/service-${service}`;
      this.#services.push(name);
      this.world.export(name, pods);
    }
  }

  /** Makes the pods in the zone unreachable, and returns a function that repairs the zone. */
  loseZone({ withDaemons = false } = {}): () => void {
    this.#isZoneLost = true;
    const repair = this.world.network.fail((address) =>
      isDaemon(address) ? withDaemons : this.#isInZone(address),
    );
    return () => {
      this.#isZoneLost = false;
      repair();
    };
  }

  /** Blocks the daemon's probes in the given fraction of the namespaces, as new NetworkPolicies would. The pods stay healthy. */
  addPolicies(ratio: number): void {
    const namespaceCount = Math.round(ratio * Math.min(NAMESPACES, this.#services.length));
    this.world.network.fail(({ host }) => {
      const placement = this.#placements.get(host);
      return placement !== undefined && placement.service % NAMESPACES < namespaceCount;
    });
  }

  /** Counts the nodes on which the health check avoids all pods. A node that is avoided only for some namespaces does not count. */
  countLeftNodes(): { readonly inZone: number; readonly elsewhere: number } {
    const { list } = this.world.check.findingsOf(WEST);
    const nodes = list.flatMap(({ node, namespace }) => (namespace === undefined && node) || []).map(Number);
    const inZone = nodes.filter(isZoneNode).length;
    return { inZone, elsewhere: nodes.length - inZone };
  }

  /** Advances the clock until all nodes of the zone are avoided, for at most five minutes. Returns the elapsed seconds. */
  async untilZoneIsLeft(): Promise<number> {
    return await this.#secondsUntil(() => this.countLeftNodes().inZone === this.#zoneSize);
  }

  /** Like {@link untilZoneIsLeft}, but waits until the health check reports no failure in west. */
  async untilZoneIsUsed(): Promise<number> {
    return await this.#secondsUntil(() => this.world.check.findingsOf(WEST).list.length === 0);
  }

  /** Advances the clock by `seconds`, and counts every 5 s how many healthy pods the health check avoids. */
  async sampleHealthyPodsLeftOut(seconds: number): Promise<readonly number[]> {
    const counts: number[] = [];
    for (let passed = 0; passed < seconds; passed += 5) {
      await this.world.clock.advance(5_000);
      const hosts = this.#services.flatMap((service) => this.world.avoided(service));
      counts.push(hosts.filter((host) => !this.#isZoneLost || !this.#isInZone({ host })).length);
    }
    return counts;
  }

  [Symbol.dispose](): void {
    this.world[Symbol.dispose]();
  }

  #isInZone({ host }: Pick<HostPort, "host">): boolean {
    const placement = this.#placements.get(host);
    return placement !== undefined && isZoneNode(placement.node);
  }

  async #secondsUntil(isDone: () => boolean): Promise<number> {
    let seconds = 0;
    for (; !isDone() && seconds < 300; seconds += 1) await this.world.clock.advance(1_000);
    return seconds;
  }
}

function isZoneNode(node: number): boolean {
  return node % 3 === 1;
}
