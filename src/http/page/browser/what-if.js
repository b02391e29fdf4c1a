/** @import { Forecast } from "../../../resolve/forecast/forecast.ts" */
/** @import { Load } from "../../../resolve/forecast/load.ts" */
/** @import { Level } from "../headline.ts" */
/** @import { Overview } from "../overview.ts" */
/** @import { Answer } from "./requests.js" */
/** @import { Choose } from "./url-state.js" */
import { h } from "preact";
import { useState } from "preact/hooks";
import { badge, Card, note, numberText, shortenTimes, timeText } from "./elements.js";
import { useRequest } from "./requests.js";

const MAX_LISTED = 5;
/** As in the commands. */
const HIGH_LOAD_FACTOR = 2;

/** @param {{ base: string, overview: Overview, without: readonly string[], choose: Choose }} props */
export function WhatIf({ base, overview: { self, peers, zones }, without, choose }) {
  // A forecast resolves every service again, so it is repeated only on request.
  const [round, setRound] = useState(0);
  const members = [self, ...peers];
  const url = `${base}whatif?${new URLSearchParams(without.map((loss) => ["without", loss]))}`;
  /** @type {(title: string, prefix: string, names: readonly string[]) => ReturnType<typeof lossChoices>} */
  const choices = (title, prefix, names) => lossChoices({ title, prefix, names }, without, choose);
  return h(
    Card,
    { id: "what-if", title: "What if these fail?", aside: note("A forecast: nothing is changed") },
    h(
      "div",
      { class: "losses" },
      choices(
        "Clusters",
        "",
        members.map(({ cluster }) => cluster),
      ),
      choices(
        "Regions",
        "region:",
        members.map(({ region }) => region),
      ),
      choices("Zones", "zone:", zones),
    ),
    without.length > 0 && [
      h(ForecastResult, { key: `${url} ${round}`, url }),
      h(
        "footer",
        null,
        h("button", { onClick: () => setRound(round + 1) }, "Recalculate"),
        h("button", { onClick: () => choose({ without: [] }) }, "Clear"),
      ),
    ],
  );
}

/**
 * @param {{ title: string, prefix: string, names: readonly string[] }} kind
 * @param {readonly string[]} without
 * @param {Choose} choose
 */
function lossChoices({ title, prefix, names }, without, choose) {
  const boxes = [...new Set(names)]
    .filter(Boolean)
    .sort()
    .map((name) => {
      const loss = prefix + name;
      const checked = without.includes(loss);
      const onChange = () =>
        choose({ without: checked ? without.filter((each) => each !== loss) : [...without, loss] });
      return h("label", { key: name }, h("input", { type: "checkbox", checked, onChange }), name);
    });
  return boxes.length > 0 && [note(title), h("div", { role: "group", "aria-label": title }, boxes)];
}

/** @param {{ url: string }} props */
function ForecastResult({ url }) {
  /** @type {Answer<Forecast>} */
  const { value, at, error } = useRequest(url, {});
  const content = value && at ? consequences(value, at) : (error ?? "Calculating");
  return h("div", { class: "forecast", "aria-live": "polite" }, content);
}

/**
 * @param {Forecast & { clientClusters?: number }} forecast `ui` counts the clients of several clusters
 * @param {Date} at
 */
