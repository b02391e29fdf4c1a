import type { ImportedService } from "../model/imported-service.ts";
import type { ServiceName } from "../model/names.ts";
import type { ClusterWarning, ImportFacts, ObjectFacts } from "../problems/facts.ts";
import type { TermProgress } from "../resolve/report/term-report.ts";
import { annotationWarnings } from "./annotation-warnings.ts";
import type { FollowedTerms } from "./clusterset-member/followed-terms.ts";
import type { ControllerManager } from "./controller-manager.ts";
import type { RetainedKinds } from "./crd-removal/retained-kinds.ts";
import { type KubernetesStatus, kubernetesStatus } from "./kubernetes-status.ts";
import { OtherControllers } from "./local-cluster/other-controllers.ts";
import type { ApiContext } from "./reconcile/controller-context.ts";
import type { EventRecorder } from "./reconcile/event-recorder.ts";
import { derivedKey } from "./service-import/derived-service.ts";
import { findDrainedInUse } from "./service-import/drained-in-use.ts";
import { numericTargetPortWarnings } from "./service-import/numeric-target-ports.ts";
import { maySelect } from "./service-import/service-view.ts";

/** The fields of `Kubernetes` that the reports read. */
interface Parts {
  readonly retained: RetainedKinds;
  readonly terms: FollowedTerms;
  /** Undefined until the controllers have started. */
  readonly controllers: ControllerManager | undefined;
}

/** Collects what `/status`, `/explain` and the metrics report about this cluster's objects and controllers. */
export class KubernetesReports {
  readonly #parts: Parts;
  readonly #context: ApiContext;
  readonly #recorder: EventRecorder;
  readonly #otherControllers: OtherControllers;

  constructor(parts: Parts, context: ApiContext, recorder: EventRecorder) {
    this.#parts = parts;
    this.#context = context;
    this.#recorder = recorder;
    this.#otherControllers = new OtherControllers(context.informers);
  }

  objectsOf(service: ServiceName): ObjectFacts {
    const { services, imports, sliceIndex } = this.#context.informers;
    const derived = services.get(derivedKey(service));
    return {
      ...(derived?.isManaged && { derivedService: derived.meta.name }),
      slices: sliceIndex.ofImport(service).map(({ meta }) => meta.name),
      conditions: imports.get(service)?.status.conditions ?? [],
    };
  }

  /** Adds to an import what could not be written yet. */
  importFacts(imported: ImportedService): ImportFacts {
    const { controllers } = this.#parts;
    const refusal = controllers?.imports.errors.messageOf(imported.service);
    const drainedInUse = findDrainedInUse(
      imported,
      this.#context.informers.sliceIndex,
      controllers?.imports.derived,
    );
    const waitingPrimary = controllers?.imports.waitingPrimaryOf(imported);
    return {
      imported,
      ...(waitingPrimary && { waitingPrimary }),
      ...(refusal !== undefined && { refusal }),
      ...(drainedInUse.length > 0 && { drainedInUse }),
      ...(controllers?.sidecars.mayStay(imported) && { sidecarsMayStay: true }),
    };
  }

  termProgress(imported: ImportedService): TermProgress {
    const { service, terms } = imported;
    const { imports, attached } = this.#parts.controllers ?? {};
    const isStandby = imported.clusters.some(
      ({ own, eligibility }) => own && eligibility?.kind === "notPrimary",
    );
    const selectsStandby = isStandby && imports !== undefined && maySelect(imports.derived.viewOf(service));
    const refusal = imports?.errors.messageOf(service);
    return {
      ...(refusal !== undefined && { refusal }),
      ...(imports?.waitingPrimaryOf(imported) && { waitsForLocalPods: true }),
      stored: terms?.followed !== undefined && this.#parts.terms.isStored(service, terms.followed),
      applied:
        !selectsStandby &&
        imports?.sliceCheck.isApplied(imported) === true &&
        attached?.isApplied(service) === true,
    };
  }

  warnings(): readonly ClusterWarning[] {
    const { controllers } = this.#parts;
    return [
      ...this.#otherControllers.warnings(),
      ...this.#context.writer.editConflicts.warnings(),
      ...this.#parts.terms.warnings(),
      ...annotationWarnings(this.#context.informers, controllers?.exports),
      ...(controllers?.exportStatus.warnings() ?? []),
      ...(controllers?.imports.deletions.warnings() ?? []),
      ...(controllers?.imports.sliceCheck.warnings() ?? []),
      ...(controllers?.attached.warnings() ?? []),
      ...(controllers?.attached.unattachedOutages() ?? []),
      ...(controllers?.serviceEntries?.warnings() ?? []),
      ...(this.#context.local.dataPlane.traits.meshProxy?.needsNamedTargetPorts
        ? numericTargetPortWarnings(this.#context.informers)
        : []),
      ...(controllers?.sidecars.warnings() ?? []),
    ];
  }

  status(): KubernetesStatus {
    return kubernetesStatus(this.#context, this.#parts.retained, this.#recorder, this.#parts.controllers);
  }
}
