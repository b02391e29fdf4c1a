import type { Json, KubeObject } from "../objects.ts";
import type { Schema } from "../schema/schema.ts";
import type { FieldErrors } from "../validation/field-errors.ts";
import type { NameRule } from "../validation/names.ts";

/** A column of `kubectl get`. */
export interface Column {
  readonly name: string;
  readonly type: string;
  /** A column with a priority above 0 is shown only with `-o wide`. */
  readonly priority: number;
  /** @param nowMs wall clock */
  cell(object: KubeObject, nowMs: number): Json;
}

/** Paths of the fields that the scale subresource reads and writes, such as `spec.replicas`. */
export interface ScalePaths {
  readonly specReplicas: string;
  readonly statusReplicas: string;
  /** Field with the selector as text. Default: the LabelSelector in `spec.selector`. */
  readonly labelSelector?: string;
}

export interface KindVersion {
  readonly name: string;
  readonly schema: Schema;
  readonly columns: readonly Column[];
  /** Whether the status is a subresource. */
  readonly hasStatus: boolean;
  readonly scale?: ScalePaths;
}

/** Behaviour of a kind in addition to its schema. All functions are pure. */
export interface KindRules {
  /** Default: a DNS subdomain. */
  readonly nameRule?: NameRule;
  /** Sets the fields that the server controls. */
  prepare?(next: KubeObject, old: KubeObject | undefined): KubeObject;
  validate?(object: KubeObject, errors: FieldErrors, old: KubeObject | undefined): void;
  /** Time that a deletion waits for the kubelet. */
  graceSeconds?(object: KubeObject, requested: number | undefined): number;
}

export interface KindDefinition {
  readonly group: string;
  readonly kind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  /** Whether `metadata.generation` counts changes outside metadata and status. */
  readonly hasGeneration: boolean;
  /** Served versions, with the preferred one first. */
  readonly versions: readonly KindVersion[];
  /** The version in which objects are stored. It need not be one of the served versions. */
  readonly storage: KindVersion;
  readonly rules: KindRules;
  /** State of the CustomResourceDefinition; absent for built-in kinds. */
  readonly custom?: { readonly uid: string; readonly terminating: boolean };
}

/** Returns the name of a resource, such as `services` or `deployments.apps`. */
export function resourceOf({ plural, group }: Pick<KindDefinition, "plural" | "group">): string {
  return group === "" ? plural : `${plural}.${group}`;
}

/** Returns an apiVersion, such as `v1` or `apps/v1`. */
export function apiVersionOf(group: string, version: string): string {
  return group === "" ? version : `${group}/${version}`;
}
