import type { Clock } from "../../../runtime/clock.ts";
import type { Random } from "../../../runtime/random.ts";
import {
  alreadyExists,
  badRequest,
  conflict,
  forbidden,
  methodNotAllowed,
  namespaceTerminating,
  notFound,
} from "../errors.ts";
import { apiVersionOf, type KindDefinition, resourceOf } from "../kinds/definition.ts";
import { NAMESPACES, SERVICES } from "../kinds/resources.ts";
import type { ServiceAllocator } from "../kinds/service-allocation.ts";
import type { Service } from "../kinds/service-types.ts";
import type { Namespace } from "../kinds/types.ts";
import { withLastApplied } from "../merge/last-applied.ts";
import { apply, recordUpdate, type Writer } from "../merge/managed-fields.ts";
import { type Patch, patchObject } from "../merge/patch.ts";
import type { JsonObject, KubeObject, ManagedFieldsEntry, ObjectKey } from "../objects.ts";
import { convertTo, keyIn, type Served } from "../registry.ts";
import type { Revisions } from "../revisions.ts";
import { checkRules } from "../schema/cel-rules.ts";
import { applyDefaults } from "../schema/prune.ts";
import { validateSchema } from "../schema/validate.ts";
import type { DeleteOptions } from "../storage.ts";
import { FieldErrors } from "../validation/field-errors.ts";
import { validateMetadata } from "../validation/metadata.ts";
import { isRemovable, markDeleted } from "./deletion.ts";
import { readBody, type WriteContext } from "./read-body.ts";
import {
  changedObject,
  generatedName,
  isSameContent,
  newObject,
  timeText,
  updateGeneration,
  type WriteScope,
  withManagedFields,
} from "./server-fields.ts";

export interface WriterParts {
  readonly revisions: Revisions;
  readonly allocator: ServiceAllocator;
  readonly clock: Clock;
  readonly random: Random;
  /** Called synchronously after each write; `next` is undefined for a removal. */
  readonly onWrite: (
    definition: KindDefinition,
    next: KubeObject | undefined,
    old: KubeObject | undefined,
  ) => void;
}

interface Deletion {
  readonly object: KubeObject;
  /** False while finalizers or a kubelet delay the removal. */
  readonly removed: boolean;
}

/**
 * Writes objects in any version of their kind. Each write sets defaults, records the owners of fields, allocates addresses and
 * validates the object. All methods throw StatusError.
 */
export class ObjectWriter {
  readonly #parts: WriterParts;

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  create(served: Served, namespace: string | undefined, body: JsonObject, context: WriteContext): KubeObject {
    const { definition } = served;
    if (definition.custom?.terminating) throw methodNotAllowed(resourceOf(definition), "create");
    const read = readBody(body, served, context);
    checkKey(read, { namespace, name: read.metadata.name }, served);
    return this.#create(served, namespace, read, context);
  }

  replace(
    served: Served,
    key: ObjectKey,
    body: JsonObject,
    context: WriteContext,
    scope: WriteScope,
  ): KubeObject {
    const read = readBody(body, served, context);
    checkKey(read, key, served);
    return this.#update(served, this.#find(served, key), read, context, scope);
  }

  patch(served: Served, key: ObjectKey, patch: Patch, context: WriteContext, scope: WriteScope): KubeObject {
    const old = this.#find(served, key);
    const read = readBody(patchObject(convertTo(served, old), patch, served.version.schema), served, context);
    return this.#update(served, old, read, context, scope);
  }

  /** Server-side apply. */
  apply(
    served: Served,
    key: ObjectKey,
    body: JsonObject,
    context: WriteContext,
    scope: WriteScope,
    force: boolean,
  ): { readonly object: KubeObject; readonly created: boolean } {
    const read = readBody(body, served, context, true);
    checkKey(read, key, served);
    if (read.metadata.managedFields?.length) throw badRequest("metadata.managedFields must be nil");
    const { namespace, name } = key;
    const config = { ...read, metadata: { ...read.metadata, name, ...(namespace ? { namespace } : {}) } };
    const writer = this.#writer(served, context, scope);
    const old = this.#lookup(served, key);
    if (!old && scope !== "") throw notFound(resourceOf(served.definition), name);
    const blank = { apiVersion: read.apiVersion, kind: read.kind, metadata: { name } } as KubeObject;
    const live = old ? convertTo(served, old) : blank;
    const applied = apply(live, config, served.version, writer, force);
    const next = withLastApplied(applied.object, body, context.manager);
    const object = old
      ? this.#update(served, old, next, context, scope, applied.managedFields)
      : this.#create(served, namespace, next, context, applied.managedFields);
    return { object, created: old === undefined };
  }

