import type { Nearness } from "../../model/imported-service.ts";
import { compareRegions, type Location } from "../../model/location.ts";
import type { ClusterId } from "../../model/names.ts";

export interface Locality extends Location {
  readonly cluster: ClusterId;
}

/** Calculates the distance of another cluster. Zones with the same name in different regions are different zones. */
export function nearnessOf(self: Locality, other: Locality): Nearness {
  if (self.cluster === other.cluster) return 0;
  const match = compareRegions(self, other);
  if (match === "other") return 3;
  if (self.zone !== "" && self.zone === other.zone) return 1;
  return match === undefined ? 3 : 2;
}
