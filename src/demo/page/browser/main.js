/** @import { PageSetup } from "../client-page.ts" */
/** @import { LastMinute } from "./samples.js" */
import { h, render } from "preact";
import { badge, Card, Command, durationText, note } from "../../../http/page/browser/elements.js";
import { REQUESTS_PER_SECOND, useLastMinute, WINDOW_MS } from "./samples.js";

/** The headline describes this many requests. The pods take turns, so the number must exceed that of the demo's pods. */
const RECENT_SAMPLES = 8;

/** @param {PageSetup} setup */
function Page(setup) {
  const { cluster, clusters, name, statusUrl } = setup;
  const minute = useLastMinute(name);
  return h(
    "main",
    null,
    h(
      "header",
      null,
      h("h1", null, "Watch a request fail over"),
      h("a", { href: statusUrl, target: "_blank" }, `Status page of ${cluster}`),
      h(
        "p",
        null,
        `A client in ${cluster} sends ${REQUESTS_PER_SECOND} requests per second to `,
        h("code", null, name),
        ", each on a new connection.",
      ),
    ),
    h(
      Card,
      {
        id: "requests",
        title: "Which cluster answered",
        aside: h("p", { role: "status" }, headline(minute)),
      },
      [...clusters, undefined].map((each) => lane(each, minute)),
      h("div", { class: "axis" }, ["60 s ago", "30 s ago", "now"].map(note)),
      h("footer", null, note(lastFailureText(minute))),
    ),
    powerCommands(setup),
    note(
      "Causeway's daemons and their DNS servers are real. Kubernetes, kube-proxy and the pods are simulated.",
    ),
  );
}

/** @param {LastMinute} minute */
function headline({ samples, isDemoGone }) {
  if (isDemoGone) return badge("unknown", "The demo does not answer. Is it still running?");
  if (samples.length === 0) return badge("unknown", "Waiting for the first answer");
  const recent = samples.slice(-RECENT_SAMPLES);
  const answers = recent.flatMap(({ cluster }) => cluster ?? []);
  if (answers.length === 0) return badge("critical", "All requests fail");
  if (answers.length < recent.length) return badge("critical", "Some requests fail");
  return badge("ok", `Requests reach ${new Intl.ListFormat("en").format(new Set(answers.sort()))}`);
}

/** @param {LastMinute} minute */
function lastFailureText({ samples, nowMs }) {
  const failure = samples.findLast(({ cluster }) => cluster === undefined);
  if (failure === undefined) return "No request has failed in the last minute.";
  return `${failure.text} (${durationText(nowMs - failure.atMs)} ago)`;
}

/**
 * Draws a mark for each request that a cluster has answered, and their number.
 * @param {string | undefined} cluster undefined for the failed requests
 * @param {LastMinute} minute
 */
function lane(cluster, { samples, nowMs }) {
  const label = cluster ?? "failed";
  const marks = samples
    .filter((sample) => sample.cluster === cluster)
    .map(({ atMs, text }) => h("i", { title: text, style: { "--age": (nowMs - atMs) / WINDOW_MS } }));
  return h(
    "div",
    { id: label, class: `lane ${cluster === undefined ? "critical" : "info"}` },
    h("strong", null, label),
    h("div", { "aria-hidden": true }, marks),
    h("span", null, marks.length),
  );
}

/** @param {PageSetup} setup */
function powerCommands({ cluster, clusters, powerFolder }) {
  // The client would fail together with its own cluster.
  const other = clusters.find((each) => each !== cluster) ?? cluster;
  /** @type {(text: string, command: string) => import("preact").ComponentChild} */
  const step = (text, command) =>
    h("li", null, h("p", null, text), h(Command, { command, flags: `${powerFolder}/${other}` }));
  return h(
    Card,
    { id: "power", title: "Try it in a terminal, in the folder where you started the demo" },
    h(
      "ol",
      null,
      step(`Cut the power of ${other}. Its requests fail for some seconds, until Causeway moves them.`, "rm"),
      step(`Restore the power. Requests return to ${other} after its daemon has reconnected.`, "touch"),
    ),
  );
}

const response = await fetch("/setup.json");
render(h(Page, /** @type {PageSetup} */ (await response.json())), document.body);
