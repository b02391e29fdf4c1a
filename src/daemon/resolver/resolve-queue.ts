import type { ServiceName } from "../../model/names.ts";

interface Turn {
  readonly service: ServiceName;
  /** Whether the service sends traffic to a cluster that has failed. */
  readonly isFailingOver: boolean;
}

/**
 * The queue of services to resolve. Services that send traffic to a failed cluster come first, and the others follow in the order in
 * which they were added. A service that uses the failed cluster only as a standby gets no priority, so that it does not delay the
 * failover of other services.
 */
export class ResolveQueue {
  readonly #services = new Set<ServiceName>();
  /** The queued services that a failed cluster exports. {@link take} checks whether each of them really sends traffic to that cluster. */
  readonly #ofFailedClusters = new Set<ServiceName>();
  readonly #usesFailedCluster: (service: ServiceName) => boolean;

  constructor(usesFailedCluster: (service: ServiceName) => boolean) {
    this.#usesFailedCluster = usesFailedCluster;
  }

  get isEmpty(): boolean {
    return this.#services.size === 0;
  }

  has(service: ServiceName): boolean {
    return this.#services.has(service);
  }

  add(services: readonly ServiceName[]): void {
    for (const service of services) this.#services.add(service);
  }

  /** Gives priority to each given service that is already queued, provided that it sends traffic to a failed cluster. */
  prioritize(servicesOfFailedClusters: readonly ServiceName[]): void {
    for (const service of servicesOfFailedClusters)
      if (this.#services.has(service)) this.#ofFailedClusters.add(service);
  }

  /**
   * Removes and yields services until `performance.now()` reaches `untilMs`. The calls of `usesFailedCluster` are made here, within that
   * time limit, because checking thousands of services at once would block the event loop.
   */
  *take(untilMs: number): Generator<Turn> {
    for (const service of this.#ofFailedClusters) {
      this.#ofFailedClusters.delete(service);
      if (this.#usesFailedCluster(service)) {
        this.#services.delete(service);
        yield { service, isFailingOver: true };
      }
      if (performance.now() >= untilMs) return;
    }
    for (const service of this.#services) {
      this.#services.delete(service);
      yield { service, isFailingOver: false };
      if (performance.now() >= untilMs) return;
    }
  }

  clear(): void {
    this.#services.clear();
    this.#ofFailedClusters.clear();
  }
}
