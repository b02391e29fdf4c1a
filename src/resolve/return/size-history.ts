import { isDeepStrictEqual } from "node:util";
import type { ImportedCluster, ImportedService, SizeInput } from "../../model/imported-service.ts";
import { byText, type ClusterId, type ServiceName } from "../../model/names.ts";
import type { SizeView, StoredSize } from "../../model/recovery.ts";
import type { SteadyTime } from "../../runtime/steady-clock.ts";
import type { Table } from "../table/table.ts";
import { isStillTrue, isWorthStoring, toStored } from "./stored-sizes.ts";

/** A stored size stays for this time after it was last needed, so that the pauses of a rollout cause no writes. */
const LINGER_MS = 60_000;
const NONE: readonly ImportedCluster[] = [];

/** Holds the sizes that the table of imports lacks: those of attached Services, and those that another process has stored. */
export class SizeHistory {
  /** The own pods of each attached Service in its last result. */
  readonly #attached = new Map<ServiceName, readonly ImportedCluster[]>();
  /** Stored sizes, until a result has used them. */
  readonly #adopted: Readonly<Record<SizeView, Map<ServiceName, Map<ClusterId, StoredSize>>>> = {
    import: new Map(),
    outside: new Map(),
    attached: new Map(),
  };
  #listed = new Map<string, { readonly size: StoredSize; readonly neededAtMs: number }>();

  /** @param last the last result of the import; not needed for an attached Service */
  inputOf(
    service: ServiceName,
    view: SizeView,
    last: ImportedService | undefined,
    time: SteadyTime,
  ): SizeInput {
    return { last: this.#clustersOf(service, view, last), stored: this.#adopted[view].get(service), ...time };
  }

  /** A cluster that the result lacks keeps its stored size, because its export may not have been received yet. */
  recordImport(service: ServiceName, resolved: ImportedService | undefined): void {
    for (const adopted of [this.#adopted.import, this.#adopted.outside]) {
      const sizes = adopted.get(service);
      if (sizes === undefined) continue;
      for (const { cluster } of resolved?.clusters ?? []) sizes.delete(cluster);
      if (resolved === undefined || sizes.size === 0) adopted.delete(service);
    }
  }

  /** @param own undefined if the Service's own pods have no size of their own */
  recordAttached(service: ServiceName, own: ImportedCluster | undefined): void {
    this.#adopted.attached.delete(service);
    if (own === undefined) this.#attached.delete(service);
    else this.#attached.set(service, [own]);
  }

  /** Replaces the stored sizes of a cluster. */
  adopt(cluster: ClusterId, sizes: readonly StoredSize[]): void {
    for (const adopted of Object.values(this.#adopted))
      for (const [service, known] of adopted)
        if (known.delete(cluster) && known.size === 0) adopted.delete(service);
    for (const size of sizes)
      this.#adopted[size.view].getOrInsert(size.service, new Map()).set(cluster, size);
  }

  /** Lists the sizes to store. Returns come first, because only some sizes fit. */
  list(table: Table, { nowMs, wallOffsetMs }: SteadyTime): readonly StoredSize[] {
    const before = this.#listed;
    this.#listed = new Map();
    for (const [key, { size, neededAtMs }] of before) {
      const { service, view } = size;
      const now = this.#clustersOf(service, view, table.get(service)).find(
        ({ cluster }) => cluster === size.cluster,
      );
      if (now === undefined) continue;
      const isSame =
        now.size !== undefined && isDeepStrictEqual(toStored(service, view, now, wallOffsetMs), size);
      if (!isSame && !isStillTrue(size, now)) continue;
      if (isWorthStoring(now)) this.#listed.set(key, { size, neededAtMs: nowMs });
      else if (nowMs - neededAtMs < LINGER_MS) this.#listed.set(key, { size, neededAtMs });
    }
    const add = (service: ServiceName, view: SizeView, clusters: readonly ImportedCluster[] = NONE) => {
      for (const each of clusters)
        if (isWorthStoring(each))
          this.#listed.getOrInsertComputed(`${service} ${view} ${each.cluster}`, () => ({
            size: toStored(service, view, each, wallOffsetMs),
            neededAtMs: nowMs,
          }));
    };
    for (const { service, clusters, outsideClusters } of table.values()) {
      add(service, "import", clusters);
      add(service, "outside", outsideClusters);
    }
    for (const [service, clusters] of this.#attached) add(service, "attached", clusters);
    // The order must not depend on the history, because another order would be written again.
    const sizes = [...this.#listed].sort(([a], [b]) => byText(a, b)).map(([, { size }]) => size);
    return sizes.sort((a, b) => Number(a.counted === undefined) - Number(b.counted === undefined));
  }

  #clustersOf(
    service: ServiceName,
    view: SizeView,
    last: ImportedService | undefined,
  ): readonly ImportedCluster[] {
    if (view === "attached") return this.#attached.get(service) ?? NONE;
    return (view === "import" ? last?.clusters : last?.outsideClusters) ?? NONE;
  }
}
