import { isServiceName, type ServiceName } from "../../model/names.ts";
import type { Informers } from "../informer/informers.ts";
import { SERVICES } from "../objects/resources.ts";
import type { ServiceImportObject, ServiceObject } from "../objects/types.ts";
import type { ObjectWriter } from "../reconcile/object-writer.ts";
import { addressesOfAllFamilies } from "./derived-object.ts";
import { derivedKey, importOf, isOurs } from "./derived-service.ts";
import { ipsOfImport } from "./import-object.ts";

/** Looks up ClusterSet IPs. They are the ClusterIPs of the derived Service, which the daemon creates for each ServiceImport. */
export class ClusterSetIps {
  readonly #informers: Informers;
  readonly #writer: ObjectWriter;
  /** Called when the ClusterSet IPs of a service may have changed. */
  onChange: (service: ServiceName) => void = () => {};
  /** Derived Services that were just written, and are not in the informer's cache yet. */
  readonly #written = new Map<ServiceName, ServiceObject>();

  constructor(informers: Informers, writer: ObjectWriter) {
    this.#informers = informers;
    this.#writer = writer;
    informers.services.onChange((_key, next, previous) => {
      const isSame = next?.clusterIps.join() === previous?.clusterIps.join();
      for (const service of new Set([importOf(next), importOf(previous)])) {
        if (service === undefined) continue;
        this.#written.delete(service);
        if (!isSame) this.onChange(service);
      }
    });
    informers.imports.onChange((key, next, previous) => {
      const isSame = shownIps(next).join() === shownIps(previous).join();
      if (!isSame && isServiceName(key)) this.onChange(key);
    });
  }

  /**
   * Returns the ClusterSet IPs of a service, in the order of its derived Service. If the derived Service does not exist, returns
   * the IPs in the ServiceImport: the derived Service will be created again with these IPs.
   */
  of(service: ServiceName): readonly string[] {
    const written = this.#written.get(service);
    if (written !== undefined) return written.clusterIps;
    const { services, imports } = this.#informers;
    const derived = services.get(derivedKey(service));
    const shown = shownIps(imports.get(service));
    if (derived === undefined) return shown;
    return isOurs(derived, shown) ? addressesOfAllFamilies(derived, shown) : [];
  }

  /** Records the addresses from the API server's response to a write, because the informer reports them only later. */
  wrote(service: ServiceName, derived: ServiceObject): void {
    const key = derivedKey(service);
    const isCached = this.#writer.cacheHasOwnWrites(SERVICES, key, this.#informers.services.get(key)?.meta);
    if (!isCached) this.#written.set(service, derived);
    this.onChange(service);
  }
}

function shownIps(imported: ServiceImportObject | undefined): readonly string[] {
  return imported?.isManaged ? ipsOfImport(imported) : [];
}
