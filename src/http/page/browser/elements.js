/** @import { ComponentChildren } from "preact" */
/** @import { Level } from "../headline.ts" */
import { h } from "preact";
import { useState } from "preact/hooks";

/**
 * Each level has its own shape, so that colour is never the only sign. The commands print the same marks.
 * @type {Record<Level, string>}
 */
const SHAPES = {
  critical: "M5.5 5.5l5 5m0-5l-5 5",
  warning: "M8 4.3v4.2m0 3v.1",
  info: "M5 8h6",
  ok: "M4.8 8.3l2.2 2.2 4.2-4.7",
  unknown: "M6 6.2a2 2 0 1 1 2.9 1.8c-.6.3-.9.6-.9 1.2m0 2.5v.1",
};
const COPIED_MS = 1_500;

/** @param {Level} level */
export function icon(level) {
  return h(
    "svg",
    { class: `icon ${level}`, viewBox: "0 0 16 16", "aria-hidden": true },
    h("path", { d: SHAPES[level] }),
  );
}

/**
 * @param {Level} level
 * @param {string} text
 */
export function badge(level, text) {
  return h("span", { class: `badge ${level}` }, icon(level), text);
}

/** @param {string | undefined} text */
export function note(text) {
  return text ? h("p", { class: "note" }, text) : null;
}

/** @param {readonly string[]} titles */
export function tableHead(titles) {
  return h(
    "thead",
    null,
    h(
      "tr",
      null,
      titles.map((title) => h("th", { scope: "col" }, h("span", null, title))),
    ),
  );
}

/** @param {{ id: string, title: string, aside?: ComponentChildren, children?: ComponentChildren }} props */
export function Card({ id, title, aside, children }) {
  return h(
    "section",
    { id, class: "card", "aria-label": title },
    h("header", null, h("h2", null, title), aside),
    children,
  );
}

/** @param {{ command: string, flags: string }} props */
export function Command({ command, flags }) {
  const [label, setLabel] = useState("Copy");
  const text = `${command} ${flags}`.trim();
  const copy = async () => {
    setLabel(
      await navigator.clipboard.writeText(text).then(
        () => "Copied",
        () => "Not allowed",
      ),
    );
    setTimeout(() => setLabel("Copy"), COPIED_MS);
  };
  return h(
    "div",
    { class: "command" },
    h(
      "code",
      null,
      text.split(" ").map((word, at) => [at > 0 && " ", h("span", null, word)]),
    ),
    h("button", { onClick: () => void copy() }, label),
  );
}

/** @param {number} count */
export function numberText(count) {
  return count.toLocaleString("en");
}

/**
 * Times are in UTC, like those in the daemon's messages.
 * @param {Date} date
 */
export function timeText(date) {
  return `${date.toISOString().slice(11, 19)}\u00a0UTC`;
}

/**
 * Makes the timestamps in a message of the daemon easier to read, and omits today's date.
 * @param {string} message
 */
export function shortenTimes(message) {
  const today = new Date().toISOString().slice(0, 10);
  return message.replace(/(\d{4}-\d\d-\d\d)T([\d:]{8})(\.\d+)?Z/g, (_, date, time) =>
    date === today ? `${time}\u00a0UTC` : `${date} ${time}\u00a0UTC`,
  );
}

const DURATION_UNITS = [
  { name: "d", seconds: 86_400, nextName: "h", nextSeconds: 3_600 },
  { name: "h", seconds: 3_600, nextName: "m", nextSeconds: 60 },
  { name: "m", seconds: 60, nextName: "s", nextSeconds: 1 },
];

/**
 * A copy of the function in `runtime/format-time.ts`.
 * @param {number} ms
 */
export function durationText(ms) {
  if (Number.isNaN(ms)) return "-";
  const seconds = Math.max(0, Math.round(ms / 1_000));
  const unit = DURATION_UNITS.find((each) => seconds >= 2 * each.seconds);
  if (unit === undefined) return `${seconds}s`;
  const count = Math.floor(seconds / unit.seconds);
  const rest = Math.floor((seconds % unit.seconds) / unit.nextSeconds);
  return `${count}${unit.name}${count < 10 && rest > 0 ? `${rest}${unit.nextName}` : ""}`;
}

/**
 * Orders items by level, the most urgent first.
 * @param {{ level: Level }} a
 * @param {{ level: Level }} b
 */
export function byLevel(a, b) {
  const order = ["critical", "warning", "unknown", "info", "ok"];
  return order.indexOf(a.level) - order.indexOf(b.level);
}
