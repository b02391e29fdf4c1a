import type { ServiceName } from "../../model/names.ts";
import type { LocalTarget } from "../../resolve/outputs/desired-import-and-service.ts";
import { MovedSlices, Pauses } from "../endpoint-slice/endpoint-moves.ts";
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
import { AlteredContents } from "../objects/slice-content.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { NameWaiters } from "../reconcile/name-waiters.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import type { DerivedServices } from "./derived-service.ts";
import { type ImportError, nameConflict } from "./import-errors.ts";
import { readLocalSlices, removeBuiltInSlices } from "./local-slices.ts";
import { planImportSlices } from "./plan-import-slices.ts";
import type { ImportRun } from "./service-import-writer.ts";
import { possibleStates, type ServiceView } from "./service-view.ts";

/** The owner of the EndpointSlices: the derived Service, which holds the ClusterSet IP, or a headless ServiceImport. */
export interface SliceParent {
  readonly owner: SliceOwner;
  /** The pods of this cluster that the derived Service shall select. */
  readonly target?: LocalTarget | undefined;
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
  readonly #queue: WorkQueue;
  readonly #derived: DerivedServices;
  readonly #returning: ReturningEndpoints;
  readonly #relabelled = new RelabelledSlices();

  constructor(
    context: ControllerContext,
    derived: DerivedServices,
    returning: ReturningEndpoints,
    queue: WorkQueue,
  ) {
    const { cluster, informers, writer, syncedClusters, clock } = context;
    this.#context = context;
    this.#derived = derived;
    this.#queue = queue;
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
    const { target } = parent;
    const observed = this.#context.informers.sliceIndex.ofImport(service);
    this.finalWrites.forget(observed);
    const view = this.#derived.viewOf(service);
    const local = readLocalSlices(this.#context, service, view);
    const { name: dataPlane, isAmbient, keepsUdpFlows } = this.#context.local.dataPlane;
    const wanted = planImportSlices({ imported, view, target, observed, local, dataPlane });
    const { leftBehind, renamedPorts } = wanted;
    const present = this.#returning.leaveOut(imported, wanted.plans, currentSlices(service, this.#slices));
    const plans = this.#relabelled.addEmptySlices(imported, present, observed);
    const isFinal = wanted.isFinal && plans.every((plan, at) => plan === wanted.plans[at]);
    const hidesNotReady =
      isAmbient && imported.type !== "Headless" && this.#mayPublishNotReady(service, view);
    const planned = { ports, plans, leftBehind, isFinal, hidesNotReady, dropsIdleUdpPorts: keepsUdpFlows };
    const written = await writeSlices(service, planned, parent.owner, this.#slices, outcome, signal);
    const isOwnWritten = imported.clusters.every(
      (each) => !each.own || !written.incomplete.has(each.cluster),
    );
    if (isOwnWritten && leftBehind.length > 0) {
      await removeBuiltInSlices(this.#context, this.#derived.viewOf(service), outcome, signal);
      // Some data planes have no reserve, so a waiting primary must not wait for the watch too.
      if (wanted.isPrimaryWaiting && readLocalSlices(this.#context, service, view).builtIn.length === 0)
        this.#queue.add(service, { priority: "urgent", skipsRateLimit: true });
    }
    await repeatMoved(service, planned, written, this.#slices, outcome, signal);
    const [foreign] = written.foreign;
    return {
      conflict:
        foreign === undefined
          ? undefined
          : nameConflict(`EndpointSlice ${foreign} belongs to another controller: delete it, or rename it`),
      isReadyForNewPortNames: written.isSettled && written.missingPorts.isDisjointFrom(renamedPorts),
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

  /** The derived Service gets `publishNotReadyAddresses` together with a selector. Its slices must be prepared before that write. */
  #mayPublishNotReady(service: ServiceName, view: ServiceView): boolean {
    return (
      this.#context.informers.services.get(service)?.target?.publishNotReadyAddresses === true ||
      possibleStates(view).some(({ publishesNotReady }) => publishesNotReady)
    );
  }
}
