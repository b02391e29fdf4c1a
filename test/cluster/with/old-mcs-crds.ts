import assert from "node:assert/strict";
import { type Manifest, readManifests } from "../../support/manifests.ts";

/** Fields that the CRDs in Karmada's chart lack. */
const NEWER_FIELDS = {
  serviceexports: ["spec"],
  serviceimports: [
    "spec.ipFamilies",
    "spec.internalTrafficPolicy",
    "spec.trafficDistribution",
    "status.conditions",
    "status.endpointSliceObjects",
  ],
};

interface Schema {
  readonly properties: Record<string, Schema>;
  maxItems?: number;
}

interface CrdSpec {
  readonly versions: readonly {
    readonly name: string;
    readonly schema: { readonly openAPIV3Schema: Schema };
  }[];
}

/** Returns the CRDs of ServiceExport and ServiceImport with only the version, fields and single address that Karmada's copies have. */
export function oldMcsCrds(): Manifest[] {
  return Object.entries(NEWER_FIELDS).map(([plural, fields]) => {
    const file = new URL(`../../../deploy/crds/multicluster.x-k8s.io_${plural}.yaml`, import.meta.url);
    const { apiVersion, kind, metadata, spec } = readManifests(file)[0] as Manifest & { spec: CrdSpec };
    const version = spec.versions.find(({ name }) => name === "v1alpha1")!;
    for (const field of fields) removeField(version.schema.openAPIV3Schema, field.split("."));
    const ips = version.schema.openAPIV3Schema.properties.spec?.properties.ips;
    if (ips !== undefined) ips.maxItems = 1;
    const oldSpec = { ...spec, versions: [{ ...version, storage: true }] };
    return { apiVersion, kind, metadata: { name: metadata.name }, spec: oldSpec } as unknown as Manifest;
  });
}

function removeField({ properties }: Schema, [name = "", ...rest]: readonly string[]): void {
  const field = properties[name] ?? assert.fail(`The CRD has no field ${name}`);
  if (rest.length > 0) removeField(field, rest);
  else delete properties[name];
}
