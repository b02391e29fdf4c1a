import type { Clock } from "../../runtime/clock.ts";
import type { Random } from "../../runtime/random.ts";
import { CrdController } from "./crd-controller.ts";
import { notFound } from "./errors.ts";
import { EventExpiry } from "./event-expiry.ts";
import type { CustomResourceDefinition } from "./kinds/crd-types.ts";
import { type KindDefinition, resourceOf } from "./kinds/definition.ts";
import { CUSTOM_RESOURCE_DEFINITIONS, EVENTS, NAMESPACES, SERVICES } from "./kinds/resources.ts";
import type { ServiceAllocator } from "./kinds/service-allocation.ts";
import type { Service } from "./kinds/service-types.ts";
import type { Draft, JsonObject, KubeObject, ObjectKey, ResourceName } from "./objects.ts";
import { convertTo, infoOf, keyIn, type Registry, type Served } from "./registry.ts";
import type { Revisions } from "./revisions.ts";
import { matcherOf } from "./selectors.ts";
import type { StoredState } from "./stored-state.ts";
import { ObjectWriter } from "./write/object-writer.ts";
import type { WriteContext } from "./write/read-body.ts";
import { timeText, type WriteScope } from "./write/server-fields.ts";

export interface ObjectEvent<T extends KubeObject = KubeObject> {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly resource: ResourceName<T>;
  /** For DELETED, the last state with the resource version of the deletion. */
  readonly object: T;
  /** Absent for ADDED. */
  readonly previous?: T;
}

export interface Selection {
  /** Default: all namespaces. */
  readonly namespace?: string | undefined;
  /** Such as `app=web,tier in (a, b),!legacy`. */
  readonly labelSelector?: string | undefined;
  /** Such as `spec.nodeName=n1,metadata.name!=x`. */
  readonly fieldSelector?: string | undefined;
}

export interface WriteOptions {
  /** Name of the field manager in managedFields. */
  readonly manager?: string;
  readonly dryRun?: boolean;
}

export interface DeleteOptions extends WriteOptions {
  readonly propagationPolicy?: "Orphan" | "Background" | "Foreground" | undefined;
  /** 0 removes a Pod without waiting for its kubelet. */
  readonly gracePeriodSeconds?: number;
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
}

export interface ResourceInfo {
  readonly resource: ResourceName;
  readonly namespaced: boolean;
}

export interface StorageParts {
  readonly registry: Registry;
  readonly revisions: Revisions;
  readonly allocator: ServiceAllocator;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Reads and writes objects, both for HTTP requests and for controllers and tests in this process. Writes are synchronous, and
 * throw StatusError. Defaulting, validation and conflict checks are the same for all callers. Objects are deeply frozen JSON.
 */
export class Storage {
  readonly registry: Registry;
  readonly revisions: Revisions;
  readonly writer: ObjectWriter;
  readonly #allocator: ServiceAllocator;
  readonly #clock: Clock;
  readonly #crds: CrdController;
  readonly #expiry: EventExpiry;

  constructor({ registry, revisions, allocator, clock, random }: StorageParts) {
    this.registry = registry;
    this.revisions = revisions;
    this.#allocator = allocator;
    this.#clock = clock;
    this.#crds = new CrdController(this, registry, () => timeText(clock.wall()));
    this.#expiry = new EventExpiry(this, clock);
    const onWrite = this.#onWrite.bind(this);
    this.writer = new ObjectWriter({ revisions, allocator, clock, random, onWrite });
  }

  get revision(): number {
    return this.revisions.revision;
  }

  /** Wall clock. */
  nowMs(): number {
    return this.#clock.wall();
  }

  resources(): readonly ResourceInfo[] {
    return [...this.registry.kinds()].map(infoOf);
  }

  /** @returns undefined if the server does not have the kind */
  resourceOf(apiVersion: string, kind: string): ResourceInfo | undefined {
    const definition = this.registry.ofKind(apiVersion, kind);
    return definition && infoOf(definition);
  }

