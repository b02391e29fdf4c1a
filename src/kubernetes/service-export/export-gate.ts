import { DaemonError } from "../../model/errors.ts";
import { nameOf, type ServiceName } from "../../model/names.ts";
import type { ServiceExportState, ServiceRecord } from "../../model/record.ts";
import type { OutdatedParts } from "../../store/own-records.ts";
import type { Store } from "../../store/store.ts";
import { toBinary } from "../../wire/binary.ts";
import { encodeService } from "../../wire/services/service-record.ts";
import type { AnyInformer, Informers } from "../informer/informers.ts";
import { collectEndpoints } from "./exported-endpoints.ts";
import { isAheadOfSlices } from "./exported-ports.ts";

/** What a new leader knows about its caches. */
export interface Confirmations {
  /** Whether a cache has all changes from before the takeover. */
  isConfirmed(informer: AnyInformer): boolean;
  /** Whether endpoints, promotions and drains have waited as long as they may. */
  readonly isOverdue: boolean;
}

/**
 * Stands between the controller of exports and the store. After a takeover, it keeps each export as it is published until the caches
 * from which it is made are confirmed. It stores no change: the controller must evaluate the {@link waiting} exports again.
 */
export class ExportGate {
  /** The exports with a change that is not published. */
  readonly waiting = new Set<ServiceName>();
  readonly #store: Store;
  readonly #informers: Informers;
  /** The exports of which the previous leader has published a state that the caches have not shown. */
  readonly #outdated = new Map<ServiceName, OutdatedParts>();
  /** Undefined while the gate is open. */
  #confirmations: Confirmations | undefined;

  constructor(store: Store, informers: Informers) {
    this.#store = store;
    this.#informers = informers;
  }

  /** All caches on which an export can depend. */
  get sources(): readonly AnyInformer[] {
    const { exports, services, slices, nodes, namespaces, members } = this.#informers;
    return [exports, services, slices, nodes, namespaces, members];
  }

  /**
   * Continues with what the previous leader has published last. Must be called again if more of its log arrives.
   * @returns the exports that were taken from that log
   */
  close(confirmations: Confirmations): Iterable<ServiceName> {
    this.#confirmations = confirmations;
    const adopted = this.#store.succession.adoptLogged();
    for (const [service, parts] of adopted) {
      this.#outdated.set(service, { ...this.#outdated.get(service), ...parts });
      this.waiting.add(service);
    }
    return adopted.keys();
  }

  open(): void {
    this.#confirmations = undefined;
    this.#outdated.clear();
  }

  /** @throws as {@link Store.publish} */
  publish(wanted: ServiceExportState, nowMs?: number): void {
    const { service } = wanted.record;
    this.waiting.delete(service);
    const published = this.#confirmations && this.#store.stateOf(this.#store.self, service);
    if (this.#confirmations === undefined || this.#areConfirmed(this.#sourcesOf(wanted, published))) {
      this.#store.publish(wanted, nowMs);
      return;
    }
    const allowed = published && this.#withUrgentChanges(published, wanted);
    if (allowed?.endpoints !== wanted.endpoints || !isSameRecord(allowed.record, wanted.record))
      this.waiting.add(service);
    if (allowed !== undefined) this.#store.publish(this.waiting.has(service) ? allowed : wanted, nowMs);
  }

  /** An export that must stay keeps following its EndpointSlices. */
  retract(service: ServiceName): void {
    const { exports, services, slices, sliceIndex } = this.#informers;
    const kept = this.#areConfirmed([exports, services])
      ? undefined
      : this.#store.stateOf(this.#store.self, service);
    if (kept === undefined) {
      this.waiting.delete(service);
      this.#store.retract(service);
      return;
    }
    this.waiting.add(service);
    if (!this.#areConfirmed([slices]) || kept.record.withheldEndpoints !== undefined) return;
    const { endpoints } = collectEndpoints(sliceIndex.ofService(service), nameOf(service), kept.record.ports);
    try {
      this.#store.publish(this.#withUrgentChanges(kept, { ...kept, endpoints }));
    } catch (cause) {
      // If peers would refuse the new endpoints, the published ones stay.
      if (!(cause instanceof DaemonError) || cause.code !== "RECORD_INVALID") throw cause;
    }
  }

  #areConfirmed(sources: readonly AnyInformer[]): boolean {
    return sources.every((informer) => this.#confirmations?.isConfirmed(informer) ?? true);
  }

  #sourcesOf(...states: readonly (ServiceExportState | undefined)[]): readonly AnyInformer[] {
    const { exports, services, slices, nodes, namespaces, members } = this.#informers;
    const records = states.flatMap((state) => state?.record ?? []);
    const hasTerms = records.some(({ followed, hasForgottenTerms }) => followed ?? hasForgottenTerms);
    return [
      exports,
      services,
      slices,
      ...(records.some(hasNodePorts) ? [nodes] : []),
      ...(hasTerms ? [namespaces, members] : []),
    ];
  }

  /** Urgent changes wait only if they would undo what the previous leader has published, and only until they are overdue. */
  #withUrgentChanges(published: ServiceExportState, wanted: ServiceExportState): ServiceExportState {
    const { exports, slices } = this.#informers;
    const outdated = this.#confirmations?.isOverdue ? undefined : this.#outdated.get(wanted.record.service);
    const record = outdated?.record
      ? published.record
      : withUrgentFields(published.record, wanted.record, this.#areConfirmed([exports]));
    const next = { ...wanted, record };
    const keepsEndpoints =
      (outdated?.endpoints && !this.#areConfirmed([slices])) ||
      // The endpoints must fit the record, in the names of their ports and in being withheld.
      (isAheadOfSlices(next) && !isAheadOfSlices(published)) ||
      record.withheldEndpoints !== wanted.record.withheldEndpoints;
    return keepsEndpoints ? { ...published, record } : next;
  }
}

/**
 * Applies a drain, a promotion, and the addresses of node ports, which are the endpoints for other networks. Only a confirmed
 * ServiceExport can end a drain or lower a claim.
 */
function withUrgentFields(
  published: ServiceRecord,
  wanted: ServiceRecord,
  isExportConfirmed: boolean,
): ServiceRecord {
  const { drain: _drain, claim: _claim, ...rest } = published;
  const { drain, claim, followed, externalAddresses } = wanted;
  const record = {
    ...(isExportConfirmed ? rest : published),
    ...(drain && { drain }),
    ...(claim && (isExportConfirmed || claim.term > (published.claim?.term ?? -1)) && { claim }),
    ...(externalAddresses && hasNodePorts(published) && hasNodePorts(wanted) && { externalAddresses }),
  };
  if (followed === undefined || followed.term < (published.followed?.term ?? 0)) return record;
  const { hasForgottenTerms: _forgotten, withheldEndpoints: _withheld, ...promoted } = record;
  const { withheldEndpoints } =
    followed.term === published.followed?.term ? { ...published, ...wanted } : wanted;
  if (withheldEndpoints === undefined) return { ...promoted, followed };
  const { externalAddresses: _addresses, ...unreachable } = promoted;
  return { ...unreachable, followed, withheldEndpoints };
}

function hasNodePorts({ externalAddresses }: ServiceRecord): boolean {
  return externalAddresses?.kind === "NodePort";
}

/** The store may have raised the creation time of the published record. */
function isSameRecord(published: ServiceRecord, wanted: ServiceRecord): boolean {
  const exportedAtMs = Math.max(published.exportedAtMs, wanted.exportedAtMs);
  return toBinary(encodeService(published)) === toBinary(encodeService({ ...wanted, exportedAtMs }));
}
