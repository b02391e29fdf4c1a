/** Finds the ports that a change leaves without a usable endpoint, while the service as a whole keeps one. */
import { hasFailedEndpoints, isDemoted } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { byText, type ClusterId } from "../../model/names.ts";
import { listPortUses, type PortUse, portNames } from "../report/port-availability.ts";

/** Names of fields are a public interface. */
export interface PortChange {
  /** `nothing`: the ports lose their last endpoint. `stays`: they stay in drained clusters, because no other one can take over. */
  readonly kind: "nothing" | "stays";
  /** For example `back`, or `back over IPv6` if the other IP family is not affected. */
  readonly ports: readonly string[];
  /** The clusters that serve these ports now. For `stays`, those that serve them afterwards. */
  readonly clusters: readonly ClusterId[];
}

/**
 * @param dead traffic that stays in these clusters is lost
 * @param listedDead dead clusters whose pods stay listed, so that clients can still choose the others
 */
export function findPortChanges(
  before: ImportedService,
  after: ImportedService,
  dead: ReadonlySet<ClusterId> | undefined,
  listedDead: ReadonlySet<ClusterId> | undefined,
): readonly PortChange[] {
  const keyOf = ({ port, family }: PortUse) => `${port.name} ${family}`;
  const uses = listPortUses(after);
  const usesBefore = new Map(listPortUses(before).map((use) => [keyOf(use), use]));
  const changes = uses.flatMap((is) => {
    const was = usesBefore.get(keyOf(is));
    if (was === undefined || !works(was)) return [];
    const isDead =
      is.parts.some(({ cluster }) => dead?.has(cluster)) ||
      is.parts.every(({ cluster }) => listedDead?.has(cluster));
    if (isDead || !works(is)) return { kind: "nothing" as const, use: is, clusters: clustersOf(was) };
    const stays = is.parts.every(isDemoted) && !was.parts.every(isDemoted);
    return stays ? { kind: "stays" as const, use: is, clusters: clustersOf(is) } : [];
  });
  const groups = Map.groupBy(changes, ({ kind, clusters }) => `${kind} ${clusters.join()}`);
  return Array.from(groups.values(), (same) => {
    const { kind, clusters } = same[0]!;
    const changed = same.map(({ use }) => use);
    return { kind, ports: portNames(after, changed), clusters };
  });
}

/** Failed endpoints count as none. */
function works({ parts }: PortUse): boolean {
  return !parts.every(hasFailedEndpoints);
}

function clustersOf({ parts }: PortUse): readonly ClusterId[] {
  return [...new Set(parts.map(({ cluster }) => cluster))].sort(byText);
}
