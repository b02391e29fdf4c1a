import type { ClusterId, ServiceName } from "../../model/names.ts";
import {
  comparePromotions,
  highestTermAt,
  isSameClaim,
  type KnownTerms,
  type Promotion,
  type TermReport,
} from "../../model/term.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import type { Clock } from "../../runtime/clock.ts";
import { isSameJson, type JsonObject, pick } from "../../text/json.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";
import { readStoredTerms, storedTermsJson, type TermEntries, type TermEntry } from "./stored-terms.ts";
import { MAX_TERMS_PER_NAMESPACE, TermRoom } from "./term-room.ts";

/** A term that is not stored after this time is reported. */
const STORE_TIMEOUT_MS = 10_000;
const DAY_MS = 86_400_000;
/** A term expires when its service has had no export for this time. */
const EXPIRY_MS = 30 * DAY_MS;

/**
 * What this cluster remembers about the terms of each service. Every replica keeps it in memory. The leader stores it in the status
 * of this cluster's ClusterSetMember, which tenants cannot write, and every replica reads it from there.
 */
export class FollowedTerms {
  readonly #self: ClusterId;
  readonly #clock: Clock;
  readonly #entries = new Map<ServiceName, TermEntry>();
  readonly #room = new TermRoom();
  /** The services of {@link #entries} that have an export. */
  readonly #exported = new Set<ServiceName>();
  /** Since when the followed term of a service differs from the stored one (monotonic). */
  readonly #unstoredSinceMs = new Map<ServiceName, number>();
  readonly #handlers: ((service: ServiceName) => void)[] = [];
  #stored: TermEntries = new Map();

  constructor(self: ClusterId, members: RetainedObjects<ClusterSetMemberObject>, clock: Clock) {
    this.#self = self;
    this.#clock = clock;
    members.onChange((cluster, next, previous) => {
      const [after, before] = [next, previous].map((each) =>
        pick(each?.status ?? {}, ["terms", "ignoredTerms"]),
      );
      if (cluster === self && !isSameJson(after, before)) this.#load(readStoredTerms(after!));
    });
  }

  /** Adds a handler that is called when a service must be resolved, published and stored again. */
  onChange(handler: (service: ServiceName) => void): void {
    this.#handlers.push(handler);
  }

  get(service: ServiceName): KnownTerms | undefined {
    return this.#entries.get(service)?.known;
  }

  /** Whether the API server has the promotion, so that it survives a restart. */
  isStored(service: ServiceName, promotion: Promotion): boolean {
    const stored = this.#stored.get(service)?.known.followed;
    return (
      isSameClaim(stored, promotion) &&
      stored?.cluster === promotion.cluster &&
      stored.instanceUid === promotion.instanceUid
    );
  }

  /** Records the result of `decideTerms`. A term without a place is kept only while it has an export, so that memory is limited. */
  set(service: ServiceName, { followed, consent, ignored }: KnownTerms, isExported: boolean): void {
    if ((followed ?? ignored) === undefined || !(isExported || this.#room.has(service))) {
      this.#delete(service);
      return;
    }
    if (isExported) this.#exported.add(service);
    else this.#exported.delete(service);
    const known = { ...(followed && { followed }), ...(consent && { consent }), ...(ignored && { ignored }) };
    this.#put(service, { known, unusedMs: isExported ? 0 : (this.#entries.get(service)?.unusedMs ?? 0) });
  }

  /** Counts time towards the expiry of the terms without an export, and gives free places to those that have none. */
  age(connectedMs: number): void {
    for (const [service, { known, unusedMs }] of this.#entries) {
      if (!this.#exported.has(service)) {
        if (unusedMs + connectedMs >= EXPIRY_MS) this.#delete(service);
        else this.#entries.set(service, { known, unusedMs: unusedMs + connectedMs });
      } else if (!this.#room.has(service)) {
        this.#room.request(service, this.#ownerOf(known));
        if (this.#room.has(service)) this.#notify(service);
      }
    }
  }

  /** The promotions that have a place, for the other members. */
  reports(): ReadonlyMap<ServiceName, TermReport> {
    const reports = new Map<ServiceName, TermReport>();
    for (const [service, { known }] of this.#placed()) {
      const { followed, consent } = known;
      if (followed) reports.set(service, { followed, ...(consent && { consent }) });
    }
    return reports;
  }

  /** Adds the terms to the status of this cluster's ClusterSetMember. */
  addTo(status: JsonObject): JsonObject {
    const lists = Object.entries(storedTermsJson(this.#placed()));
    return {
      ...status,
      ...Object.fromEntries(lists.filter(([field, list]) => list.length > 0 || field in status)),
    };
  }

  warnings(): readonly ClusterWarning[] {
    const late = [...this.#unstoredSinceMs].filter(([, atMs]) => this.#clock.now() - atMs > STORE_TIMEOUT_MS);
    return late.map(([service]) => {
      const known = this.get(service)!;
      const remedy = this.#room.has(service)
        ? "Apply the CRDs of this version"
        : `The exports of ${this.#ownerOf(known)} have used up their share of the stored terms, which is at most ${MAX_TERMS_PER_NAMESPACE} in one namespace`;
      const message = `Term ${known.followed?.term} is followed but not stored, so a restart could return to a former primary. ${remedy}`;
      return { reason: "TermNotStored", object: service, message };
    });
  }

  #placed(): TermEntries {
    return new Map(this.#entries.entries().filter(([service]) => this.#room.has(service)));
  }

  /** The member whose room a term uses. It is the one that has consented, because any member can name another as the primary. */
  #ownerOf({ consent, followed }: KnownTerms): ClusterId {
    return consent?.cluster ?? followed?.cluster ?? this.#self;
  }

  /** Adopts what is higher than the memory. What is lower or missing, for example after a restore, is written again. */
  #load(stored: TermEntries): void {
    this.#stored = stored;
    for (const [service, entry] of stored) {
      const { followed, ignored } = entry.known;
      if ((followed?.term ?? 0) > highestTermAt(this.#clock.wall())) continue;
      const { known, unusedMs } = this.#entries.get(service) ?? entry;
      const isHigher = followed && (!known.followed || comparePromotions(followed, known.followed) > 0);
      const merged = { ...(ignored && { ignored }), ...known, ...(isHigher && entry.known) };
      this.#room.request(service, this.#ownerOf(merged), true);
      this.#put(service, { known: merged, unusedMs });
    }
    for (const [service, { unusedMs }] of this.#entries) {
      // The leader has let the term expire. Its count differs from that of this replica by the time of their restarts.
      if (!stored.has(service) && unusedMs > EXPIRY_MS - DAY_MS) this.#delete(service);
      else this.#noteStorage(service);
    }
  }

  #put(service: ServiceName, entry: TermEntry): void {
    const isChanged = !isSameJson(entry.known, this.get(service));
    this.#entries.set(service, entry);
    if (!isChanged) return;
    this.#room.request(service, this.#ownerOf(entry.known));
    this.#noteStorage(service);
    this.#notify(service);
  }

  #delete(service: ServiceName): void {
    if (!this.#entries.delete(service)) return;
    this.#room.release(service);
    this.#exported.delete(service);
    this.#unstoredSinceMs.delete(service);
    this.#notify(service);
  }

  #noteStorage(service: ServiceName): void {
    const promotion = this.get(service)?.followed;
    if (promotion === undefined || this.isStored(service, promotion)) this.#unstoredSinceMs.delete(service);
    else this.#unstoredSinceMs.getOrInsert(service, this.#clock.now());
  }

  #notify(service: ServiceName): void {
    for (const handler of this.#handlers) handler(service);
  }
}
