/** @import { ProblemGroup } from "../problem-groups.ts" */
import { h } from "preact";
import { badge, Command, note, numberText, shortenTimes } from "./elements.js";

/** @param {{ problems: readonly ProblemGroup[], flags: string }} props */
export function Problems({ problems, flags }) {
  if (problems.length === 0) return null;
  const urgent = problems.filter(({ severity }) => severity !== "info");
  const notices = problems.filter(({ severity }) => severity === "info");
  return h(
    "section",
    { id: "problems", class: "card", "aria-label": "Problems" },
    urgent.map((group) => problemRow(group, flags)),
    notices.length > 0 &&
      h(
        "details",
        null,
        h(
          "summary",
          null,
          `For information: ${notices.map(({ title, count }) => `${title} (${numberText(count)})`).join(", ")}`,
        ),
        notices.map((group) => problemRow(group, flags)),
      ),
  );
}

/**
 * @param {ProblemGroup} group
 * @param {string} flags
 */
function problemRow({ code, severity, title, count, examples, command, runbook }, flags) {
  return h(
    "article",
    { key: code },
    h("div", null, h("h2", null, badge(severity, title)), note(`${severity} · ${code}`)),
    h(
      "div",
      null,
      Array.from(
        Map.groupBy(examples, ({ message }) => message),
        ([message, same]) =>
          h(
            "p",
            null,
            h("strong", null, same.map(({ object }) => object).join(", ")),
            " ",
            shortenTimes(message),
          ),
      ),
      count > examples.length && note(`and ${numberText(count - examples.length)} more`),
      h(
        "footer",
        null,
        h(Command, { command, flags }),
        h("a", { href: `docs/${runbook}`, target: "_blank" }, "Runbook"),
      ),
    ),
  );
}
