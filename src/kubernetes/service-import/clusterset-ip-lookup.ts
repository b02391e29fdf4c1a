import { isServiceName, type ServiceName } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { Informers } from "../informer/informers.ts";
import type { ServiceImportObject, ServiceObject } from "../objects/types.ts";
import { addressesOfAllFamilies, isOurs } from "./derived-object.ts";
import { derivedKey, importOf } from "./derived-service.ts";
import { ipsOfImport } from "./import-object.ts";
import { ServiceRecords } from "./service-records.ts";

/** Looks up ClusterSet IPs. They are the ClusterIPs of the derived Service, which the daemon creates for each ServiceImport. */
export class ClusterSetIps {
  readonly records: ServiceRecords;
  readonly #informers: Informers;
  /** Called when the ClusterSet IPs of a service may have changed. */
  onChange: (service: ServiceName) => void = () => {};
  /**
   * The addresses of derived Services that were deleted or changed to an ExternalName. A tool that prunes deletes the ServiceImport
   * too, which has the only other record.
   */
  readonly #released = new Map<ServiceName, readonly string[]>();
  readonly #releasedBy = new Map<string, ServiceName>();

  constructor(informers: Informers, clock: Clock) {
    this.#informers = informers;
    this.records = new ServiceRecords(informers.services, clock);
    informers.services.onChange((_key, next, previous) => {
      this.#trackReleased(next, previous);
      const isSame = next?.clusterIps.join() === previous?.clusterIps.join();
      for (const service of new Set([importOf(next), importOf(previous)]))
        if (service !== undefined && !isSame) this.onChange(service);
    });
    informers.imports.onChange((key, next, previous) => {
      const isSame = shownIps(next).join() === shownIps(previous).join();
      if (!isSame && isServiceName(key)) this.onChange(key);
    });
  }

  /**
   * Returns the ClusterSet IPs of a service, in the order of its derived Service. If the derived Service does not exist or is an
   * ExternalName, returns the {@link former} IPs, which its next write requests.
   */
  of(service: ServiceName): readonly string[] {
    const derived = this.records.viewOf(derivedKey(service)).confirmed;
    const former = this.former(service);
    if (derived === undefined) return former;
    if (!isOurs(derived, former)) return [];
    return derived.type === "ExternalName" ? former : addressesOfAllFamilies(derived, former);
  }

  /** Returns the IPs that clients know: those that the derived Service has released, or else those in the ServiceImport. */
  former(service: ServiceName): readonly string[] {
    return this.#released.get(service) ?? shownIps(this.#informers.imports.get(service));
  }

  /** Must be called when a service no longer needs the IPs that its derived Service has released. */
  forget(service: ServiceName): void {
    for (const ip of this.#released.get(service) ?? []) this.#releasedBy.delete(ip);
    this.#released.delete(service);
  }

  #trackReleased(next: ServiceObject | undefined, previous: ServiceObject | undefined): void {
    const service = importOf(next ?? previous);
    if (service !== undefined && hasAddress(next)) this.forget(service);
    else if (service !== undefined && previous !== undefined && hasAddress(previous)) {
      const ips = addressesOfAllFamilies(previous, this.former(service));
      this.#released.set(service, ips);
      for (const ip of ips) this.#releasedBy.set(ip, service);
    }
    for (const ip of next?.clusterIps ?? []) {
      // Another Service has received the address, so DNS must no longer return it.
      const formerHolder = this.#releasedBy.get(ip);
      if (formerHolder === undefined) continue;
      this.forget(formerHolder);
      this.#released.set(formerHolder, []);
      this.onChange(formerHolder);
    }
  }
}

function hasAddress(service: ServiceObject | undefined): boolean {
  return service !== undefined && service.clusterIps.length > 0;
}

function shownIps(imported: ServiceImportObject | undefined): readonly string[] {
  return imported?.isManaged ? ipsOfImport(imported) : [];
}
