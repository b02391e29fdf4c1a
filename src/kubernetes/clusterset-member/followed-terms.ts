import type { ClusterId, ServiceName } from "../../model/names.ts";
import { isSameClaim, type KnownTerms, type Promotion, type TermReport } from "../../model/term.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { comparePromotions, highestTermAt } from "../../resolve/terms/order.ts";
import type { Clock } from "../../runtime/clock.ts";
import { isSameJson, type JsonObject } from "../../text/json.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";
import {
  hasSameTerms,
  readStoredTerms,
  storedSizeBytes,
  storedTermsJson,
  type TermEntries,
  type TermEntry,
} from "./stored-terms.ts";
import { MAX_TERMS_PER_NAMESPACE, TermQuota } from "./term-quota.ts";
import { findOversizedTerms, GUARANTEED_TERM_BYTES, MAX_TERMS_BYTES } from "./term-sizes.ts";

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
  readonly #quota = new TermQuota();
  /** The services of {@link #entries} that have an export. */
  readonly #exported = new Set<ServiceName>();
  /** Since when the followed or ignored term of a service differs from the stored one (monotonic). */
  readonly #unstoredSinceMs = new Map<ServiceName, number>();
  readonly #handlers: ((service: ServiceName) => void)[] = [];
  #stored: TermEntries = new Map();

  constructor(self: ClusterId, members: RetainedObjects<ClusterSetMemberObject>, clock: Clock) {
    this.#self = self;
    this.#clock = clock;
    members.onChange((cluster, next, previous) => {
      if (cluster === self && !hasSameTerms(next?.status, previous?.status))
        this.#load(readStoredTerms(next?.status ?? {}));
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

  /** Records the result of `decideTerms`. To limit memory, a term beyond the quota is dropped with the last export of its service. */
  set(service: ServiceName, { followed, consent, ignored }: KnownTerms, isExported: boolean): void {
    if ((followed ?? ignored) === undefined || !(isExported || this.#quota.has(service))) {
      this.#delete(service);
      return;
    }
    if (isExported) this.#exported.add(service);
    else this.#exported.delete(service);
    const known = { ...(followed && { followed }), ...(consent && { consent }), ...(ignored && { ignored }) };
    this.#put(service, { known, unusedMs: isExported ? 0 : (this.#entries.get(service)?.unusedMs ?? 0) });
  }

  /** Lets terms without an export expire. Terms beyond the quota are stored once it allows them. */
  age(connectedMs: number): void {
    for (const [service, { known, unusedMs }] of this.#entries) {
      if (!this.#exported.has(service)) {
        if (unusedMs + connectedMs >= EXPIRY_MS) this.#delete(service);
        else this.#entries.set(service, { known, unusedMs: unusedMs + connectedMs });
      } else if (!this.#quota.has(service)) {
        this.#quota.request(service, this.#ownerOf(known));
        if (this.#quota.has(service)) this.#notify(service);
      }
    }
  }

  /** The promotions to send to the other members. Those beyond the quota are left out. */
  reports(): ReadonlyMap<ServiceName, TermReport> {
    const reports = new Map<ServiceName, TermReport>();
    for (const [service, { known }] of this.#withinQuota()) {
      const { followed, consent } = known;
      if (followed) reports.set(service, { followed, ...(consent && { consent }) });
    }
    return reports;
  }

  /** Adds the terms to the status of this cluster's ClusterSetMember. */
  addTo(status: JsonObject): JsonObject {
    const oversized = this.#findOversized();
    const fitting = new Map(this.#withinQuota().filter(([service]) => !oversized.has(service)));
    const lists = Object.entries(storedTermsJson(fitting));
    return {
      ...status,
      ...Object.fromEntries(lists.filter(([field, list]) => list.length > 0 || field in status)),
    };
  }

  warnings(): readonly ClusterWarning[] {
    const late = [...this.#unstoredSinceMs].filter(([, atMs]) => this.#clock.now() - atMs > STORE_TIMEOUT_MS);
    if (late.length === 0) return [];
    const oversized = this.#findOversized();
    return late.map(([service]) => {
      const message = `${this.#riskOf(service)}. ${this.#remedyFor(service, oversized)}`;
      return { reason: "TermNotStored", object: service, message };
    });
  }

  /** Says what a restart would lose. Undefined if all is stored. */
  #riskOf(service: ServiceName): string | undefined {
    const { followed, ignored } = this.get(service) ?? {};
    const stored = this.#stored.get(service)?.known;
    if (followed && !this.isStored(service, followed))
      return `Term ${followed.term} is followed but not stored, so a restart could return to a former primary`;
    // The CRD of version 0.4.0 drops this field.
    if (followed?.namespaceUid && !stored?.followed?.namespaceUid)
      return `Term ${followed.term} is stored without the uid of its namespace, so after a restart clients could use a primary that has lost its data`;
    if (ignored?.term && !isSameClaim(stored?.ignored, ignored))
      return `Term ${ignored.term} is ignored but not stored, so it could take effect after a restart`;
    return undefined;
  }

  #remedyFor(service: ServiceName, oversized: ReadonlySet<ServiceName>): string {
    const entry = this.#entries.get(service)!;
    if (!this.#quota.has(service))
      return `The exports of ${this.#ownerOf(entry.known)} have used up their share of the stored terms, which is at most ${MAX_TERMS_PER_NAMESPACE} in one namespace`;
    if (oversized.has(service))
      return `The stored terms have reached their limit of ${MAX_TERMS_BYTES} bytes, and this one takes ${storedSizeBytes(service, entry)}. One of up to ${GUARANTEED_TERM_BYTES} bytes always fits: use shorter names, or remove ignored term annotations`;
    return "Apply the CRDs of this version";
  }

  #withinQuota(): readonly (readonly [ServiceName, TermEntry])[] {
    return [...this.#entries].filter(([service]) => this.#quota.has(service));
  }

  #findOversized(): ReadonlySet<ServiceName> {
    return findOversizedTerms(
      this.#withinQuota().map(([service, entry]) => ({
        service,
        member: this.#ownerOf(entry.known),
        sizeBytes: storedSizeBytes(service, entry),
      })),
    );
  }

  /** A term counts against the quota of the member that consented. Otherwise a member could fill another's quota by naming it as the primary. */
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
      this.#quota.request(service, this.#ownerOf(merged), true);
      this.#put(service, { known: merged, unusedMs });
    }
    for (const [service, { unusedMs }] of this.#entries) {
      // The leader has removed an expired term. Replicas count the time separately, so this one may be up to a day behind.
      if (!stored.has(service) && unusedMs > EXPIRY_MS - DAY_MS) this.#delete(service);
      else this.#noteStorage(service);
    }
  }

  #put(service: ServiceName, entry: TermEntry): void {
    const isChanged = !isSameJson(entry.known, this.get(service));
    this.#entries.set(service, entry);
    if (!isChanged) return;
    this.#quota.request(service, this.#ownerOf(entry.known));
    this.#noteStorage(service);
    this.#notify(service);
  }

  #delete(service: ServiceName): void {
    if (!this.#entries.delete(service)) return;
    this.#quota.release(service);
    this.#exported.delete(service);
    this.#unstoredSinceMs.delete(service);
    this.#notify(service);
  }

  #noteStorage(service: ServiceName): void {
    if (this.#riskOf(service) === undefined) this.#unstoredSinceMs.delete(service);
    else this.#unstoredSinceMs.getOrInsert(service, this.#clock.now());
  }

  #notify(service: ServiceName): void {
    for (const handler of this.#handlers) handler(service);
  }
}
