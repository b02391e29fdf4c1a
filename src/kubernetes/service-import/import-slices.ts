import type { ServiceName } from "../../model/names.ts";
import type { LocalTarget } from "../../resolve/outputs/desired-import-and-service.ts";
import { planSlices } from "../../resolve/outputs/plan-slices.ts";
import { isIgnored, MovedSlices, Pauses } from "../endpoint-slice/endpoint-moves.ts";
import { FinalWrites } from "../endpoint-slice/final-writes.ts";
import { RelabelledSlices } from "../endpoint-slice/relabelled-slices.ts";
import type { ReturningEndpoints } from "../endpoint-slice/returning-endpoints.ts";
import {
  currentSlices,
  repeatMoved,
  type SliceContext,
  type SliceOwner,
  writeSlices,
} from "../endpoint-slice/write-slices.ts";
import { AlteredContents, withoutNodeHints } from "../objects/slice-content.ts";
import type { ServicePort } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { NameWaiters } from "../reconcile/name-waiters.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { type ImportError, nameConflict } from "./import-errors.ts";
import type { LocalSelector } from "./local-selector.ts";
import { formerNames, withFormerNames } from "./renamed-ports.ts";
import type { ImportRun } from "./service-import-writer.ts";

/** The owner of the EndpointSlices: the derived Service, which holds the ClusterSet IP, or a headless ServiceImport. */
export interface SliceParent {
  readonly owner: SliceOwner;
  /** The pods of this cluster that the derived Service shall select. */
  readonly target?: LocalTarget | undefined;
  /** Whether the derived Service already has the selector of `target`. */
  readonly isSelecting?: boolean;
  /** Whether the API server accepts `forNodes` in hints. */
  readonly acceptsNodeHints?: boolean;
  /** The ports of the derived Service as the API server has them. */
  readonly ports?: readonly ServicePort[];
}

export interface SliceResult {
  readonly conflict: ImportError | undefined;
  /** Whether the ports of the derived Service can be renamed now: the written EndpointSlices have the new port names, too. */
  readonly isReadyForNewPortNames: boolean;
}

/** Plans and writes the EndpointSlices of the imports. */
export class ImportSlices {
  readonly finalWrites = new FinalWrites();
  readonly #context: ControllerContext;
  readonly #slices: SliceContext;
  readonly #selector: LocalSelector;
  readonly #returning: ReturningEndpoints;
  readonly #relabelled = new RelabelledSlices();

  constructor(
    context: ControllerContext,
    selector: LocalSelector,
    returning: ReturningEndpoints,
    queue: WorkQueue,
  ) {
    const { cluster, informers, writer, syncedClusters, clock } = context;
    this.#context = context;
    this.#selector = selector;
    this.#returning = returning;
    const moved = new MovedSlices(new Pauses(clock, queue));
    const waiters = new NameWaiters(informers.slices, queue);
    this.#slices = {
      cluster,
      informers,
      writer,
      syncedClusters,
      moved,
      waiters,
      finalWrites: this.finalWrites,
      altered: new AlteredContents(),
    };
  }

  async reconcile({ imported, outcome, signal }: ImportRun, parent: SliceParent): Promise<SliceResult> {
    const { service, ports } = imported;
    const { target, isSelecting = false, acceptsNodeHints = true } = parent;
    const { local, informers } = this.#context;
    const observed = informers.sliceIndex.ofImport(service);
    this.finalWrites.forget(observed);
    const leftBehind = target === undefined ? this.#selector.builtInSlices(service) : [];
    const isMaintained = isSelecting && this.#selector.hasBuiltInSlices(imported);
    const names = formerNames(parent.ports ?? [], ports);
    const dataPlane = local.dataPlane.name;
    const existing = new Set(observed.map(({ meta }) => meta.name));
    const wanted = planSlices(imported, {
      existing,
      ignored: new Set(observed.filter(({ meta }) => isIgnored(meta.labels)).map(({ meta }) => meta.name)),
      hasSelector: isMaintained,
      dataPlane,
    });
    const present = this.#returning.leaveOut(imported, wanted, currentSlices(service, this.#slices));
    const plans = this.#relabelled
      .addEmptySlices(imported, present, observed)
      .map((plan) => withFormerNames(acceptsNodeHints ? plan : withoutNodeHints(plan), names));
    const isChangingSelector =
      leftBehind.length > 0 || (imported.failover?.keepsOwn === true && !isMaintained);
    const isFinal =
      !isChangingSelector &&
      plans.length === observed.length &&
      plans.every((plan, at) => plan === wanted[at] && existing.has(plan.name));
    const planned = { ports, plans, leftBehind, dataPlane, isFinal };
    const written = await writeSlices(service, planned, parent.owner, this.#slices, outcome, signal);
    const isOwnWritten = imported.clusters.every(
      (each) => !each.own || !written.incomplete.has(each.cluster),
    );
    if (isOwnWritten && leftBehind.length > 0)
      await this.#selector.removeBuiltInSlices(service, outcome, signal);
    await repeatMoved(service, planned, written, this.#slices, outcome, signal);
    const [foreign] = written.foreign;
    return {
      conflict:
        foreign === undefined
          ? undefined
          : nameConflict(`EndpointSlice ${foreign} belongs to another controller: delete it, or rename it`),
      isReadyForNewPortNames: written.isSettled && written.missingPorts.isDisjointFrom(names),
    };
  }

  /** Deletes the slices of a service that is no longer imported. Keeps the slices of clusters whose exports are not known yet. */
  async remove(service: ServiceName, outcome: ReconcileOutcome, signal: AbortSignal): Promise<void> {
    await writeSlices(service, { ports: [], plans: [] }, undefined, this.#slices, outcome, signal);
  }

  forget(service: ServiceName): void {
    this.#slices.moved.forget(service);
    this.#returning.forget(service);
    this.#relabelled.forget(service);
  }
}
