import type { MemberView } from "../../model/member.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import { comparePromotions, isVoid, type Promotion } from "../../model/term.ts";
import type { TermInput } from "../../resolve/merge/terms.ts";
import type { Clock } from "../../runtime/clock.ts";
import { isSameJson, type JsonObject } from "../../text/json.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import type { ClusterWarning } from "../informer/other-controllers.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";
import {
  MAX_STORED_TERMS,
  MAX_STORED_TERMS_PER_NAMESPACE,
  type PromotionsByService,
  readStoredTerms,
  selectTermsToStore,
  storedTermsJson,
} from "./stored-terms.ts";

/** A term that is not stored after this time is reported. */
const STORE_TIMEOUT_MS = 10_000;
/** A first term waits at most this long for the exports of a cluster that has connected. */
const SYNC_TIMEOUT_MS = 60_000;

/**
 * The promotion that this cluster follows, for each service that has one. Every replica keeps them in memory. The leader stores
 * them in `status.terms` of this cluster's ClusterSetMember, which tenants cannot write, and every replica reads them from there.
 */
export class FollowedTerms {
  readonly #members: RetainedObjects<ClusterSetMemberObject>;
  readonly #clock: Clock;
  readonly #followed = new Map<ServiceName, Promotion>();
  /** Since when the followed term of a service differs from the stored one (monotonic). */
  readonly #unstoredSinceMs = new Map<ServiceName, number>();
  /** Services whose first term waits for {@link #isAwaitingExports}. */
  readonly #provisional = new Set<ServiceName>();
  readonly #handlers: ((service: ServiceName) => void)[] = [];
  #stored: PromotionsByService = new Map();
  #synced: ReadonlySet<ClusterId> = new Set();
  #isAwaitingExports = true;
  readonly #isRevoked = (cluster: ClusterId) => this.#members.get(cluster)?.spec.revoked === true;
  readonly #hasSynced = (cluster: ClusterId) => this.#synced.has(cluster);

  constructor(self: ClusterId, members: RetainedObjects<ClusterSetMemberObject>, clock: Clock) {
    this.#members = members;
    this.#clock = clock;
    members.onChange((cluster, next, previous) => {
      if (cluster === self && !isSameJson(next?.status.terms, previous?.status.terms))
        this.#load(readStoredTerms(next?.status.terms));
    });
  }

  /** Adds a handler that is called when a service must be resolved, published and stored again. */
  onChange(handler: (service: ServiceName) => void): void {
    this.#handlers.push(handler);
  }

  get(service: ServiceName): Promotion | undefined {
    return this.#followed.get(service);
  }

  inputOf(service: ServiceName): TermInput {
    return { known: this.get(service), isRevoked: this.#isRevoked, hasSynced: this.#hasSynced };
  }

  /** Whether the API server has the promotion, so that it survives a restart. */
  isStored(service: ServiceName, promotion: Promotion): boolean {
    const stored = this.#stored.get(service);
    return stored !== undefined && comparePromotions(stored, promotion) === 0;
  }

  /**
   * Records the result of `decideTerms`. The first term of a service is not recorded while exports are still arriving: an older
   * export that does not consent may be among them.
   */
  follow(service: ServiceName, promotion: Promotion | undefined): void {
    const before = this.#followed.get(service);
    if (promotion !== undefined && before === undefined && this.#isAwaitingExports) {
      this.#provisional.add(service);
    } else if (before !== promotion && !isSameJson(before, promotion)) {
      if (promotion === undefined) this.#followed.delete(service);
      else this.#followed.set(service, promotion);
      this.#noteStorage(service);
      this.#notify(service);
    }
  }

  /** Must be called regularly, and after a cluster has synced. */
  membersChanged(members: readonly MemberView[], synced: { hasSynced(cluster: ClusterId): boolean }): void {
    const nowMs = this.#clock.wall();
    const before = this.#synced;
    this.#synced = new Set(members.flatMap(({ cluster }) => (synced.hasSynced(cluster) ? cluster : [])));
    for (const [service, { cluster }] of this.#followed)
      if (this.#synced.has(cluster) && !before.has(cluster)) this.#notify(service);
    this.#isAwaitingExports =
      members.length === 0 ||
      members.some(
        ({ cluster, verdict, sinceMs }) =>
          !synced.hasSynced(cluster) && verdict !== "unreachable" && nowMs - sinceMs < SYNC_TIMEOUT_MS,
      );
    if (this.#isAwaitingExports) return;
    for (const service of this.#provisional) this.#notify(service);
    this.#provisional.clear();
  }

  /** Returns the value for `status.terms`, and forgets the services that are not exported and have lost their place. */
  toStore(isExported: (service: ServiceName) => boolean): readonly JsonObject[] {
    const selected = selectTermsToStore(this.#followed, this.#stored, isExported);
    for (const service of this.#followed.keys()) {
      if (selected.has(service) || isExported(service)) continue;
      this.#followed.delete(service);
      this.#unstoredSinceMs.delete(service);
    }
    return storedTermsJson(selected);
  }

  warnings(): readonly ClusterWarning[] {
    const late = [...this.#unstoredSinceMs].filter(([, atMs]) => this.#clock.now() - atMs > STORE_TIMEOUT_MS);
    return late.map(([service]) => ({
      reason: "TermNotStored",
      object: service,
      message:
        `Term ${this.#followed.get(service)?.term} is followed but not stored, so a restart could return to a former primary. ` +
        `Apply the CRDs of this version. A cluster stores at most ${MAX_STORED_TERMS} terms, and ${MAX_STORED_TERMS_PER_NAMESPACE} of one namespace`,
    }));
  }

  /** Adopts what is higher than the memory. What is lower, for example after a restore, is written again. */
  #load(stored: PromotionsByService): void {
    this.#stored = stored;
    for (const [service, promotion] of stored) {
      const known = this.#followed.get(service);
      const isValid = !isVoid(promotion, this.#isRevoked);
      if (known !== undefined && !(isValid && comparePromotions(promotion, known) > 0)) continue;
      this.#followed.set(service, promotion);
      this.#notify(service);
    }
    for (const service of this.#followed.keys()) this.#noteStorage(service);
  }

  #noteStorage(service: ServiceName): void {
    const promotion = this.#followed.get(service);
    if (promotion === undefined || this.isStored(service, promotion)) this.#unstoredSinceMs.delete(service);
    else this.#unstoredSinceMs.getOrInsert(service, this.#clock.now());
  }

  #notify(service: ServiceName): void {
    for (const handler of this.#handlers) handler(service);
  }
}