  get<T extends KubeObject>(resource: ResourceName<T>, key: ObjectKey): T | undefined {
    return this.revisions.get(resource, keyIn(this.#storageVersionOf(resource).definition, key)) as
      | T
      | undefined;
  }

  /** @throws StatusError NotFound */
  read(served: Served, key: ObjectKey): KubeObject {
    const { definition } = served;
    const object = this.revisions.get(resourceOf(definition), keyIn(definition, key));
    if (!object) throw notFound(resourceOf(definition), key.name);
    return convertTo(served, object);
  }

  /** Sorted by namespace, then name. */
  list<T extends KubeObject>(resource: ResourceName<T>, selection: Selection = {}): readonly T[] {
    this.#storageVersionOf(resource);
    return [...this.revisions.values(resource, selection.namespace)].filter(matcherOf(selection)) as T[];
  }

  create<T extends KubeObject>(resource: ResourceName<T>, object: Draft<T>, options: WriteOptions = {}): T {
    const { namespace } = object.metadata;
    return this.writer.create(
      this.#storageVersionOf(resource),
      namespace,
      object as unknown as JsonObject,
      contextOf(options),
    ) as T;
  }

  /** Replaces everything except the status. If `metadata.resourceVersion` is set, it must be the current one. */
  update<T extends KubeObject>(resource: ResourceName<T>, object: Draft<T>, options: WriteOptions = {}): T {
    return this.#replace(resource, object, options, "") as T;
  }

  updateStatus<T extends KubeObject>(
    resource: ResourceName<T>,
    object: Draft<T>,
    options: WriteOptions = {},
  ): T {
    return this.#replace(resource, object, options, "status") as T;
  }

  /** JSON merge patch (RFC 7386). */
  patch<T extends KubeObject>(
    resource: ResourceName<T>,
    key: ObjectKey,
    body: JsonObject,
    options: WriteOptions = {},
  ): T {
    return this.#patch(resource, key, body, options, "") as T;
  }

  /** JSON merge patch of the status: `{ status: … }`. */
  patchStatus<T extends KubeObject>(
    resource: ResourceName<T>,
    key: ObjectKey,
    body: JsonObject,
    options: WriteOptions = {},
  ): T {
    return this.#patch(resource, key, body, options, "status") as T;
  }

  /** @returns the object's last state, or its current state if finalizers or a kubelet delay the removal */
  delete<T extends KubeObject>(resource: ResourceName<T>, key: ObjectKey, options: DeleteOptions = {}): T {
    return this.writer.delete(this.#storageVersionOf(resource), key, options).object as T;
  }

  /** Replaces `spec.finalizers` of a Namespace. A terminating namespace without finalizers is removed. */
  finalizeNamespace(name: string, finalizers: readonly string[]): void {
    this.writer.finalizeNamespace(this.#storageVersionOf(NAMESPACES), name, finalizers);
  }

  /**
   * Reports changes of one or all kinds in order, each in a microtask after its write. An exception in the listener ends the process.
   * @param options `initial: true` reports the present objects as ADDED first
   */
  subscribe<T extends KubeObject>(
    resource: ResourceName<T> | undefined,
    listener: (event: ObjectEvent<T>) => void,
    options: { readonly initial?: boolean } = {},
  ): Disposable {
    return this.revisions.subscribe(
      (event: ObjectEvent) => {
        if (resource === undefined || event.resource === resource) listener(event as ObjectEvent<T>);
      },
      options.initial ? { resource } : undefined,
    );
  }

  /** Returns a snapshot of all objects, which another server can load with {@link restore}. */
  state(): StoredState {
    const objects = [...this.revisions.all()].map(([resource, object]) => ({ resource, object }));
    return { revision: this.revisions.revision, objects };
  }

  /** Loads the objects of another server before the first write. Objects of unknown kinds are omitted. */
  restore({ revision, objects }: StoredState): void {
    for (const { resource, object } of objects)
      if (resource === CUSTOM_RESOURCE_DEFINITIONS)
        this.#crds.onDefinitionWritten(object as CustomResourceDefinition, undefined);
    const known = objects.filter(({ resource }) => this.registry.find(resource) !== undefined);
    this.revisions.restore(
      revision,
      known.map(({ resource, object }) => [resource, object] as const),
    );
    for (const service of this.revisions.values(SERVICES))
      this.#allocator.track(service as Service, undefined);
  }

  #replace(resource: string, object: Draft, options: WriteOptions, scope: WriteScope): KubeObject {
    const { name = "", namespace } = object.metadata;
    const body = object as unknown as JsonObject;
    return this.writer.replace(
      this.#storageVersionOf(resource),
      { name, namespace },
      body,
      contextOf(options),
      scope,
    );
  }

  #patch(
    resource: string,
    key: ObjectKey,
    body: JsonObject,
    options: WriteOptions,
    scope: WriteScope,
  ): KubeObject {
    return this.writer.patch(
      this.#storageVersionOf(resource),
      key,
      { kind: "merge", body },
      contextOf(options),
      scope,
    );
  }

  #onWrite(definition: KindDefinition, next: KubeObject | undefined, old: KubeObject | undefined): void {
    const resource = resourceOf(definition);
    if (resource === EVENTS && next) this.#expiry.onEventWritten();
    else if (resource === SERVICES)
      this.#allocator.track(next as Service | undefined, old as Service | undefined);
    else if (resource === CUSTOM_RESOURCE_DEFINITIONS)
      this.#crds.onDefinitionWritten(
        next as CustomResourceDefinition | undefined,
        old as CustomResourceDefinition | undefined,
      );
    else if (definition.custom && next === undefined) this.#crds.onObjectRemoved(definition);
  }

  #storageVersionOf(resource: string): Served {
    const definition = this.registry.find(resource);
    if (!definition) throw notFound("resources", resource);
    return { definition, version: definition.storage };
  }
}

/** Returns the context of a write by a caller in this process. Unknown fields are dropped without a warning. */
function contextOf({ manager = "kube-controller-manager", dryRun = false }: WriteOptions): WriteContext {
  return { manager, dryRun, fieldValidation: "Ignore", warn: () => {} };
}
