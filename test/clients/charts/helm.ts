import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { installFromConda } from "../../cluster/programs/conda.ts";
import { type Manifest, parseManifests } from "../../support/manifests.ts";
import type { Kubectl } from "../kubectl.ts";

const VERSIONS = { 3: "3.19.0", 4: "4.2.0" } as const;

/** Returns the path of Helm, and installs it on first use. */
export async function findHelm(major: keyof typeof VERSIONS): Promise<string> {
  return `${await installFromConda("kubernetes-helm", VERSIONS[major])}/helm`;
}

interface RenderOptions {
  readonly chart?: string;
  readonly namespace?: string;
  readonly flags?: readonly string[];
}

/** Runs `helm template`, by default for the chart `causeway`. */
export async function render(
  helm: Kubectl,
  values: unknown,
  options: RenderOptions = {},
): Promise<Manifest[]> {
  const { chart = "deploy/charts/causeway", namespace = "causeway-system", flags = [] } = options;
  const command = `template causeway --namespace ${namespace} --kube-version 1.34.0 --values -`;
  return parseManifests(await helm.ok(command, [chart, ...flags], { input: JSON.stringify(values) }));
}

export function idOf({ kind, metadata }: Manifest): string {
  return `${kind}/${metadata.name}`;
}

/** Returns the field with a path such as `spec.ports.0.name`. */
export function fieldOf(value: unknown, path: string): unknown {
  return path
    .split(".")
    .reduce((parent, key) => (parent as Record<string, unknown> | undefined)?.[key], value);
}

/** @param id such as `Deployment/causeway` */
export function objectOf(objects: readonly Manifest[], id: string): Manifest {
  return objects.find((object) => idOf(object) === id) ?? assert.fail(`There is no ${id}`);
}

/** Evaluates a Go template with Sprig's functions, which Helm has in common with Argo CD. @returns the result, parsed as YAML */
export async function evaluateTemplate(helm: Kubectl, template: string, context: object): Promise<unknown> {
  using chart = mkdtempDisposableSync(`${tmpdir()}/causeway-template-`);
  mkdirSync(`${chart.path}/templates`);
  writeFileSync(`${chart.path}/Chart.yaml`, "{apiVersion: v2, name: template, version: 1.0.0}");
  writeFileSync(`${chart.path}/templates/result.yaml`, `{{ with .Values }}\n${template}\n{{ end }}`);
  return (await render(helm, context, { chart: chart.path }))[0];
}
