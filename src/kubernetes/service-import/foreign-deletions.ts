import { isRecent } from "../../model/member.ts";
import { isServiceName, namespaceOf, type ServiceName } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { ownerOf } from "../informer/slice-owner.ts";
import type { ObjectMeta } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { importOf } from "./derived-service.ts";

/**
 * Delay before a deletion is reported. Objects that are deleted with their namespace must not be reported, and the watch event of
 * the namespace may arrive late.
 */
const NAMESPACE_DELAY_MS = 1_000;
const MAX_REPORTED = 20;

interface Deletion {
  /** Kind and name of the deleted object. */
  readonly object: string;
  readonly atMs: number;
}

/**
 * Reports when another client deletes an object of an import. The controller restores the object, so without this report the
 * cause of a short outage would be invisible.
 */
export class ForeignDeletions {
  readonly #context: ControllerContext;
  readonly #last = new Map<ServiceName, Deletion>();

  constructor(context: ControllerContext) {
    this.#context = context;
    const { imports, services, slices } = context.informers;
    imports.onChange((key, next, previous) => {
      if (!next && previous?.isManaged) void this.#check(key, "ServiceImport", previous.meta);
    });
    services.onChange((_key, next, previous) => {
      if (!next && previous?.isManaged) void this.#check(importOf(previous), "Service", previous.meta);
    });
    slices.onChange((_key, next, previous) => {
      if (next || !previous?.isManaged) return;
      const owner = ownerOf(previous);
      if (owner.kind === "import") void this.#check(owner.key, "EndpointSlice", previous.meta);
    });
  }

  warnings(): readonly ClusterWarning[] {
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
