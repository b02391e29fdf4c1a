import { isRecent } from "../../model/member.ts";
import { isServiceName, namespaceOf, type ServiceName } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { listText } from "../../text/printable.ts";
import type { Informer } from "../informer/informer.ts";
import { ownerOf } from "../informer/slice-owner.ts";
import { keyOf } from "../objects/resources.ts";
import type { ObjectMeta } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { importOf } from "./derived-service.ts";

/**
 * Delay before a deletion is reported. Objects that are deleted with their namespace must not be reported, and the watch event of
 * the namespace may arrive late.
 */
const NAMESPACE_DELAY_MS = 1_000;
const MAX_REPORTED = 20;
const MAX_FINALIZERS = 3;

interface HeldObject {
  readonly service: ServiceName;
  readonly kind: string;
  readonly meta: ObjectMeta;
}

interface Deletion {
  /** Kind and name of the deleted object. */
  readonly object: string;
  readonly atMs: number;
}

/**
 * Reports when another client deletes an object of an import. The controller restores the object, so without this report the
 * cause of a short outage would be invisible. It also reports the deleted objects that a finalizer holds.
 */
export class ForeignDeletions {
  readonly #context: ControllerContext;
  readonly #last = new Map<ServiceName, Deletion>();
  /** By uid. */
  readonly #held = new Map<string, HeldObject>();

  constructor(context: ControllerContext) {
    this.#context = context;
    const { imports, services, slices } = context.informers;
    this.#watch("ServiceImport", imports, ({ meta }) => keyOf(meta));
    this.#watch("Service", services, importOf);
    this.#watch("EndpointSlice", slices, (slice) => {
      const owner = ownerOf(slice);
      return owner.kind === "import" ? owner.key : undefined;
    });
  }

  warnings(): readonly ClusterWarning[] {
    return [...this.#heldWarnings(), ...this.#deletionWarnings()];
  }

  #watch<T extends { readonly meta: ObjectMeta; readonly isManaged: boolean }>(
    kind: string,
    informer: Informer<T>,
    serviceOf: (object: T) => string | undefined,
  ): void {
    const recordIfHeld = (object: T): void => {
      const { meta, isManaged } = object;
      const service = isManaged && meta.deleting ? serviceOf(object) : undefined;
      if (service !== undefined && isServiceName(service)) this.#held.set(meta.uid, { service, kind, meta });
    };
    for (const object of informer.values()) recordIfHeld(object);
    informer.onChange((_key, next, previous) => {
      if (previous !== undefined) this.#held.delete(previous.meta.uid);
      if (next !== undefined) recordIfHeld(next);
      else if (previous?.isManaged) void this.#check(serviceOf(previous), kind, previous.meta);
    });
  }

  #heldWarnings(): Iterable<ClusterWarning> {
    return this.#held
      .values()
      .filter(({ service, meta }) => this.#isImported(service) && !this.#context.writer.hasDeleted(meta.uid))
      .take(MAX_REPORTED)
      .map(({ service, kind, meta }) => ({
        reason: "ObjectDeleted",
        object: service,
        message: `${kind} ${meta.name} is deleted, and the finalizer ${listText(meta.finalizers ?? [], MAX_FINALIZERS)} holds it. The daemon keeps it up to date, and creates it again once it is gone`,
      }));
  }

  #deletionWarnings(): readonly ClusterWarning[] {
    const nowMs = this.#context.clock.wall();
    return [...this.#last]
      .filter(([service, { atMs }]) => isRecent(atMs, nowMs) && this.#isImported(service))
      .map(([service, { object, atMs }]) => ({
        reason: "ObjectDeleted",
        object: service,
        message: `Another client deleted ${object} at ${new Date(atMs).toISOString()}, and the daemon creates it again. The API server's audit log names the client, often a GitOps tool that prunes`,
      }));
  }

  async #check(service: string | undefined, kind: string, meta: ObjectMeta): Promise<void> {
    const { clock, groupedLog, isLeader, writer } = this.#context;
    // Ignore objects that Causeway deleted itself; only the leader knows which these are. Also ignore objects whose owner
    // Causeway deleted, because the garbage collector deletes them.
    if (!isLeader() || [meta, ...meta.owners].some(({ uid }) => writer.hasDeleted(uid))) return;
    if (service === undefined || !isServiceName(service) || !this.#isImported(service)) return;
    const atMs = clock.wall();
    await clock.sleep(NAMESPACE_DELAY_MS);
    if (!this.#isImported(service)) return;
    groupedLog.log(
      "warn",
      "another client deleted objects of imported services; creating them again",
      service,
      { kind },
    );
    const isConsequence = atMs - (this.#last.get(service)?.atMs ?? 0) < NAMESPACE_DELAY_MS;
    if (isConsequence) return;
    this.#last.delete(service);
    this.#last.set(service, { object: `${kind} ${meta.name}`, atMs });
    if (this.#last.size > MAX_REPORTED) this.#last.delete(this.#last.keys().next().value!);
  }

  #isImported(service: ServiceName): boolean {
    return (
      this.#context.resolver.table.get(service) !== undefined &&
      this.#context.local.namespaceState(namespaceOf(service)) === "present"
    );
  }
}