function consequences({ services, reduced: fewer = [], attached = [], clientClusters = 1, ...forecast }, at) {
  const imports = [...forecast.nothing, ...forecast.lastResort, ...forecast.moved, ...fewer];
  const all = [...imports, ...attached.map((each) => ({ ...each, service: `Service ${each.service}` }))];
  const { already = [] } = forecast;
  /** @param {"nothing" | "lastResort"} kind */
  const lacking = (kind) =>
    already
      .filter((each) => each.kind === kind)
      .map(({ service, isAttached, because }) => ({
        service: isAttached ? `Service ${service}` : service,
        because: `already so, because ${because}`,
      }));
  const lost = all
    .filter((each) => each.kind === "nothing")
    .map((each) => ({ ...each, because: `is now served by ${(each.byPort ?? each).before}` }));
  const nothing = [...lost, ...lacking("nothing")];
  const lastResort = [...all.filter((each) => each.kind === "lastResort"), ...lacking("lastResort")];
  const lostPorts = (forecast.ports ?? [])
    .filter((each) => each.kind === "nothing")
    .map((each) => ({ ...each, service: each.import ? `Service ${each.service}` : each.service }));
  const moved = all.filter((each) => each.kind === "moved").map((each) => ({ ...each, ...each.byPort }));
  const reduced = all.filter((each) => each.kind === "reduced");
  const listed = imports.length + already.filter(({ isAttached }) => !isAttached).length;
  const same = `${numberText(services - listed)}${already.length === 0 ? "" : " more"} of ${numberText(services)} ${services === 1 ? "import" : "imports"}`;
  return [
    forecast.warnings?.map((warning) => h("p", null, badge("warning", "Uncertain"), " ", warning)),
    forecast.names?.map(({ service, isImport, message }) =>
      h("p", null, badge("warning", "Names"), ` ${isImport ? "" : "Service "}${service}: ${message}`),
    ),
    serviceList("critical", "would have no endpoints", nothing, ({ because }) => shortenTimes(because)),
    serviceList("warning", "would have only a last resort", lastResort, ({ because }) =>
      shortenTimes(because),
    ),
    serviceList(
      "warning",
      "would lose a port",
      lostPorts,
      ({ ports, clusters }) => `has ${ports.join(", ")} only in ${clusters.join(", ")}`,
    ),
    serviceList(
      "info",
      "would move",
      moved,
      ({ before, after, atFirst }) => `${before} → ${after}${atFirst ? ", gradually" : ""}`,
    ),
    serviceList(
      "info",
      "would have fewer endpoints",
      reduced,
      ({ before, after }) => `${after} of ${before} left`,
    ),
    note(
      `${same} would not change. Calculated at ${timeText(at)} for the clients of ${clientClusters === 1 ? "this cluster" : `${clientClusters} clusters`}.`,
    ),
  ];
}

/**
 * @template {{ service: string, load?: Load }} T
 * @param {Level} level
 * @param {string} outcome
 * @param {readonly T[]} services
 * @param {(consequence: T) => string} describe
 */
function serviceList(level, outcome, services, describe) {
  const { length } = services;
  if (length === 0) return null;
  const worstFirst = services.toSorted((a, b) => factorOf(b) - factorOf(a));
  const isOverloaded = level === "info" && services.some((each) => factorOf(each) > HIGH_LOAD_FACTOR);
  return h(
    "div",
    null,
    h(
      "h3",
      null,
      badge(
        isOverloaded ? "warning" : level,
        `${numberText(length)} ${length === 1 ? "service" : "services"} ${outcome}`,
      ),
    ),
    worstFirst
      .slice(0, MAX_LISTED)
      .map((each) =>
        h("p", null, h("strong", null, each.service), " ", describe(each), each.load && loadText(each.load)),
      ),
    length > MAX_LISTED &&
      note(`and ${numberText(length - MAX_LISTED)} more, which the command whatif lists`),
  );
}

/** @param {{ load?: Load }} consequence */
function factorOf({ load }) {
  return load?.factor ?? 0;
}

/** @param {Load} load */
function loadText({ podsBefore, podsAfter, factor }) {
  const pods = `; ${numberText(podsBefore)} ${podsBefore === 1 ? "pod" : "pods"} → ${numberText(podsAfter)}`;
  if (factor === undefined) return pods;
  const text = `${factor === 1 ? "the same" : `${factor} times the`} load on each pod`;
  return [pods, ", ", factor > HIGH_LOAD_FACTOR ? h("strong", null, text) : text];
}
