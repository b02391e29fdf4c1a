import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { DASHBOARDS } from "../../deploy/dashboards/generate.ts";
import { COUNTERS, GAUGES, HISTOGRAMS } from "../../src/http/metrics/metric-list.ts";
import { kindOf, PROBLEMS, runbookOf } from "../../src/model/problems.ts";
import { MANUAL_ROUTING } from "../clients/monitoring/routings.ts";
import { causeway } from "../support/run-command.ts";
import { ALERTS, MONITORING_MANIFESTS, RULES } from "./alerts.ts";
import { DASHBOARD_QUERIES, readDashboard } from "./dashboard-queries.ts";
import { withCriticalCase, withNextSteps } from "./runbook-steps.ts";
import { RUNBOOKS } from "./runbooks.ts";

/** Labels that Prometheus or a query adds to the daemon's metrics. */
const ADDED = ["cluster", "pod", "instance", "job", "minor"];

const LABELS = new Map<string, readonly string[]>([
  ...[...GAUGES, ...COUNTERS].map(({ name, labels = [] }) => [name, labels] as const),
  ...HISTOGRAMS.map(({ name }) => [`${name}_bucket`, ["le"]] as const),
  ...RULES.filter((rule) => "record" in rule).map(
    ({ record }) => [record, ["state", "code", "service_name"]] as const,
  ),
]);

test("alerts and dashboards use only metrics and labels that the daemon has", () => {
  for (const query of [...RULES.map(({ expr }) => expr), ...DASHBOARD_QUERIES]) {
    const known = [...query.matchAll(/causeway[_:][\w:]+/g)].flatMap(
      ([name]) => LABELS.get(name) ?? assert.fail(name),
    );
    const used = [...query.matchAll(/by \(([^)]*)\)|[{,] *(\w+)(?==|!~)/g)].flatMap(([, by, matched]) =>
      (by ?? matched ?? "").split(/, */),
    );
    for (const label of used) assert.ok([...ADDED, ...known].includes(label), `${query}: ${label}`);
  }
});

test("alerts have the severity and the runbook of the problem in /status, and no problem has two of them", () => {
  const codes = Object.keys(PROBLEMS).filter((code) => kindOf(code).runbook?.includes("/Causeway"));
  for (const code of codes) {
    const alert = ALERTS.find(({ annotations }) => annotations.runbook_url === runbookOf(code));
    assert.equal(alert?.labels.severity, kindOf(code).severity, code);
  }
  const expressions = RULES.map(({ expr }) => expr).join();
  for (const severity of ["critical", "warning"]) {
    const [, others = ""] = new RegExp(`severity="${severity}", code!~"([^"]*)"`).exec(expressions) ?? [];
    assert.equal(
      ALERTS.find(({ expr }) => expr.includes(`{state="${severity}"}`))?.labels.severity,
      severity,
    );
    assert.deepEqual(
      others.split("|").sort(),
      codes.filter((code) => kindOf(code).severity === severity).sort(),
    );
  }
});

test("alerts contain only cluster ids, service names and constants, and no free text of another cluster", () => {
  for (const [, label = ""] of JSON.stringify(ALERTS).matchAll(/\$labels\.?(\w*)/g))
    assert.ok(
      ["cluster", "peer", "code", "reason", "kind", "service_namespace", "service_name"].includes(label),
      label,
    );
});

test("each object in alerts.yaml has the label that the operator of kube-prometheus-stack selects", () => {
  for (const { metadata } of MONITORING_MANIFESTS)
    assert.equal(metadata.labels.release, "NAME_OF_HELM_RELEASE");
});

test("the dashboards are current: npm run generate:dashboards", () => {
  for (const [name, dashboard] of Object.entries(DASHBOARDS))
    assert.deepEqual(readDashboard(name), JSON.parse(JSON.stringify(dashboard)));
});

test("each alert and each critical problem has a runbook of one screen, with four parts", () => {
  for (const { alert, annotations } of ALERTS)
    assert.ok(RUNBOOKS.get(annotations.runbook_url)?.startsWith(`# ${alert}\n`), alert);
  for (const code of Object.keys(PROBLEMS)) assert.ok(RUNBOOKS.has(runbookOf(code)), code);
  for (const [path, text] of RUNBOOKS) {
    assert.deepEqual(text.match(/(?<=^## ).*/gm), ["Meaning", "Impact", "Diagnosis", "Mitigation"], path);
    assert.ok(text.split("\n").length <= 40, path);
  }
});

test("the runbooks have the next steps of the commands: npm run generate:problems", () => {
  for (const [path, text] of RUNBOOKS) assert.equal(text, withNextSteps(path, text));
});

test("the runbook of a warning that can get the critical mark begins with that case: npm run generate:problems", () => {
  for (const [path, text] of RUNBOOKS) assert.equal(text, withCriticalCase(path, text));
  const [, opening] = RUNBOOKS.get(runbookOf("EndpointsUnreachable"))!.split("\n\n");
  assert.match(opening!, /`EndpointsUnreachable` with `✗`.*\(FailedEndpointsInUse\.md\)/);
});

test("the list of runbooks has the waiting time and severity of each alert", () => {
  const list = readFileSync(new URL("../../deploy/runbooks/README.md", import.meta.url), "utf8");
  for (const { alert, for: time = "", labels } of ALERTS)
    assert.match(list, new RegExp(`\\[${alert}\\].* ${time} \\| ${labels.severity} `));
});

test("the causeway commands in the runbooks exist, with their options", async () => {
  for (const command of new Set([...RUNBOOKS.values()].join().match(/(?<=kubectl causeway )[^`#\n]+/g))) {
    const { code, stdout } = await causeway(command.split(" ")[0]!, "--help");
    assert.equal(code, 0, command);
    for (const option of command.match(/--\S+/g) ?? []) assert.ok(stdout.includes(option), command);
  }
});

test("the alerts that the manual groups for a lost cluster wait equally long, so that one page has them all", () => {
  const [, names = ""] = /alertname=~\\"(.*?)\\"/.exec(JSON.stringify(MANUAL_ROUTING)) ?? [];
  const grouped = ALERTS.filter(({ alert }) => new RegExp(`^${names}$`).test(alert));
  assert.ok(grouped.some(({ alert }) => alert === "CausewayPathBroken"));
  assert.deepEqual(new Set(grouped.map((alert) => alert.for)), new Set(["2m"]));
});
