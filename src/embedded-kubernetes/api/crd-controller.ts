import { CLEANUP_FINALIZER } from "./kinds/crd.ts";
import type { CustomResourceDefinition } from "./kinds/crd-types.ts";
import { customKind } from "./kinds/custom.ts";
import { type KindDefinition, resourceOf } from "./kinds/definition.ts";
import { CUSTOM_RESOURCE_DEFINITIONS as CRDS } from "./kinds/resources.ts";
import type { ResourceName } from "./objects.ts";
import type { Registry } from "./registry.ts";
import type { Storage } from "./storage.ts";

const DEFINITIONS: ResourceName<CustomResourceDefinition> = CRDS;
const MANAGER = { manager: "kube-apiserver" };

/**
 * Serves the kinds that CustomResourceDefinitions define, and deletes the objects of a kind before its definition. The storage
 * calls this controller during a write, so that a new kind is already served when the client receives the response.
 */
export class CrdController {
  readonly #storage: Storage;
  readonly #registry: Registry;
  readonly #nowText: () => string;

  constructor(storage: Storage, registry: Registry, nowText: () => string) {
    this.#storage = storage;
    this.#registry = registry;
    this.#nowText = nowText;
  }

  onDefinitionWritten(
    next: CustomResourceDefinition | undefined,
    old: CustomResourceDefinition | undefined,
  ): void {
    if (!next) {
      if (old) this.#registry.remove(old.metadata.name);
      return;
    }
    this.#registry.set(customKind(next));
    queueMicrotask(() => this.#reconcile(next.metadata.name));
  }

  /** Removes the definition if it is being deleted and its last object was removed. */
  onObjectRemoved(definition: KindDefinition): void {
    if (definition.custom?.terminating) queueMicrotask(() => this.#reconcile(resourceOf(definition)));
  }

  #reconcile(name: string): void {
    const crd = this.#storage.get(DEFINITIONS, { name });
    if (crd?.metadata.deletionTimestamp !== undefined) this.#finish(crd);
    else if (crd && !crd.status?.conditions?.length) this.#establish(crd);
  }

  #establish(crd: CustomResourceDefinition): void {
    const lastTransitionTime = this.#nowText();
    const condition = (type: string, reason: string, message: string) =>
      ({ type, status: "True", reason, message, lastTransitionTime }) as const;
    const conditions = [
      condition("NamesAccepted", "NoConflicts", "no conflicts found"),
      condition("Established", "InitialNamesAccepted", "the initial names have been accepted"),
    ];
    const storedVersions = crd.status?.storedVersions ?? [];
    const status = { acceptedNames: crd.spec.names, conditions, storedVersions };
    this.#storage.updateStatus(DEFINITIONS, { ...crd, status }, MANAGER);
  }

  /** Deletes the remaining objects. If there are none, removes the finalizer, which also removes the definition. */
  #finish(crd: CustomResourceDefinition): void {
    const { name, finalizers = [] } = crd.metadata;
    if (!finalizers.includes(CLEANUP_FINALIZER)) return;
    for (const { metadata } of this.#storage.list(name))
      if (metadata.deletionTimestamp === undefined) this.#storage.delete(name, metadata);
    if (this.#storage.list(name).length > 0) return;
    const others = finalizers.filter((finalizer) => finalizer !== CLEANUP_FINALIZER);
    this.#storage.update(DEFINITIONS, { ...crd, metadata: { ...crd.metadata, finalizers: others } }, MANAGER);
  }
}