  delete(served: Served, key: ObjectKey, options: DeleteOptions): Deletion {
    const { definition } = served;
    const old = this.#find(served, key);
    const { uid, resourceVersion, name } = old.metadata;
    const { preconditions = {} } = options;
    if (
      (preconditions.uid ?? uid) !== uid ||
      (preconditions.resourceVersion ?? resourceVersion) !== resourceVersion
    )
      throw conflict(resourceOf(definition), name, "the object is not the one of the preconditions");
    if (resourceOf(definition) === NAMESPACES && (name === "default" || name.startsWith("kube-")))
      throw forbidden(NAMESPACES, name, "this namespace may not be deleted");
    const next = markDeleted(old, definition, options, this.#parts.clock.wall());
    const removed = isRemovable(next);
    if (options.dryRun || isSameContent(next, old)) return { object: convertTo(served, old), removed };
    return { object: convertTo(served, this.#write(definition, next, old)), removed };
  }

  finalizeNamespace(served: Served, name: string, finalizers: readonly string[]): KubeObject {
    const old = this.#find(served, { name }) as Namespace;
    const next: Namespace = { ...old, spec: finalizers.length > 0 ? { finalizers } : {} };
    return this.#write(served.definition, next, old);
  }

  #create(
    served: Served,
    namespace: string | undefined,
    read: KubeObject,
    context: WriteContext,
    applied?: readonly ManagedFieldsEntry[],
  ): KubeObject {
    const { definition, version } = served;
    const { generateName = "" } = read.metadata;
    const isGenerated = read.metadata.name === "" && generateName !== "";
    const name = isGenerated ? generatedName(generateName, this.#parts.random) : read.metadata.name;
    const namespaceField = definition.namespaced && namespace !== undefined ? { namespace } : {};
    if (definition.namespaced) this.#checkNamespaceOpen(definition, name, namespace ?? "");
    const { status, ...rest } = {
      ...read,
      metadata: { ...read.metadata, name, ...namespaceField },
    } as KubeObject & JsonObject;
    const given = version.hasStatus || status === undefined ? rest : { ...rest, status };
    const defaulted = applyDefaults(given as JsonObject, version.schema);
    const draft = newObject(defaulted as JsonObject & KubeObject, definition, this.#nowText());
    const owners = applied ?? recordUpdate(undefined, draft, version, this.#writer(served, context, ""));
    const next = this.#prepare(served, withManagedFields(draft, owners), undefined);
    if (this.#lookup(served, next.metadata)) throw alreadyExists(resourceOf(definition), name);
    context.admit?.();
    return convertTo(served, context.dryRun ? next : this.#write(definition, next, undefined));
  }

  #update(
    served: Served,
    old: KubeObject,
    read: KubeObject,
    context: WriteContext,
    scope: WriteScope,
    applied?: readonly ManagedFieldsEntry[],
  ): KubeObject {
    const { definition, version } = served;
    const { uid, resourceVersion } = read.metadata;
    const isOther = (uid || old.metadata.uid) !== old.metadata.uid;
    if (isOther || (resourceVersion || old.metadata.resourceVersion) !== old.metadata.resourceVersion)
      throw conflict(resourceOf(definition), old.metadata.name);
    const live = convertTo(served, old);
    const changed = changedObject(read, live, version.hasStatus, scope) as KubeObject & JsonObject;
    const draft = applyDefaults(changed, version.schema) as JsonObject & KubeObject;
    const owners = applied ?? recordUpdate(live, draft, version, this.#writer(served, context, scope));
    const next = updateGeneration(this.#prepare(served, withManagedFields(draft, owners), old), old);
    if (isSameContent(next, old)) return live;
    context.admit?.();
    return convertTo(served, context.dryRun ? next : this.#write(definition, next, old));
  }

  /** Sets the fields that the server controls, and validates the object. */
  #prepare({ definition, version }: Served, draft: KubeObject, old: KubeObject | undefined): KubeObject {
    const { rules, custom, group, kind, storage } = definition;
    const prepared = rules.prepare?.(draft, old) ?? draft;
    const errors = new FieldErrors();
    validateMetadata(prepared, definition, errors, old);
    const json = prepared as KubeObject & JsonObject;
    if (custom) {
      validateSchema(json, version.schema, "", errors, old as JsonObject | undefined);
      if (errors.isEmpty) checkRules(json, version.schema, "", errors, old as JsonObject | undefined);
    }
    rules.validate?.(prepared, errors, old);
    errors.throwIfAny(kind, group, prepared.metadata.name);
    const isService = resourceOf(definition) === SERVICES;
    const next = isService
      ? this.#parts.allocator.allocate(prepared as Service, old as Service | undefined)
      : prepared;
    return { ...next, apiVersion: apiVersionOf(group, storage.name) };
  }

  #writer(
    { definition, version }: Served,
    { manager, subresource }: WriteContext,
    scope: WriteScope,
  ): Writer {
    const apiVersion = apiVersionOf(definition.group, version.name);
    return { manager, apiVersion, subresource: subresource ?? scope, time: this.#nowText() };
  }

  #checkNamespaceOpen(definition: KindDefinition, name: string, namespace: string): void {
    const found: Namespace | undefined = this.#parts.revisions.get(NAMESPACES, { name: namespace });
    if (!found) throw notFound(NAMESPACES, namespace);
    if (found.metadata.deletionTimestamp !== undefined)
      throw namespaceTerminating(resourceOf(definition), name, namespace);
  }

  #lookup({ definition }: Served, key: ObjectKey): KubeObject | undefined {
    return this.#parts.revisions.get(resourceOf(definition), keyIn(definition, key));
  }

  #find(served: Served, key: ObjectKey): KubeObject {
    const found = this.#lookup(served, key);
    if (!found) throw notFound(resourceOf(served.definition), key.name);
    return found;
  }

  /** Stores the object, or removes it if this write deletes its last finalizer. */
  #write(definition: KindDefinition, next: KubeObject, old: KubeObject | undefined): KubeObject {
    const { revisions, onWrite } = this.#parts;
    const isRemoved = isRemovable(next);
    const written = isRemoved
      ? revisions.remove(resourceOf(definition), next)
      : revisions.put(resourceOf(definition), next);
    onWrite(definition, isRemoved ? undefined : written, old);
    return written;
  }

  #nowText(): string {
    return timeText(this.#parts.clock.wall());
  }
}

/** The name and namespace in the body must equal those in the path. */
function checkKey({ metadata }: KubeObject, { namespace, name }: ObjectKey, { definition }: Served): void {
  if ((metadata.name || name) !== name)
    throw badRequest(
      `the name of the object (${metadata.name}) does not match the name on the URL (${name})`,
    );
  if (definition.namespaced && (metadata.namespace || namespace) !== namespace)
    throw badRequest("the namespace of the provided object does not match the namespace sent on the request");
}
