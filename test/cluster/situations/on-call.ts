import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, beforeEach } from "node:test";
import type { Browser } from "playwright-core";
import { STATUS_URLS_ANNOTATION } from "../../../src/demo/cli-annotations.ts";
import { openPage, startBrowser, untilText } from "../../clients/monitoring/browser.ts";
import { type Prometheus, startPrometheus, untilAlerts } from "../../clients/monitoring/prometheus.ts";
import { causeway } from "../../support/run-command.ts";
import { readFacts } from "../harness/facts.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

/** Longer than the 90 s after which the daemon replaces a silent watch. */
const HANGS_AFTER_MS = 150_000;
/** These alerts measure the speed of the machine. */
const IGNORED_ALERTS = /Slow/;

export interface Signs {
  /** Output of `causeway status`. */
  readonly status: RegExp;
  /** Text of the page. Default: the same as `status`. */
  readonly page?: RegExp;
  /** The name of an alert with its peer or code, such as `CausewayPeerSilent east`. If absent, no alert may fire. */
  readonly alert?: string;
  readonly log: RegExp;
}

/** Repeats a check until it returns a truthy value without an error. */
export function waitForResult<T>(what: string, check: () => Promise<T | false | undefined>): Promise<T> {
  return waitFor(what, async () => (await check()) || undefined, {
    timeoutMs: HANGS_AFTER_MS,
    everyMs: 1_000,
  });
}

export function daemonFile({ facts }: TestCluster, extension: "log" | "yaml"): string {
  return join(facts.folder, `daemon-${facts.nodes[0]!.name}.${extension}`);
}

/** Reads what the person on call reads: `causeway status`, the page, the alerts of a Prometheus, and the log. Prints all of it. */
export class OnCall {
  readonly #browser: Browser;
  readonly #prometheus: Prometheus;
  #since = "";

  private constructor(browser: Browser, prometheus: Prometheus) {
    this.#browser = browser;
    this.#prometheus = prometheus;
  }

  /** Makes each test of the file start without problems and alerts, so that an earlier test cannot satisfy it. */
  static async open(clusters: readonly TestCluster[]): Promise<OnCall> {
    const { kubeconfig, kubectl } = readFacts();
    Object.assign(process.env, { KUBECONFIG: kubeconfig, PATH: `${dirname(kubectl)}:${process.env.PATH}` });
    for (const { api, id, facts } of clusters) {
      const annotations = { [STATUS_URLS_ANNOTATION]: `${id}=${facts.httpUrl}` };
      await api.merge("/api/v1/namespaces/causeway-system", { metadata: { annotations } });
    }
    await using parts = new AsyncDisposableStack();
    const targets = clusters.map(({ id, facts }) => ({ cluster: id, address: new URL(facts.httpUrl).host }));
    const onCall = new OnCall(parts.use(await startBrowser()), parts.use(await startPrometheus(targets)));
    const opened = parts.move();
    after(() => opened.disposeAsync());
    process.once("SIGTERM", () => void opened.disposeAsync().finally(() => process.exit(1)));
    beforeEach(() => onCall.#reset(clusters));
    return onCall;
  }

  async sees(cluster: TestCluster, { status, page = status, alert, log }: Signs): Promise<void> {
    await this.readsLog(cluster, log);
    print(cluster, "alert", await this.#readAlerts(cluster, alert));
    await this.runs(cluster, ["status", "-o", "wide"], status);
    await using tab = await openPage(this.#browser, cluster.facts.httpUrl);
    await untilText(tab, "body", page);
    const texts = await tab.locator("#banner, #problems").allInnerTexts();
    print(cluster, "page", texts.join("\n").replaceAll(/\s*\n\s*/g, " | "));
  }

  async runs(cluster: TestCluster, command: readonly string[], expected: RegExp): Promise<void> {
    const output = await waitForResult(`causeway ${command[0]}`, async () => {
      const { code, stdout, stderr } = await causeway(...command, "--context", cluster.id);
      assert.match(stdout + stderr, expected);
      return `(exit status ${code}) ${stdout}${stderr}`;
    });
    print(cluster, command[0]!, output);
  }

  /** Waits for a line that was logged during this test. Lines have the form `level message key=value …`. */
  async readsLog(cluster: TestCluster, expected: RegExp): Promise<void> {
    const found = await waitForResult(`${expected} in the log of ${cluster.id}`, async () => {
      const lines = this.#logOf(cluster);
      return lines.find((line) => expected.test(line)) ?? assert.fail(lines.join("\n"));
    });
    print(cluster, "log", found);
  }

  #logOf(cluster: TestCluster): readonly string[] {
    const lines = readFileSync(daemonFile(cluster, "log"), "utf8").match(/^\{.*\}$/gm) ?? [];
    return lines.flatMap((line) => {
      const { time = "", level, msg, cluster: _, ...fields } = JSON.parse(line) as Record<string, string>;
      const pairs = Object.entries(fields).map(([key, value]) => `${key}=${value}`);
      return time < this.#since ? [] : [level, msg, ...pairs].join(" ");
    });
  }

  async #readAlerts(cluster: TestCluster, expected: string | undefined): Promise<string> {
    if (expected === undefined) {
      await untilAlerts(this.#prometheus, [], IGNORED_ALERTS);
      return "none";
    }
    return waitForResult(`alert ${expected}`, async () => {
      const alerts = await this.#prometheus.alerts();
      const ids = alerts.map(({ id }) => id);
      const found =
        alerts.find(({ id }) => id === `${cluster.id} ${expected}`) ?? assert.fail(ids.join(", "));
      const { summary, description } = found.annotations;
      return `${expected}: ${summary}. ${description} (all alerts: ${ids.join(", ")})`;
    });
  }

  async #reset(clusters: readonly TestCluster[]): Promise<void> {
    await waitForResult("no problems and no alerts", async () => {
      for (const cluster of clusters) {
        const codes = (await cluster.status()).problems.map(({ code }) => code);
        // The daemon reports these problems for some minutes.
        if (codes.some((code) => /^(WatchUnreliable|Handshake)/.test(code))) await cluster.restart("SIGTERM");
        assert.deepEqual(codes, []);
      }
      assert.deepEqual(
        (await this.#prometheus.alerts()).map(({ id }) => id).filter((id) => !IGNORED_ALERTS.test(id)),
        [],
      );
      return true;
    });
    this.#since = new Date().toISOString();
  }
}

function print({ id }: TestCluster, source: string, text: string): void {
  process.stdout.write(`[${id} ${source}] ${text.trim()}\n`);
}
