import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { desiredImport } from "../../resolve/outputs/desired-import-and-service.ts";
import { importedEndpointsCondition } from "../../resolve/report/endpoints-condition.ts";
import { partsOf, routesOf } from "../../resolve/traffic/routes.ts";
import { items } from "../../text/json.ts";
import type { KindSchema } from "../informer/crds.ts";
import {
  type DesiredCondition,
  hasConditions,
  nextConditions,
  pruneConditions,
  withForeignConditions,
} from "../objects/conditions.ts";
import { decodeServiceImport } from "../objects/decode.ts";
import { SERVICE_IMPORTS } from "../objects/resources.ts";
import type { ServiceImportObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { EndpointsConditions } from "../reconcile/endpoints-conditions.ts";
import type { Priority } from "../reconcile/priority.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { derivedKey } from "./derived-service.ts";
import { type ImportError, withLeftOut } from "./import-errors.ts";
import { endpointSliceObjects, importObject, ipsOfImport, isImportAsDesired } from "./import-object.ts";
import { TrafficInstructions } from "./traffic-instructions.ts";

/** One run of the controller for one imported service. */
export interface ImportRun {
  readonly imported: ImportedService;
  /** The existing ServiceImport: it may belong to another controller. */
  readonly found: ServiceImportObject | undefined;
  /** The fields of the installed ServiceImport CRD. */
  readonly schema: KindSchema | undefined;
  readonly outcome: ReconcileOutcome;
  readonly signal: AbortSignal;
  readonly priority: Priority;
}

/** Writes ServiceImports. Those of other controllers are never changed. */
export class ServiceImportWriter {
  readonly #context: ControllerContext;
  readonly #endpoints: EndpointsConditions;
  readonly #instructions = new TrafficInstructions();

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#endpoints = new EndpointsConditions(context.clock, queue);
  }

  /**
   * Returns the existing ServiceImport. An import without the label `causeway.dev/managed-by` still counts as managed if its IPs
   * are ClusterIPs of the derived Service (the Service that Causeway creates for the import).
   */
  find(service: ServiceName): ServiceImportObject | undefined {
    const { imports, services } = this.#context.informers;
    const found = imports.get(service);
    if (found === undefined || found.isManaged) return found;
    const derived = services.get(derivedKey(service));
    const ips = ipsOfImport(found);
    const isOurs =
      derived?.isManaged === true && ips.length > 0 && ips.every((ip) => derived.clusterIps.includes(ip));
    return isOurs ? { ...found, isManaged: true } : found;
  }

  /** @returns the ServiceImport as the API server has it; undefined if it does not exist, or has to be written later */
  async write({
    imported,
    found,
    schema,
    outcome,
    signal,
  }: ImportRun): Promise<ServiceImportObject | undefined> {
    const { informers, writer } = this.#context;
    const { service } = imported;
    if (informers.imports.state !== "synced" || found?.isManaged === false) return undefined;
    if (!writer.cacheHasOwnWrites(SERVICE_IMPORTS, service, found?.meta)) {
      outcome.retryStale(`ServiceImport ${service}`);
      return undefined;
    }
    const desired = desiredImport(imported);
    if (found !== undefined && isImportAsDesired(found, desired, schema, writer.generated)) return found;
    const object = importObject(desired, found, schema);
    const result = await writer.save(SERVICE_IMPORTS, object, found?.meta, signal);
    const written = outcome.add(`ServiceImport ${service}`, result);
    return decodeServiceImport(written, informers.intern) ?? found;
  }

  async writeStatus(
    { imported, schema, outcome, signal }: ImportRun,
    existing: ServiceImportObject,
    error: ImportError | undefined,
  ): Promise<void> {
    const { clock, writer, events } = this.#context;
    const { meta, spec, status: observed } = existing;
    const { namespace, name, labels, annotations, generation } = meta;
    const desired = desiredImport(imported);
    const ready: DesiredCondition =
      error === undefined
        ? withLeftOut(desired.status.ready, imported)
        : { type: "Ready", status: "False", reason: error.reason, message: error.message };
    const before = observed.conditions.find(({ type }) => type === ready.type);
    const isNew = before?.status !== ready.status || before.reason !== ready.reason;
    const hasSameClusters = observed.clusters.join() === desired.status.clusters.join();
    const available = importedEndpointsCondition(imported, error !== undefined);
    // A delay saves no write if the status changes anyway. After a drain or a new policy, an administrator waits for the result.
    const delayFrom =
      isNew || !hasSameClusters || this.#instructions.haveChanged(imported) ? [] : observed.conditions;
    const serving = routesOf(imported)
      .flatMap(partsOf)
      .flatMap(({ cluster, chosen }) => (chosen > 0 ? cluster : []));
    const wanted = [
      ready,
      this.#endpoints.next(imported.service, available, delayFrom, [...new Set(serving)].sort().join()),
    ];
    const next = nextConditions(wanted, observed.conditions, generation, clock.wall());
    const conditions = pruneConditions(next, schema?.status);
    const sliceFields = endpointSliceObjects(desired, schema);
    const isSame =
      hasConditions(observed.conditions, conditions) &&
      hasSameClusters &&
      (sliceFields.endpointSliceObjects ?? "") === (observed.endpointSliceObjects ?? "");
    if (isSame) return this.#instructions.markReported(imported);
    const status = {
      clusters: desired.status.clusters.map((cluster) => ({ cluster })),
      conditions: withForeignConditions(conditions, observed.conditions),
      ...sliceFields,
    };
    const object = { metadata: { namespace, name, labels, annotations }, spec, status };
    const result = await writer.replaceStatus(SERVICE_IMPORTS, object, meta, signal);
    outcome.add(`ServiceImport ${imported.service}`, result);
    if (result.kind !== "written") return;
    this.#instructions.markReported(imported);
    if (error !== undefined && isNew) events.importFailed(existing, error);
  }

  /** Deletes a ServiceImport. While a finalizer holds it, it has no clusters, ports or addresses, and is not ready. */
  async remove(service: ServiceName, outcome: ReconcileOutcome, signal: AbortSignal): Promise<void> {
    const { writer } = this.#context;
    const found = this.find(service);
    if (!found?.isManaged) return;
    const { meta, spec, status } = found;
    const { namespace, name, labels, annotations } = meta;
    const emptied = {
      metadata: { namespace, name, labels, annotations },
      spec: { type: spec.type, ports: [] },
      status: {},
    };
    const object = `ServiceImport ${service}`;
    if (!meta.deleting)
      outcome.addUnlessGone(object, await writer.remove(SERVICE_IMPORTS, service, meta, signal));
    else if (status.clusters.length > 0)
      outcome.addUnlessGone(object, await writer.replaceStatus(SERVICE_IMPORTS, emptied, meta, signal));
    else if (items(spec.ports).length + items(spec.ips).length > 0)
      outcome.addUnlessGone(object, await writer.replace(SERVICE_IMPORTS, emptied, meta, signal));
  }

  forget(service: ServiceName): void {
    this.#endpoints.clear(service);
    this.#instructions.forget(service);
  }
}
