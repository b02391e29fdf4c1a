import type { ClusterId } from "../names.ts";
import type { Endpoint, ServiceType } from "../record.ts";
import { type Address, addressLabel } from "./address.ts";
import {
  AddressRanges,
  asRange,
  familyOfRange,
  moveInto,
  overlaps,
  parseRange,
  type Range,
  rangeHas,
} from "./ranges.ts";

/** An entry of `spec.translatedRanges`: this cluster reaches the member's addresses in `from` at the same offset in `to`. */
export interface TranslatedRange {
  readonly from: string;
  readonly to: string;
}

/** Maximum number of entries of one member, as in the CRD. */
export const MAX_TRANSLATED_RANGES = 16;

/** Address ranges that no entry may use as `to`, such as those of this cluster's pods. */
export interface ReservedRanges {
  /** For messages: `this cluster's pods`. */
  readonly owner: string;
  /** Ranges, or single addresses. */
  readonly ranges: readonly string[];
}

interface Entry {
  readonly cluster: string;
  readonly text: TranslatedRange;
  readonly from: Range;
  readonly to: Range;
}

interface RefusedEntry {
  readonly from: AddressRanges;
  readonly message: string;
}

/**
 * The translated ranges of all members. A tunnel or a NAT gateway translates the packets; Causeway only uses the resulting
 * addresses. Accepted ranges never overlap, so each translated address belongs to one address of one member.
 */
export class Translations {
  static readonly none: Translations = new Translations(new Map(), []);
  readonly #accepted: ReadonlyMap<string, readonly Entry[]>;
  readonly #refused = new Map<string, RefusedEntry[]>();
  readonly #targets: AddressRanges;
  /** The valid entries, including those that an overlap has refused. */
  readonly #valid: readonly Entry[];

