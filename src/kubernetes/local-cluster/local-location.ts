import { isDeepStrictEqual } from "node:util";
import { Counts } from "../../model/counts.ts";
import { type Location, locationOf, MAX_MIXED_REGIONS } from "../../model/location.ts";
import { byText, type ClusterId } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import { timeText } from "../../runtime/format-time.ts";
import { isSameJson, type JsonObject, omit, text } from "../../text/json.ts";
import { isLabelValue } from "../../text/label-syntax.ts";
import { listText } from "../../text/printable.ts";
import type { Informers } from "../informer/informers.ts";
import { NodeZones } from "./node-zones.ts";

export interface LocationOptions {
  readonly cluster: ClusterId;
  readonly clock: Clock;
  /** The settings `region` and `zone`, which override the labels of the nodes. */
  readonly region?: string;
  readonly zone?: string;
}

/** The region and zones of this cluster. They follow the labels of the nodes, and nodes without the labels are ignored. */
export class LocalLocation implements Disposable {
  onChange: () => void = () => {};
  readonly #informers: Informers;
  readonly #options: LocationOptions;
  readonly #zones: NodeZones;
  readonly #labels = { region: new Counts<string>(), zone: new Counts<string>() };
  #regions: readonly string[] = [];
  /** The last region on which the nodes agreed. Undefined if they have not agreed since the daemon started. */
  #agreedRegion: string | undefined;
  /** The value of `status.nodeZones` that was adopted last. */
  #adoptedZones: unknown;

  constructor(informers: Informers, options: LocationOptions) {
    this.#informers = informers;
    this.#options = options;
    this.#zones = new NodeZones(options.clock, () => this.onChange());
    informers.nodes.onChange((_name, next, previous) => {
      const changed = (["region", "zone"] as const).flatMap((label) =>
        this.#labels[label].replace(previous && [previous[label]], next && [next[label]]),
      );
      if (changed.length > 0) this.#update();
    });
    informers.nodes.onState(() => this.#update());
    informers.members.onChange((cluster) => {
      if (cluster === options.cluster && this.#hasNewStoredZones) this.#update();
    });
  }

  /** The zones that have nodes now, and so can have clients. Sorted and without duplicates. */
  get nodeZones(): readonly string[] {
    return this.#zones.withNodes;
  }

  get current(): Location {
    const { region = "", zone } = this.#options;
    const zones = [...this.#zones.withNodes, ...this.#zones.empty];
    return locationOf({
      region,
      nodeRegion: this.#agreedRegion ?? this.#storedRegion,
      mixedRegions:
        region === "" && this.#regions.length > 1 ? this.#regions.slice(0, MAX_MIXED_REGIONS) : [],
      zone: zone || (zones.length === 1 ? zones[0]! : ""),
    });
  }

  /** For example `region eu (setting), zones eu-a, eu-b (node labels)`. */
  get description(): string {
    return `${this.#regionText}, ${this.#zoneText}`;
  }

  /** Adds the zones to the status of this cluster's ClusterSetMember. */
  addTo(status: JsonObject): JsonObject {
    if (this.#informers.nodes.state !== "synced") return status;
    const nodeZones = this.#zones.toStore();
    return nodeZones.length > 0 ? { ...status, nodeZones } : omit(status, ["nodeZones"]);
  }

  [Symbol.dispose](): void {
    this.#zones[Symbol.dispose]();
  }

  get #regionText(): string {
    const { region, nodeRegion } = this.current;
    if (region !== "") return `region ${region} (setting)`;
    if (this.#regions.length === 1) return `region ${nodeRegion} (node labels)`;
    const cause =
      this.#regions.length === 0
        ? "no node has the label topology.kubernetes.io/region"
        : `the nodes disagree: ${listText(this.#regions)}`;
    return nodeRegion ? `region ${nodeRegion} (last known; ${cause})` : `no region (${cause})`;
  }

  get #zoneText(): string {
    if (this.#options.zone) return `zone ${this.#options.zone} (setting)`;
    const { withNodes, empty, emptyUntilMs } = this.#zones;
    const parts = [
      ...(withNodes.length > 0 ? [`${zonesText(withNodes)} (node labels)`] : []),
      ...(empty.length > 0
        ? [`${zonesText(empty)} (no nodes; counted until ${timeText(emptyUntilMs)})`]
        : []),
    ];
    return parts.join(", ") || "no zone";
  }

  get #stored(): JsonObject {
    return this.#informers.members.get(this.#options.cluster)?.status ?? {};
  }

  /** The region of the nodes before the daemon started. */
  get #storedRegion(): string {
    const stored = text(this.#stored.nodeRegion);
    return isLabelValue(stored) ? stored : "";
  }

  get #hasNewStoredZones(): boolean {
    return !isSameJson(this.#stored.nodeZones, this.#adoptedZones);
  }

  #update(): void {
    // The first nodes of an incomplete list would agree with each other.
    if (this.#informers.nodes.state !== "synced") return;
    const snapshot = () => [this.#regions, this.#agreedRegion, this.#zones.withNodes, this.#zones.empty];
    const before = snapshot();
    const valuesOf = (label: "region" | "zone"): readonly string[] =>
      [...this.#labels[label].values()].filter((value) => value !== "" && isLabelValue(value)).sort(byText);
    this.#regions = valuesOf("region");
    if (this.#labels.region.size > 0 && this.#regions.length <= 1)
      this.#agreedRegion = this.#regions[0] ?? "";
    this.#zones.observe(valuesOf("zone"));
    // A list that cannot be written must not be adopted twice: it would bring back the zones that have expired.
    if (this.#hasNewStoredZones) this.#zones.adopt(this.#stored);
    this.#adoptedZones = this.#stored.nodeZones;
    if (!isDeepStrictEqual(snapshot(), before)) this.onChange();
  }
}

function zonesText(zones: readonly string[]): string {
  return `${zones.length === 1 ? "zone" : "zones"} ${listText(zones)}`;
}
