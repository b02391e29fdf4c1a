import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";

export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: string; readonly namespace?: string };
  readonly annotations: {
    readonly summary: string;
    readonly description: string;
    readonly runbook_url: string;
  };
}

interface RecordingRule {
  readonly record: string;
  readonly expr: string;
}

export type Rule = AlertRule | RecordingRule;

interface Manifest {
  readonly metadata: { readonly labels: Readonly<Record<string, string>> };
  readonly spec: { readonly groups?: readonly { readonly rules: readonly Rule[] }[] };
}

const FILE = new URL("../../deploy/components/monitoring/alerts.yaml", import.meta.url);

export const MONITORING_MANIFESTS: readonly Manifest[] = parseAllDocuments(readFileSync(FILE, "utf8")).map(
  (document) => {
    assert.deepEqual(document.errors, []);
    return document.toJS() as Manifest;
  },
);

export const RULES: readonly Rule[] = MONITORING_MANIFESTS.flatMap(({ spec }) => spec.groups ?? []).flatMap(
  ({ rules }) => rules,
);

export const ALERTS: readonly AlertRule[] = RULES.filter((rule) => "alert" in rule);
