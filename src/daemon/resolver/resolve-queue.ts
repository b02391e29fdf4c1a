import type { ServiceName } from "../../model/names.ts";

interface Turn {
  readonly service: ServiceName;
  /** Whether the service sends traffic to a cluster that has failed. */
  readonly isFailingOver: boolean;
}

/**
 * The services that wait to be resolved. Services that send traffic to a failed cluster come first, and the others follow in the
 * order of their changes. A service that has the failed cluster only as a standby keeps its place, so that it delays no failover.
 */
export class ResolveQueue {
  readonly #services = new Set<ServiceName>();
  /** The queued services that a failed cluster exports, until {@link take} has checked where their traffic goes. */
  readonly #ofFailedClusters = new Set<ServiceName>();
  readonly #usesFailedCluster: (service: ServiceName) => boolean;

  constructor(usesFailedCluster: (service: ServiceName) => boolean) {
    this.#usesFailedCluster = usesFailedCluster;
  }

  get isEmpty(): boolean {
    return this.#services.size === 0;
  }

  add(services: readonly ServiceName[]): void {
    for (const service of services) this.#services.add(service);
  }

  /** Gives priority to those of these services that are queued, and send traffic to a failed cluster. */
  prioritize(servicesOfFailedClusters: readonly ServiceName[]): void {
    for (const service of servicesOfFailedClusters)
      if (this.#services.has(service)) this.#ofFailedClusters.add(service);
  }

  /**
   * Removes and yields services until `performance.now()` reaches `untilMs`. Checking where their traffic goes counts towards that
   * time, because a check of thousands of services at once would block the event loop.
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