  /** @param members the entries of each other cluster, by its id */
  constructor(members: ReadonlyMap<string, readonly TranslatedRange[]>, reserved: readonly ReservedRanges[]) {
    const taken = reserved.flatMap(({ owner, ranges }) =>
      ranges.flatMap((text) => {
        const range = parseRange(asRange(text));
        return range ? { name: `${text} of ${owner}`, range } : [];
      }),
    );
    this.#valid = [...members].flatMap(([cluster, texts]) => this.#parse(cluster, texts));
    const candidates = this.#valid.filter((entry) =>
      this.#check(entry, taken.find(({ range }) => overlaps(range, entry.to))?.name),
    );
    // Only the routes show which of two members is behind a range, so both entries are refused.
    const accepted = candidates.filter((entry) => {
      const other = candidates.find((each) => each !== entry && overlaps(each.to, entry.to));
      return this.#check(entry, other && `${other.text.to}, to which ${other.cluster} is translated`);
    });
    this.#accepted = Map.groupBy(accepted, ({ cluster }) => cluster);
    this.#targets = new AddressRanges(accepted.map(({ text }) => text.to));
  }

  /** Whether the target of a translation overlaps these ranges. */
  dependsOn(texts: readonly string[]): boolean {
    const ranges = texts.flatMap((text) => parseRange(text) ?? []);
    return this.#valid.some(({ to }) => ranges.some((range) => overlaps(range, to)));
  }

  /** Whether the member has an accepted entry. */
  has(cluster: ClusterId): boolean {
    return this.#accepted.has(cluster);
  }

  /**
   * Whether the entries of a member cover the endpoints of an export, which is then reached at its pods in any network. For
   * dual-stack pods, entries for one IP family are enough.
   */
  covers(cluster: ClusterId, endpoints: readonly Address[]): boolean {
    const entries = this.#accepted.get(cluster);
    if (entries === undefined) return false;
    const families = entries.map(({ text }) => familyOfRange(text.from));
    const ofFamilies = endpoints.filter(({ family }) => families.includes(family));
    return (ofFamilies.length > 0 ? ofFamilies : endpoints).every(({ address }) =>
      entries.some(({ from }) => rangeHas(from, address)),
    );
  }

  /** Whether a member has entries, but none of them has produced an imported address. */
  isUntranslated(cluster: ClusterId, address: string): boolean {
    return this.has(cluster) && this.originalOf(cluster, address) === address;
  }

  /** Returns the address at which this cluster reaches an address of a member. Addresses outside all entries stay the same. */
  translate(cluster: ClusterId, address: string): string {
    const entry = this.#accepted.get(cluster)?.find(({ from }) => rangeHas(from, address));
    return entry ? moveInto(entry.to, address) : address;
  }

  /** The name of a pod without a hostname comes from its own address, so that the pod has the same name in every cluster. */
  translateEndpoint(cluster: ClusterId, endpoint: Endpoint, type: ServiceType): Endpoint {
    const address = this.translate(cluster, endpoint.address);
    if (address === endpoint.address) return endpoint;
    if (type !== "Headless") return { ...endpoint, address };
    return { ...endpoint, address, hostname: endpoint.hostname ?? addressLabel(endpoint.address) };
  }

  /** The reverse of {@link translate}. */
  originalOf(cluster: ClusterId, address: string): string {
    const entry = this.#accepted.get(cluster)?.find(({ to }) => rangeHas(to, address));
    return entry ? moveInto(entry.from, address) : address;
  }

  /** Whether an address that the former translations have produced becomes another one that can be reached. */
  replaces(former: Translations, cluster: ClusterId, address: string): boolean {
    const original = former.originalOf(cluster, address);
    return (
      this.translate(cluster, original) !== former.translate(cluster, original) &&
      this.whyUnreachable(cluster, { address: original }) === undefined
    );
  }

  /** Returns why a connection would not reach an address that a member has published; undefined if nothing prevents it. */
  whyUnreachable(cluster: ClusterId, original: Pick<Address, "address">): string | undefined {
    const refused = this.#refused.get(cluster)?.find(({ from }) => from.has(original));
    if (refused !== undefined)
      return `in spec.translatedRanges of ClusterSetMember ${cluster}, ${refused.message}`;
    if (!this.#targets.has(original) || this.translate(cluster, original.address) !== original.address)
      return undefined;
    const owner = [...this.#accepted.values()].flat().find(({ to }) => rangeHas(to, original.address))!;
    return `it is in ${owner.text.to}, which leads to ${owner.text.from} of ${owner.cluster} (spec.translatedRanges)`;
  }

  /** One message for each refused entry of a member. */
  problemsOf(cluster: string): readonly string[] {
    return this.#refused.get(cluster)?.map(({ message }) => message) ?? [];
  }

  /** Equal for translations that have the same effect. */
  get key(): string {
    const accepted = [...this.#accepted.values()].flat().map(({ cluster, text }) => [cluster, text]);
    return JSON.stringify([
      accepted,
      Array.from(this.#refused.keys(), (each) => [each, this.problemsOf(each)]),
    ]);
  }

  /** Returns the entries of one member that are valid without regard to other clusters. */
  #parse(cluster: string, texts: readonly TranslatedRange[]): readonly Entry[] {
    const entries = texts.flatMap((text) => {
      const [from, to] = [parseRange(text.from), parseRange(text.to)];
      if (from && to) return { cluster, text, from, to };
      this.#refuse(cluster, text, "both must be address ranges, such as 10.42.0.0/16");
      return [];
    });
    return entries.filter((entry) => {
      const problem = findProblem(entry, entries);
      if (problem !== undefined) this.#refuse(cluster, entry.text, problem);
      return problem === undefined;
    });
  }

  /** Refuses the entry if its `to` overlaps something. @returns whether the entry stays */
  #check({ cluster, text }: Entry, overlapped: string | undefined): boolean {
    if (overlapped !== undefined) this.#refuse(cluster, text, `${text.to} overlaps ${overlapped}`);
    return overlapped === undefined;
  }

  #refuse(cluster: string, { from, to }: TranslatedRange, cause: string): void {
    const message = `the translation of ${from} to ${to} is refused: ${cause}`;
    this.#refused.getOrInsert(cluster, []).push({ from: new AddressRanges([from]), message });
  }
}

/** @param all the entries of the same member */
function findProblem(entry: Entry, all: readonly Entry[]): string | undefined {
  const { from, to, text } = entry;
  if (from.groups.length !== to.groups.length) return "the ranges must have the same IP family";
  if (from.bits !== to.bits) return "the ranges must have the same size";
  const twice = all.find((each) => each !== entry && overlaps(each.from, from));
  if (twice !== undefined) return `${text.from} overlaps ${twice.text.from} of another entry`;
  const source = all.find((each) => overlaps(each.from, to));
  return source && `${text.to} overlaps ${source.text.from}, which is translated itself`;
}
