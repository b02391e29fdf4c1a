/** @import { ProblemGroup } from "../problem-groups.ts" */
/** @import { PrimaryStep } from "../../../problems/primary-steps.ts" */
/** @import { View } from "../../ui/views.ts" */
import { h } from "preact";
import { badge, Command, note, numberText, shortenTimes } from "./elements.js";

/** @param {{ problems: readonly ProblemGroup[], flags: string, views: readonly View[] }} props */
export function Problems({ problems, flags, views }) {
  if (problems.length === 0) return null;
  const urgent = problems.filter(({ severity }) => severity !== "info");
  const notices = problems.filter(({ severity }) => severity === "info");
  return h(
    "section",
    { id: "problems", class: "card", "aria-label": "Problems" },
    urgent.map((group) => problemRow(group, flags, views)),
    notices.length > 0 &&
      h(
        "details",
        null,
        h(
          "summary",
          null,
          `For information: ${notices.map(({ title, count }) => `${title} (${numberText(count)})`).join(", ")}`,
        ),
        notices.map((group) => problemRow(group, flags, views)),
      ),
  );
}

/**
 * @param {ProblemGroup} group
 * @param {string} flags
 * @param {readonly View[]} views
 */
function problemRow(group, flags, views) {
  const { code, severity, title, examples, advice, command, runbook, consequences = [] } = group;
  const hasAddresses = examples.some(({ message, brief = message }) => brief !== message);
  const results = consequences.map((each) => `${each.title} (${numberText(each.count)})`).join(", ");
  return h(
    "article",
    { key: code },
    h("div", null, h("h2", null, badge(severity, title)), note(`${severity} · ${code}`)),
    h(
      "div",
      null,
      messages(group, ({ message, brief }) => brief ?? message),
      advice && severity !== "info" && h("p", null, `Next, ${advice}:`),
      h("footer", null, command && h(Command, { command, flags }), runbookLink(runbook, "Runbook")),
      group.primarySteps?.map((step) =>
        step.number === undefined
          ? primaryStep(step, views)
          : h("ol", { start: step.number }, h("li", null, primaryStep(step, views))),
      ),
      (hasAddresses || results !== "") &&
        h(
          "details",
          null,
          h("summary", null, results === "" ? "Addresses" : `As a result: ${results}`),
          hasAddresses && messages(group, ({ message }) => message),
          consequences.map((each) => [
            h("h3", null, badge(each.severity, each.title), " ", runbookLink(each.runbook, each.code)),
            messages(each, ({ message }) => message),
          ]),
        ),
    ),
  );
}

/**
 * @param {ProblemGroup} group
 * @param {(example: ProblemGroup["examples"][number]) => string} textOf
 */
function messages({ count, examples }, textOf) {
  return [
    Array.from(Map.groupBy(examples, textOf), ([message, same]) =>
      h(
        "p",
        null,
        h("strong", null, same.map(({ object }) => object).join(", ")),
        " ",
        shortenTimes(message),
      ),
    ),
    count > examples.length && note(`and ${numberText(count - examples.length)} more`),
  ];
}

/**
 * @param {string} runbook
 * @param {string} text
 */
function runbookLink(runbook, text) {
  return h("a", { href: `docs/${runbook}`, target: "_blank" }, text);
}

/**
 * Without a view of the cluster that the command needs, its id is the best guess for the name of its context.
 * @param {PrimaryStep} step
 * @param {readonly View[]} views the shown one first
 */
function primaryStep({ advice, command }, views) {
  if (command === undefined) return h("p", null, `${advice}.`);
  const { words, cluster } = command;
  // The user replaces CLUSTER by one of the members.
  const view = cluster === "CLUSTER" ? views[0] : views.find((each) => each.cluster === cluster);
  const flags = view?.memberFlags ?? `--context ${cluster}`;
  return [
    h("p", null, `${advice}:`),
    h("footer", null, h(Command, { command: `kubectl causeway ${words.join(" ")}`, flags })),
  ];
}
