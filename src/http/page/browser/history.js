/** @import { Lane, Timeline } from "../timeline.ts" */
/** @import { Answer } from "./requests.js" */
/** @import { Choices, Choose } from "./url-state.js" */
import { h } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { badge, Card, durationText, icon, note, shortenTimes, tableHead } from "./elements.js";
import { isCurrent, useRequest } from "./requests.js";

const POLL_MS = 5_000;
const MAX_TICKS = 7;
const DAY_SECONDS = 86_400;
const TICK_STEPS_SECONDS = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 14_400, 43_200];
/** A span covers those with the levels before its own. */
const LAYERS = ["unknown", "info", "warning", "critical"];

/** @param {{ choices: Choices, choose: Choose }} props */
export function History({ choices: { range, isFollowing }, choose }) {
  /** @type {Answer<Timeline>} */
  const answer = useRequest(`page/history?range=${isFollowing ? "" : range}`, { intervalMs: POLL_MS });
  const timeline = answer.value;
  // The address names what is shown, because the latest incident will be another one when a link is opened.
  useLayoutEffect(() => {
    if (isFollowing && timeline !== undefined && timeline.range !== range) choose({ range: timeline.range });
  });
  const card = { id: "history", title: "History" };
  if (timeline === undefined)
    return answer.error === undefined ? null : h(Card, { ...card, aside: note(answer.error) });
  const { headlines, lanes, rows, nowMs } = timeline;
  const notes = [
    ...(isCurrent(answer) ? [] : [`Not updated since ${clockText(nowMs)} UTC`]),
    ...timeline.notes,
  ];
  return h(
    Card,
    { ...card, aside: rangeButtons(timeline, choose) },
    timeline.isIncidentUnknown &&
      h(
        "p",
        { role: "alert" },
        badge("warning", "The history has no incident at the time in this address. Another time is shown."),
      ),
    headlines.length > 0 &&
      h(
        "ul",
        { class: "headlines" },
        headlines.map((span) => headline(span, nowMs)),
      ),
    h(
      "div",
      { class: "lanes" },
      lanes.map((each) => lane(each, timeline)),
      axis(timeline),
    ),
    rows.length > 0 &&
      h(
        "div",
        { class: "scroll", tabindex: 0 },
        h(
          "table",
          null,
          tableHead(["Time (UTC)", "What happened", "Seen in"]),
          h("tbody", null, rows.toReversed().map(entryRow)),
        ),
      ),
    h(
      "footer",
      null,
      note(shortenTimes([...(rows.length === 0 ? ["No entries in this time"] : []), ...notes].join(". "))),
      legend(),
    ),
  );
}

/**
 * @param {Timeline} timeline
 * @param {Choose} choose
 */
function rangeButtons({ incidents, range: shown }, choose) {
  const ranges = [
    ...incidents.map((fromMs) => ({
      range: String(fromMs),
      title: `Incident at ${clockText(fromMs).slice(0, -3)}`,
    })),
    { range: "day", title: "24 hours" },
    { range: "month", title: "30 days" },
  ];
  return h(
    "div",
    { class: "ranges", role: "group", "aria-label": "Shown time" },
    ranges.map(({ range, title }) =>
      h(
        "button",
        { "aria-pressed": range === shown, onClick: () => choose({ range, isFollowing: false }) },
        title,
      ),
    ),
  );
}

/**
 * Only an ongoing failure has the colour and the icon of its level, so that a past one does not look current.
 * @param {Timeline["headlines"][number]} summary
 * @param {number} nowMs
 */
function headline(summary, nowMs) {
  const { lane: name, isCluster, level, label, length, count, toMs, isLasting } = summary;
  const lengthOfOne = isLasting ? `for ${length}` : `after ${length}`;
  const state = isLasting ? "ongoing" : `ended ${durationText(nowMs - toMs)} ago`;
  return h(
    "li",
    { class: isLasting ? level : "past" },
    h("p", null, h("strong", null, isCluster ? `Cluster ${name}` : name), `: ${label}`),
    h(
      "p",
      { class: "length" },
      isLasting ? icon(level) : h("small", { class: "ended" }, "Ended"),
      count > 1 ? [length, h("small", null, `in all, ${count} times`)] : lengthOfOne,
    ),
    note(`${periodText(summary)} · ${state}`),
  );
}

/**
 * @param {Lane} lane
 * @param {Timeline} timeline
 */
function lane({ name, isCluster, spans }, timeline) {
  const { fromMs, beganMs } = timeline;
  return h(
    "div",
    { class: isCluster ? "lane of-cluster" : "lane of-service", "data-lane": name },
    h("span", { title: spans[0]?.lanes?.join(", ") ?? name }, name),
    h(
      "div",
      { class: "track ok" },
      ticksOf(timeline).map((atMs) => h("i", { style: { left: `${percentOf(atMs, timeline)}%` } })),
      beganMs > fromMs &&
        h("div", { class: "span unknown", style: { width: `${percentOf(beganMs, timeline)}%` } }),
      spans
        .toSorted((a, b) => LAYERS.indexOf(a.level) - LAYERS.indexOf(b.level))
        .map((span, at, all) => bar(span, all.slice(at + 1), timeline)),
    ),
  );
}

