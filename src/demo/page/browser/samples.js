import { useEffect, useState } from "preact/hooks";

/**
 * @typedef {object} Sample The outcome of one request.
 * @property {number} atMs when the outcome arrived
 * @property {string | undefined} cluster the cluster that answered; undefined if the request failed
 * @property {string} text what curl would print
 * @property {readonly string[]} withoutPower the clusters that had no power at that time
 *
 * @typedef {object} LastMinute
 * @property {readonly Sample[]} samples oldest first
 * @property {ReadonlySet<string>} responders the clusters that have answered since the page was opened
 * @property {number} nowMs
 * @property {boolean} isDemoGone
 */

export const WINDOW_MS = 60_000;
export const REQUESTS_PER_SECOND = 4;
const TIMEOUT_MS = 5_000;

/**
 * Keeps sending requests to a service through the simulated client.
 * @param {string} name
 * @returns {LastMinute}
 */
export function useLastMinute(name) {
  const [minute, setMinute] = useState(
    /** @type {LastMinute} */ ({ samples: [], responders: new Set(), nowMs: Date.now(), isDemoGone: false }),
  );
  useEffect(() => {
    let isWaiting = false;
    const send = async () => {
      if (isWaiting) return;
      isWaiting = true;
      // A demo that has stopped is no failure of the service, so it leaves no sample.
      const sample = await request(name).catch(() => undefined);
      isWaiting = false;
      const nowMs = Date.now();
      setMinute(({ samples, responders }) => ({
        samples: samples.filter(({ atMs }) => nowMs - atMs < WINDOW_MS).concat(sample ?? []),
        responders: sample?.cluster === undefined ? responders : new Set(responders).add(sample.cluster),
        nowMs,
        isDemoGone: sample === undefined,
      }));
    };
    const timer = setInterval(() => void send(), 1_000 / REQUESTS_PER_SECOND);
    return () => clearInterval(timer);
  }, [name]);
  return minute;
}

/**
 * @param {string} name
 * @returns {Promise<Sample>}
 */
async function request(name) {
  const response = await fetch(`/${name}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const text = await response.text();
  const cluster = response.headers.get("answered-by") ?? undefined;
  const withoutPower = response.headers.get("without-power")?.split(",") ?? [];
  return { atMs: Date.now(), cluster, text, withoutPower };
}
