import { isDeepStrictEqual } from "node:util";
import type { PassedOver } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { namespaceOf, type ServiceName } from "../../model/names.ts";
import { KeyIndex } from "../../runtime/key-index.ts";
import { objectKey } from "../objects/resources.ts";

/** The names of the policies that match a service. */
interface Match {
  readonly applied: string;
  readonly passedOver: readonly PassedOver[];
}

/** Knows which imported services each FailoverPolicy matches, so that a changed service concerns only its own policies. */
export class MatchedServices {
  readonly #matches = new Map<ServiceName, Match>();
  readonly #byPolicy = new KeyIndex<string, ServiceName>();

  /** The services to which a policy applies, and those for which it is passed over. */
  of(policyKey: string): ReadonlySet<ServiceName> {
    return this.#byPolicy.keysOf(policyKey);
  }

  /**
   * @param imported undefined if the service is no longer imported
   * @returns the keys of the policies whose status may have changed
   */
  update(service: ServiceName, imported: ImportedService | undefined): readonly string[] {
    const [before, after] = [this.#matches.get(service), matchOf(imported)];
    if (after === undefined) this.#matches.delete(service);
    else this.#matches.set(service, after);
    // The status of a policy that is passed over does not depend on the pods. The resolver reuses `passedOver`, so this is quick.
    if (after !== undefined && isDeepStrictEqual(before, after))
      return [objectKey(namespaceOf(service), after.applied)];
    const [oldKeys, newKeys] = [keysOf(service, before), keysOf(service, after)];
    for (const key of oldKeys) this.#byPolicy.delete(key, service);
    for (const key of newKeys) this.#byPolicy.add(key, service);
    return [...oldKeys, ...newKeys];
  }
}

function matchOf(imported: ImportedService | undefined): Match | undefined {
  const { source, passedOver = [] } = imported?.failover ?? {};
  return source?.kind === "policy" ? { applied: source.name, passedOver } : undefined;
}

function keysOf(service: ServiceName, match: Match | undefined): readonly string[] {
  const names = match === undefined ? [] : [match.applied, ...match.passedOver.map(({ name }) => name)];
  return names.map((name) => objectKey(namespaceOf(service), name));
}
