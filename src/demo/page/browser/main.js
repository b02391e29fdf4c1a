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
  // A cluster that does not export the service gets no lane, because an empty lane looks like a failure.
  const shown = clusters.filter(
    (each) => minute.responders.has(each) || listOutages(each, minute).length > 0,
  );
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
        aside: h("p", { role: "status" }, note("Now:"), headline(minute)),
      },
      [...shown, undefined].map((each) => lane(each, minute)),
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
  const reason = failure.text.replace("The request failed: ", "");
  return `The last failure was ${durationText(nowMs - failure.atMs)} ago, with the error "${reason.trim()}".`;
}

/**
 * Lists the periods in which a cluster had no power.
 * @param {string} cluster
 * @param {LastMinute} minute
 */
function listOutages(cluster, { samples }) {
  /** @type {{ fromMs: number, toMs: number }[]} */
  const outages = [];
  let wasOff = false;
  for (const { atMs, withoutPower } of samples) {
    const isOff = withoutPower.includes(cluster);
    const current = wasOff ? outages.at(-1) : undefined;
    if (current !== undefined) current.toMs = atMs;
    else if (isOff) outages.push({ fromMs: atMs, toMs: atMs });
    wasOff = isOff;
  }
  return outages;
}

/**
 * Draws a mark for each request that a cluster has answered, their number, and the periods without power.
 * @param {string | undefined} cluster undefined for the failed requests
 * @param {LastMinute} minute
 */
function lane(cluster, minute) {
  const { samples, nowMs } = minute;
  const label = cluster ?? "failed";
  const marks = samples
    .filter((sample) => sample.cluster === cluster)
    .map(({ atMs, text }) => h("i", { title: text, style: { "--age": (nowMs - atMs) / WINDOW_MS } }));
  const outages = (cluster === undefined ? [] : listOutages(cluster, minute)).map(({ fromMs, toMs }) => {
    const style = { "--age": (nowMs - toMs) / WINDOW_MS, "--length": (toMs - fromMs) / WINDOW_MS };
    return h("small", { class: "outage", style }, "no power");
  });
  return h(
    "div",
    { id: label, class: `lane ${cluster === undefined ? "critical" : "info"}` },
    h("strong", null, label),
    h("div", { "aria-hidden": true }, outages, marks),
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
      step(
        `Restore the power. Requests return to ${other} once it has been healthy for some seconds.`,
        "touch",
      ),
    ),
  );
}

const response = await fetch("/setup.json");
render(h(Page, /** @type {PageSetup} */ (await response.json())), document.body);
