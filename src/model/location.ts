/** Where a cluster is. An empty text means that it is unknown. */
export interface Location {
  /** The setting `region`. */
  readonly region: string;
  /** The region in the labels of its nodes. */
  readonly nodeRegion?: string;
  /**
   * The regions of its nodes, if they are in several and the setting is empty. `nodeRegion` is then the last one on which they
   * agreed. Only warnings use this.
   */
  readonly mixedRegions?: readonly string[];
  /** The setting `zone`, or the zone of its nodes if they have had only one during the last day. */
  readonly zone: string;
}

/** `sameByDefault` counts as the same region, but rests on a name that unrelated sites have too. */
export type RegionMatch = "same" | "sameByDefault" | "other";

/** Maximum length of {@link Location.mixedRegions}. It is also in the protocol, and in the CRD of ClusterSetMember. */
export const MAX_MIXED_REGIONS = 8;

export const NO_LOCATION: Location = { region: "", zone: "" };

/** Copies the location out of a larger object. */
export function locationOf({ region, nodeRegion, mixedRegions, zone }: Location = NO_LOCATION): Location {
  return {
    region,
    ...(nodeRegion ? { nodeRegion } : {}),
    ...(mixedRegions?.length ? { mixedRegions } : {}),
    zone,
  };
}

/** The name of a cluster's region, as reports show it and policies name it. */
export function regionOf({ region, nodeRegion = "" }: Location = NO_LOCATION): string {
  return region || nodeRegion;
}

/**
 * Compares settings with settings, or else labels with labels. A setting that differs from a label proves nothing: `eu` and
 * `eu-west-1` can be the same region.
 * @returns undefined if the answer is unknown
 */
export function compareRegions(a: Location, b: Location): RegionMatch | undefined {
  if (a.region && b.region) return a.region === b.region ? "same" : "other";
  if (regionOf(a) !== "" && regionOf(a) === regionOf(b)) return matchOf(regionOf(a));
  if (a.nodeRegion && b.nodeRegion) return a.nodeRegion === b.nodeRegion ? matchOf(a.nodeRegion) : "other";
  return undefined;
}

/** OpenStack calls its region `RegionOne` by default, and some of its installers `regionOne`. */
function matchOf(sharedRegion: string): RegionMatch {
  return sharedRegion.toLowerCase() === "regionone" ? "sameByDefault" : "same";
}

/** Such names repeat in every region. AKS calls the zone `0` if a node has none, and OpenStack's default zone is `nova`. */
export function isGenericZone(zone: string): boolean {
  return /^(\d+|nova)$/.test(zone);
}
