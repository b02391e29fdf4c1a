import type { MemberView } from "../model/member.ts";
import type { ServiceName } from "../model/names.ts";
import type { ServiceExportState } from "../model/record.ts";
import { AttachedServiceController } from "./attached-service/attached-service-controller.ts";
import { ClusterPropertyController } from "./clusterset-member/cluster-property-controller.ts";
import { ClusterSetMemberController } from "./clusterset-member/clusterset-member-controller.ts";
import type { FollowedTerms } from "./clusterset-member/followed-terms.ts";
import type { RetainedKinds } from "./crd-removal/retained-kinds.ts";
import { FailoverPolicyController } from "./failover-policy/failover-policy-controller.ts";
import type { LocalLocation } from "./local-cluster/local-location.ts";
import type { ControllerContext } from "./reconcile/controller-context.ts";
import type { Priority } from "./reconcile/priority.ts";
import { ServiceEntryController } from "./service-entry/service-entry-controller.ts";
import { SidecarCheck } from "./service-entry/sidecar-check.ts";
import { ExportStatusController } from "./service-export/export-status-controller.ts";
import { ServiceExportController } from "./service-export/service-export-controller.ts";
import type { ClusterSetIps } from "./service-import/clusterset-ip-lookup.ts";
import { ServiceImportController } from "./service-import/service-import-controller.ts";

/** Values that are derived from the informers' caches. */
interface DerivedCaches {
  readonly clusterSetIps: ClusterSetIps;
  readonly location: LocalLocation;
  readonly retained: RetainedKinds;
  readonly terms: FollowedTerms;
}

/** Objects that are written only if the configuration enables them. */
export interface OptionalObjects {
  /** Values of the ClusterProperties to maintain, by name. Default: ClusterProperties are only read. */
  readonly keptProperties?: ReadonlyMap<string, string>;
  /** DNS zone of the hosts in Istio's ServiceEntries. Default: ServiceEntries are neither read nor written. */
  readonly serviceEntryZone?: string | undefined;
}

/**
 * The controllers of the Kubernetes API. Each controller has its own queue, and starts to watch its informers in its constructor.
 * A replica that is not the leader publishes the records of ServiceExports and reports on attached Services, but writes nothing to
 * the API server.
 */
export class ControllerManager implements AsyncDisposable {
  readonly exports: ServiceExportController;
  readonly exportStatus: ExportStatusController;
  readonly imports: ServiceImportController;
  readonly sidecars: SidecarCheck;
  readonly attached: AttachedServiceController;
  readonly members: ClusterSetMemberController;
  readonly properties: ClusterPropertyController;
  readonly policies: FailoverPolicyController;
  readonly serviceEntries: ServiceEntryController | undefined;
  readonly #context: ControllerContext;

  /** @param restored what this cluster exported before a restart, read from its own EndpointSlices */
  constructor(
    context: ControllerContext,
    { clusterSetIps, location, retained, terms }: DerivedCaches,
    restored: readonly ServiceExportState[],
    { keptProperties = new Map(), serviceEntryZone }: OptionalObjects,
  ) {
    this.#context = context;
    this.exports = new ServiceExportController(context, restored, terms);
    this.exportStatus = new ExportStatusController(context, this.exports);
    this.imports = new ServiceImportController(context, clusterSetIps, retained.members);
    this.attached = new AttachedServiceController(context, retained.members);
    this.members = new ClusterSetMemberController(context, retained.members, terms, location);
    this.properties = new ClusterPropertyController(context, keptProperties);
    this.policies = new FailoverPolicyController(context, retained.members);
    if (serviceEntryZone !== undefined)
      this.serviceEntries = new ServiceEntryController(context, serviceEntryZone);
    this.sidecars = new SidecarCheck(context, this.serviceEntries);
  }

  /** A new leader reconciles everything: the previous one may have stopped in the middle of its work. */
  leaderChanged(): void {
    if (this.#context.isLeader()) this.enqueueAll();
    // Clears the errors and findings, which only the leader keeps up to date.
    else for (const controller of [this.imports, this.attached]) controller.enqueueAll();
  }

  enqueueAll(): void {
    const { exportStatus, imports, members, properties, policies } = this;
    for (const controller of [exportStatus, imports, members, properties, policies]) controller.enqueueAll();
    this.attached.enqueueAll();
    this.serviceEntries?.enqueueAll();
  }

  /**
   * Enqueues the changed services. Keys that are enqueued first start first, so imports come before the less urgent status of
   * exports.
   * @param priorities services without an entry have the default priority
   */
  servicesResolved(changed: readonly ServiceName[], priorities?: ReadonlyMap<ServiceName, Priority>): void {
    this.policies.servicesResolved(changed);
    this.attached.servicesResolved(changed, priorities);
    this.imports.servicesResolved(changed, priorities);
    this.serviceEntries?.servicesResolved(changed, priorities);
    this.exportStatus.servicesResolved(changed);
  }

  membersChanged(members: readonly MemberView[]): void {
    this.exportStatus.membersChanged(members);
    this.members.membersChanged(members);
    this.properties.membersChanged(members);
  }

  /** Ends all back-off. Must be called when the API server responds again. */
  retryNow(): void {
    for (const queue of Object.values(this.queues)) queue.retryNow();
  }

  /** The work queue of each controller under its public name. */
  get queues() {
    const { exports, exportStatus, imports, members, properties, policies } = this;
    return {
      publish: exports.queue,
      exports: exportStatus.queue,
      imports: imports.queue,
      derivedServices: imports.derived.queue,
      attachedServices: this.attached.queue,
      members: members.queue,
      properties: properties.queue,
      policies: policies.queue,
      ...(this.serviceEntries && { serviceEntries: this.serviceEntries.queue }),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.exports[Symbol.dispose]();
    this.imports.sliceCheck[Symbol.dispose]();
    this.attached.sliceCheck[Symbol.dispose]();
    await Promise.all(Object.values(this.queues).map((queue) => queue[Symbol.asyncDispose]()));
    this.imports.derived[Symbol.dispose]();
  }
}