/**
 * @param {Lane["spans"][number]} span
 * @param {Lane["spans"]} above the spans that are drawn later
 * @param {Timeline} timeline
 */
function bar(span, above, timeline) {
  const left = percentOf(span.fromMs, timeline);
  const width = percentOf(span.toMs, timeline) - left;
  const covers = above.filter(({ fromMs, toMs }) => fromMs < span.toMs && toMs > span.fromMs);
  const visibleWidth = Math.min(width, ...covers.map(({ fromMs }) => percentOf(fromMs, timeline) - left));
  const isGap = span.level === "unknown";
  const title = `${span.label}${isGap ? "" : ` for ${span.length}`}, ${periodText(span)}`;
  // The style sheet shows only the parts that fit whole. A label begins with its state.
  const parts = isGap ? [span.label] : [span.length, `: ${span.state}`, span.label.slice(span.state.length)];
  // The minimum width of a short span must not push it over the end of the bar.
  const style = { left: `min(${left}%, 100% - 4px)`, width: `${width}%` };
  return h(
    "div",
    { class: `span ${span.level}`, role: "img", "aria-label": title, title, style },
    visibleWidth > 0 &&
      h(
        "div",
        { class: "texts", style: { width: `${(100 * visibleWidth) / width}%` } },
        parts.map((part) => h("span", null, part)),
      ),
  );
}

/** @param {Timeline} timeline */
function axis(timeline) {
  const seconds = stepOf(timeline) / 1_000;
  const textOf = (/** @type {number} */ atMs) => {
    const date = new Date(atMs);
    if (atMs % (DAY_SECONDS * 1_000) !== 0) return date.toISOString().slice(11, seconds < 60 ? 19 : 16);
    return date.toLocaleDateString("en", { month: "short", day: "numeric", timeZone: "UTC" });
  };
  return h(
    "div",
    { class: "lane axis note", "aria-hidden": true },
    h("span", null, `${new Date(timeline.fromMs).toISOString().slice(0, 10)}, UTC`),
    h(
      "div",
      null,
      ticksOf(timeline).map((atMs) =>
        h("time", { style: { left: `${percentOf(atMs, timeline)}%` } }, textOf(atMs)),
      ),
      timeline.toMs === timeline.nowMs && h("strong", null, "now"),
    ),
  );
}

function legend() {
  const items = {
    ok: "normal",
    critical: "clients affected",
    warning: "lost, failed over or impaired",
    info: "drained or paused",
    unknown: "not recorded",
  };
  return h(
    "div",
    { class: "legend" },
    Object.entries(items).map(([level, text]) => h("span", null, h("i", { class: `swatch ${level}` }), text)),
  );
}

/** @param {Timeline["rows"][number]} row */
function entryRow({ atMs, level, services, message, seenIn }) {
  const text = h("span", null, services && [h("strong", null, services), " "], shortenTimes(message));
  return h(
    "tr",
    null,
    h("td", null, clockText(atMs)),
    h("td", null, h("div", null, icon(level), text)),
    h("td", null, seenIn),
  );
}

/** @param {Timeline} timeline */
function stepOf({ fromMs, toMs }) {
  const least = (toMs - fromMs) / 1_000 / MAX_TICKS;
  return (
    1_000 * (TICK_STEPS_SECONDS.find((step) => step >= least) ?? Math.ceil(least / DAY_SECONDS) * DAY_SECONDS)
  );
}

/**
 * Round times, except near the ends of the axis, where a label has no room.
 * @param {Timeline} timeline
 */
function ticksOf(timeline) {
  const stepMs = stepOf(timeline);
  return Array.from(
    { length: MAX_TICKS },
    (_, at) => (Math.ceil(timeline.fromMs / stepMs) + at) * stepMs,
  ).filter((atMs) => Math.abs(percentOf(atMs, timeline) - 50) < 44);
}

/**
 * @param {number} atMs
 * @param {Timeline} timeline
 */
function percentOf(atMs, { fromMs, toMs }) {
  return Math.min(100, Math.max(0, (100 * (atMs - fromMs)) / (toMs - fromMs)));
}

/** @param {Lane["spans"][number]} span */
function periodText({ fromMs, toMs, isLasting }) {
  if (isLasting) return `since ${clockText(fromMs)} UTC`;
  const [from, to] = [clockText(fromMs), clockText(toMs)];
  const isSameDay = Math.floor(fromMs / 1_000 / DAY_SECONDS) === Math.floor(toMs / 1_000 / DAY_SECONDS);
  return `${from} to ${isSameDay ? to.slice(-"00:00:00".length) : to} UTC`;
}

/**
 * The time of day in UTC, after its date unless that is today's.
 * @param {number} atMs
 */
function clockText(atMs) {
  return shortenTimes(new Date(atMs).toISOString()).replace(/\sUTC$/, "");
}
