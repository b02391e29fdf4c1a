/** @import { Headline } from "../headline.ts" */
/** @import { Overview } from "../overview.ts" */
/** @import { View } from "../../ui/views.ts" */
/** @import { Answer } from "./requests.js" */
/** @import { Choices, Choose } from "./url-state.js" */
import { Fragment, h, render } from "preact";
import { useEffect } from "preact/hooks";
import { Clusters, Connections, nameOf } from "./clusters.js";
import { byLevel, Command, icon, note, timeText } from "./elements.js";
import { History } from "./history.js";
import { Problems } from "./problems.js";
import { isCurrent, POLL_MS, useRequest } from "./requests.js";
import { Explanation, PAGE_SIZE, Services } from "./services.js";
import { useChoices } from "./url-state.js";
import { WhatIf } from "./what-if.js";

const MAX_PEERS_IN_COLUMN = 12;

function App() {
  const [choices, chooseInUrl] = useChoices();
  /** @type {Answer<readonly View[]>} */
  const answer = useRequest("page/views", { intervalMs: POLL_MS });
  const views = answer.value ?? [];
  // Show the cluster whose kubectl context is in the URL. Without one, show the cluster with the most urgent problem.
  const view = views.find(({ context }) => context === choices.context) ?? views.toSorted(byLevel)[0];
  // Each choice also stores the context in the URL, so that the page stays on this cluster.
  /** @type {Choose} */
  const choose = (changes) => chooseInUrl({ context: view?.context ?? "", ...changes });
  const base = view === undefined ? "" : `views/${views.indexOf(view)}/`;
  const otherViews = views.length > 1 && isCurrent(answer) ? views : [];
  return h(
    Fragment,
    null,
    h(
      "header",
      { id: "top" },
      h("img", { src: "page/icon.svg", alt: "", width: 26, height: 26 }),
      h("strong", null, "Causeway"),
      otherViews.length > 0 &&
        h(
          "nav",
          { "aria-label": "Seen from" },
          views.map((each) => viewButton(each, views, each === view, choose)),
        ),
    ),
    answer.value === undefined
      ? h("main", null, h(Banner, { headline: withoutAnswer(answer), flags: "" }))
      : h(ClusterView, { key: base, base, view, views: otherViews, choices, choose }),
  );
}

/**
 * The tab of a cluster. Its note tells a cluster whose daemon is lost from those whose clients suffer from that.
 * @param {View} view
 * @param {readonly View[]} views
 * @param {boolean} isChosen
 * @param {Choose} choose
 */
function viewButton(view, views, isChosen, choose) {
  const { context, level, title } = view;
  // If other clusters still reach the daemon, only this page lacks a connection.
  const verdicts = views.flatMap(
    ({ peers }) => peers.find(({ cluster }) => cluster === nameOf(view))?.verdict ?? [],
  );
  const isLost =
    view.cluster === undefined && verdicts.includes("unreachable") && !verdicts.includes("connected");
  const effect = level === "critical" ? "clients affected" : undefined;
  const onClick = () => choose({ context, offset: 0 });
  return h(
    "button",
    {
      title: `${title} (context ${context})`,
      "aria-pressed": isChosen,
      class: isLost ? "warning" : undefined,
      "data-note": isLost ? "no answer" : effect,
      onClick,
    },
    icon(isLost ? "warning" : level),
    nameOf(view),
  );
}

/** @param {{ base: string, view: View | undefined, views: readonly View[], choices: Choices, choose: Choose }} props */
function ClusterView({ base, view, views, choices, choose }) {
  const { search, offset, why, without, range } = choices;
  const query = new URLSearchParams({ search, offset: String(offset), limit: String(PAGE_SIZE) });
  for (const name of choices.only) query.append("only", name);
  /** @type {Answer<Overview>} */
  const answer = useRequest(`${base}page/overview?${query}`, { intervalMs: POLL_MS });
  const { value: overview, at } = answer;
  // A daemon does not know the name of its context. Most users name it after the cluster.
  const flags = view?.flags ?? (overview === undefined ? "" : `--context ${overview.self.cluster}`);
  const name = overview?.self.cluster ?? (view && nameOf(view));
  const headline =
    overview === undefined || !isCurrent(answer) ? withoutAnswer(answer, name) : overview.headline;
  const connections = views.length > 0 && h(Connections, { views });
  const isMatrixWide = overview === undefined || overview.peers.length > MAX_PEERS_IN_COLUMN;
  const source =
    overview && at && `Seen from ${name} in clusterset ${overview.self.clusterset} at ${timeText(at)}`;
  return h(
    "main",
    { class: isCurrent(answer) ? "" : "stale" },
    h(Banner, {
      headline,
      flags,
      source,
      conclusion: isCurrent(answer) && views.length > 0 ? view?.conclusion : undefined,
    }),
    overview && h(Problems, { problems: overview.problems, flags, views: view ? [view, ...views] : views }),
    h(History, { range, choose }),
    isMatrixWide && connections,
    overview &&
      h(
        "div",
        { class: "columns" },
        h("div", null, h(Clusters, { overview })),
        h("div", null, !isMatrixWide && connections, h(WhatIf, { base, overview, without, choose })),
      ),
    overview && h(Services, { overview, views, choices, choose }),
    why !== "" && h(Explanation, { key: why, base, service: why, flags, choose }),
  );
}

/**
 * @param {Answer<unknown>} answer
 * @param {string} [cluster]
 * @returns {Headline}
 */
function withoutAnswer({ error, at }, cluster) {
  const daemon = cluster === undefined ? "the daemon" : `the daemon of ${cluster}`;
  const stale = at === undefined ? [] : [`Everything below is from ${timeText(at)}.`];
  if (error !== undefined)
    return { level: "unknown", title: `No answer from ${daemon}`, sentences: [`${error}.`, ...stale] };
  return at === undefined
    ? { level: "info", title: `Connecting to ${daemon}`, sentences: [] }
    : { level: "unknown", title: `No recent answer from ${daemon}`, sentences: stale };
}

/** @param {{ headline: Headline, flags: string, source?: string | undefined, conclusion?: string | undefined }} props */
function Banner({ headline: { level, title, cause, sentences }, flags, source, conclusion }) {
  useEffect(() => {
    document.title = `${title} · Causeway`;
  }, [title]);
  return h(
    "section",
    { id: "banner", class: level },
    icon(level),
    h(
      "div",
      null,
      h(
        "div",
        { role: "status" },
        h("h1", null, title),
        [cause, conclusion, ...sentences].map((sentence) => sentence && h("p", null, sentence)),
      ),
      level === "unknown" ? h(Command, { command: "kubectl causeway check", flags }) : note(source),
    ),
  );
}

document.body.replaceChildren();
render(h(App, null), document.body);
