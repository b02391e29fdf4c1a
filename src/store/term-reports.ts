import { DaemonError } from "../model/errors.ts";
import type { ClusterId, ServiceName } from "../model/names.ts";
import { MAX_STORED_TERMS, type TermReport } from "../model/term.ts";
import { InternTable } from "../runtime/intern-table.ts";
import { isSameJson } from "../text/json.ts";
import { type BinaryText, toBytes } from "../wire/binary.ts";
import { hashKey, TERMS_KEYS } from "../wire/keys.ts";
import { decodeTerms } from "../wire/services/terms-record.ts";
import type { HashTree } from "./hash-tree.ts";

const KEY_HASHES = TERMS_KEYS.map((key) => hashKey(key));
const NONE: ReadonlyMap<ClusterId, TermReport> = new Map();

type Page = ReturnType<typeof decodeTerms>;

/** The promotions that the other clusters report in their logs, by service. */
export class TermReports {
  readonly #byService = new Map<ServiceName, Map<ClusterId, TermReport>>();
  readonly #byOrigin = new Map<ClusterId, readonly Page[]>();
  /** By payload. Clusters that agree send the same bytes, and share the decoded objects. */
  readonly #pages = new InternTable<Page>(4 * TERMS_KEYS.length);

  of(service: ServiceName): ReadonlyMap<ClusterId, TermReport> {
    return this.#byService.get(service) ?? NONE;
  }

  services(): Iterable<ServiceName> {
    return this.#byService.keys();
  }

  /**
   * @param tree the records of the origin; undefined removes its report
   * @returns the services whose reports have changed
   */
  update(origin: ClusterId, tree: HashTree | undefined): readonly ServiceName[] {
    const pages = listPayloads(tree).map((payload) => this.#decode(payload));
    const [before, after] = [this.#byOrigin.get(origin) ?? [], pages].map(
      (each) => new Map(each.flat().slice(0, MAX_STORED_TERMS)),
    );
    if (pages.length > 0) this.#byOrigin.set(origin, pages);
    else this.#byOrigin.delete(origin);
    const services = [...new Set([...before!.keys(), ...after!.keys()])];
    const changed = services.filter((service) => !isSameJson(before!.get(service), after!.get(service)));
    for (const service of changed) this.#set(service, origin, after!.get(service));
    return changed;
  }

  #set(service: ServiceName, origin: ClusterId, report: TermReport | undefined): void {
    const reports = this.#byService.getOrInsert(service, new Map());
    if (report === undefined) reports.delete(origin);
    else reports.set(origin, report);
    if (reports.size === 0) this.#byService.delete(service);
  }

  #decode(payload: BinaryText): Page {
    try {
      return this.#pages.get(payload) ?? this.#pages.intern(payload, decodeTerms(toBytes(payload)));
    } catch (cause) {
      if (cause instanceof DaemonError) return [];
      throw cause;
    }
  }
}

export function hasSameTerms(a: HashTree, b: HashTree): boolean {
  return KEY_HASHES.every((hash) => a.get(hash)?.payload === b.get(hash)?.payload);
}

function listPayloads(tree: HashTree | undefined): readonly BinaryText[] {
  return KEY_HASHES.flatMap((hash) => tree?.get(hash)?.payload ?? []);
}
