/**
 * Recognises objects that were copied from another import, for example by restoring a backup into another namespace. Their
 * addresses and annotations describe the original. The names that Causeway generates reveal them, because they contain a hash of
 * the original's namespace and name.
 */
import { type ClusterId, isServiceName, namespaceOf, type ServiceName } from "../../model/names.ts";
import { DERIVED_SERVICE_ANNOTATION, IMPORT_ANNOTATION } from "../../model/well-known-labels.ts";
import { derivedServiceName, sliceNamePrefix } from "../../resolve/outputs/object-names.ts";
import { keyOf } from "./resources.ts";
import type { EndpointSliceObject, ServiceImportObject, ServiceObject } from "./types.ts";

const GENERATED_SLICE_NAME = /^causeway-[0-9a-v]{10}-/;

/** A copy with another name does not count: a user has made it on purpose. */
export function isCopiedService(service: ServiceObject | undefined): boolean {
  const original = service?.isManaged ? service.meta.annotations[IMPORT_ANNOTATION] : undefined;
  return (
    original !== undefined &&
    isServiceName(original) &&
    namespaceOf(original) !== service?.meta.namespace &&
    derivedServiceName(original) === service?.meta.name
  );
}

export function isCopiedImport({ meta }: ServiceImportObject): boolean {
  const [derived, key] = [meta.annotations[DERIVED_SERVICE_ANNOTATION], keyOf(meta)];
  return derived !== undefined && isServiceName(key) && derived !== derivedServiceName(key);
}

/** @param service and `cluster` as the labels of the slice name them */
export function isCopiedSlice(
  { meta: { name }, addressType }: EndpointSliceObject,
  service: ServiceName,
  cluster: ClusterId,
): boolean {
  return (
    addressType !== "other" &&
    GENERATED_SLICE_NAME.test(name) &&
    !name.startsWith(sliceNamePrefix(service, cluster, addressType))
  );
}
