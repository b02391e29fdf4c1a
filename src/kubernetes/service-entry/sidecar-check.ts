import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { canSidecarsStay, sidecarProblem } from "../../problems/sidecar-problem.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { ServiceEntryController } from "./service-entry-controller.ts";

/** Finds the imports that Istio's sidecars may reach without a ServiceEntry, or by an outdated one. */
export class SidecarCheck {
  readonly #context: ControllerContext;
  readonly #entries: ServiceEntryController | undefined;

  /** @param entries undefined unless the configuration enables ServiceEntries */
  constructor(context: ControllerContext, entries: ServiceEntryController | undefined) {
    this.#context = context;
    this.#entries = entries;
  }

  mayStay(imported: ImportedService): boolean {
    const isUnwritten = this.#entries?.isUnwritten(imported.service) === true;
    return (this.#lacksEntries || isUnwritten) && canSidecarsStay(imported);
  }

  warnings(): readonly ClusterWarning[] {
    const { resolver, local } = this.#context;
    return this.#lacksEntries && Iterator.from(resolver.table.values()).some(canSidecarsStay)
      ? [sidecarProblem(local.dataPlane.status)]
      : [];
  }

  get #lacksEntries(): boolean {
    return this.#context.local.dataPlane.mayHaveSidecars && (this.#entries?.isUnavailable ?? true);
  }
}
