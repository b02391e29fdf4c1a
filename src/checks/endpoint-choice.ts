import { LRUCache } from "lru-cache";
import type { ClusterId } from "../model/names.ts";
import { formatHostPort } from "../model/network/host-port.ts";
import type { PeerServices, RealEndpoint } from "./peer-services.ts";
import { EndpointTarget, isResponding } from "./targets.ts";

export const ENDPOINTS_PER_PEER = 3;

/** Limits of the connections that one endpoint accepts from this process. MySQL blocks a host after 100 without a login. */
export const CONNECTION_LIMITS = {
  /** From here on, another endpoint is preferred. If there is none, this one is watched less often. */
  frequent: 50,
  /** From here on, the endpoint is not watched. The rest is left for confirming a broken path. */
  watched: 80,
  total: 90,
} as const;

/** Chooses the endpoints that the path check connects to, and counts the connections that they accept. */
export class EndpointChoice {
  readonly #services: PeerServices;
  readonly #counts = new LRUCache<string, number>({ maxSize: 10_000, sizeCalculation: () => 1 });

  constructor(services: PeerServices) {
    this.#services = services;
  }

  isBelow(limit: keyof typeof CONNECTION_LIMITS, endpoint: RealEndpoint): boolean {
    return (this.#counts.get(formatHostPort(endpoint)) ?? 0) < CONNECTION_LIMITS[limit];
  }

  addConnections(endpoint: RealEndpoint, count: number): void {
    const key = formatHostPort(endpoint);
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + count);
  }

  /** A text that changes whenever {@link choose} may return other endpoints. */
  inputsOf(cluster: ClusterId, current: readonly EndpointTarget[]): string {
    const wear = current.map((each) => (this.#isUsedUp(each) ? "used up" : this.#isReplaceable(each)));
    return `${this.#services.revisionOf(cluster)} ${wear.join()}`;
  }

  /** Replaces endpoints that are gone, or have accepted many connections. Prefers different nodes and services. */
  choose(cluster: ClusterId, current: readonly EndpointTarget[]): readonly EndpointTarget[] {
    const usable = current.filter((each) => !this.#isUsedUp(each) && this.#services.isReady(cluster, each));
    const chosen = usable.filter((each) => !this.#isReplaceable(each));
    if (chosen.length === ENDPOINTS_PER_PEER) return chosen;
    const others = this.#services.candidatesOf(cluster).filter((each) => this.isBelow("total", each));
    const costOf = (candidate: RealEndpoint) =>
      (this.isBelow("frequent", candidate) ? 0 : candidate instanceof EndpointTarget ? 4 : 8) +
      2 * Number(chosen.some(({ node }) => node === candidate.node)) +
      Number(chosen.some(({ service }) => service === candidate.service));
    while (chosen.length < ENDPOINTS_PER_PEER) {
      const [best] = [...usable, ...others]
        .filter(({ host }) => chosen.every((each) => each.host !== host))
        .sort((a, b) => costOf(a) - costOf(b));
      if (best === undefined) break;
      chosen.push(best instanceof EndpointTarget ? best : new EndpointTarget(best));
    }
    return chosen;
  }

  #isUsedUp(endpoint: EndpointTarget): boolean {
    return endpoint.isDue && !this.isBelow("total", endpoint);
  }

  /** An endpoint that has stopped responding stays: the failure of its replacement would be no evidence. */
  #isReplaceable(endpoint: EndpointTarget): boolean {
    return isResponding(endpoint) && !this.isBelow("frequent", endpoint);
  }
}
