import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import { kindOf, runbookOf } from "../../../src/model/problems.ts";
import { foldProblems } from "../../../src/problems/causes.ts";
import type { Problem } from "../../../src/problems/problem.ts";
import { openPage, startBrowser, untilText } from "../../clients/monitoring/browser.ts";
import { type Labels, type Prometheus, startPrometheus } from "../../clients/monitoring/prometheus.ts";
import { startUi } from "../../clients/monitoring/ui.ts";
import { causeway } from "../../support/run-command.ts";
import { DAEMON_HTTP_PORT } from "../harness/daemon.ts";
import { readFacts } from "../harness/facts.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

/** This limit only ends a test that hangs. */
const WAIT = { timeoutMs: 120_000, everyMs: 1_000 };
const REPLICAS = 2;
/** `status` is read for this long after a harmless change, because checks need some seconds to conclude. */
export const AFTERMATH_MS = 12_000;

interface Status {
  readonly exitStatus: number;
  readonly problems: readonly Problem[];
  readonly paths: readonly string[];
}

interface StatusOutput {
  readonly clusters: readonly {
    readonly problems?: readonly Problem[];
    readonly peers?: readonly { readonly path: { readonly state: string } }[];
  }[];
}

async function readStatus(cluster: TestCluster): Promise<Status> {
  const { code, stdout } = await causeway("status", "--context", cluster.id, "-o", "json");
  const { problems = [], peers = [] } = (JSON.parse(stdout) as StatusOutput).clusters[0]!;
  return { exitStatus: code, problems, paths: peers.map(({ path }) => path.state) };
}

/** Asserts that `status` never exits with 2 during a change. @returns a line that lists the problems that it has shown */
export async function assertNeverCritical(
  cluster: TestCluster,
  change: () => Promise<unknown>,
): Promise<string> {
  await waitFor("earlier problems to end", async () => (await readStatus(cluster)).exitStatus < 2, WAIT);
  const seen: Status[] = [];
  const stop = new AbortController();
  const reading = (async () => {
    for (; !stop.signal.aborted; await sleep(500)) seen.push(await readStatus(cluster));
  })();
  try {
    await change();
  } finally {
    stop.abort();
    await reading;
  }
  assert.deepEqual(
    seen.filter(({ exitStatus }) => exitStatus === 2),
    [],
  );
  assert.ok(seen.some(({ exitStatus }) => exitStatus < 2));
  const codes = new Set(seen.flatMap(({ problems }) => problems.map(({ code }) => code)));
  return `${seen.length} reports, with these problems: ${[...codes].join(", ") || "none"}`;
}

/** What one cluster reports: `causeway status`, the page of `causeway ui` in Chromium, and the alerts of a Prometheus. */
export class Reports implements AsyncDisposable {
  readonly page: Page;
  readonly #cluster: TestCluster;
  readonly #prometheus: Prometheus;
  readonly #parts: AsyncDisposableStack;

  private constructor(cluster: TestCluster, page: Page, prometheus: Prometheus, parts: AsyncDisposableStack) {
    this.#cluster = cluster;
    this.page = page;
    this.#prometheus = prometheus;
    this.#parts = parts;
  }

  /** @param contexts the clusters between which the page can switch */
  static async open(cluster: TestCluster, contexts: readonly string[] = [cluster.id]): Promise<Reports> {
    await using parts = new AsyncDisposableStack();
    const ui = parts.use(await startUi(readFacts().kubeconfig, contexts));
    const page = await openPage(parts.use(await startBrowser()), `${ui.url}?context=${cluster.id}`);
    const targets = [];
    for (let replica = 0; replica < REPLICAS; replica += 1)
      targets.push({ cluster: cluster.id, address: await serveMetrics(cluster, replica, parts) });
    return new Reports(cluster, page, parts.use(await startPrometheus(targets)), parts.move());
  }

  status(): Promise<Status> {
    return readStatus(this.#cluster);
  }

  /** Waits until `status` has this exit status, and a problem of the same severity whose code and message match. */
  untilProblem(exitStatus: 1 | 2, cause: RegExp): Promise<Problem> {
    const find = async () => {
      const status = await this.status();
      const found = status.problems.find(
        ({ severity, code, object, message }) =>
          severity === (exitStatus === 2 ? "critical" : "warning") &&
          cause.test(`${code} ${object}: ${message}`),
      );
      return (status.exitStatus === exitStatus && found) || assert.fail(JSON.stringify(status));
    };
    return waitFor(`status to report ${cause}`, find, WAIT);
  }

  /** Waits until `status` shows one problem at the top level. @param earlier problems from before the fault, which do not count */
  untilOneCause(earlier: readonly Problem[]): Promise<string> {
    const find = async () => {
      const { problems } = await this.status();
      const isNew = ({ severity, code }: Problem) =>
        severity !== "info" && !earlier.some((each) => each.code === code);
      const incidents = foldProblems(problems.filter(isNew), this.#cluster.id);
      assert.equal(incidents.length, 1, JSON.stringify(incidents));
      const { stdout } = await causeway("status", "--context", this.#cluster.id);
      return stdout.split("\n", 3).join("\n");
    };
    // With a longer wait, a second problem could pass by expiring.
    return waitFor("one problem at the top level", find, { ...WAIT, timeoutMs: 10_000 });
  }

  async untilPageShows({ severity, code }: Problem): Promise<void> {
    await untilText(this.page, "#problems", kindOf(code).title);
    await this.page.locator(`#banner.${severity}`).waitFor();
  }

  /** @returns the name of the critical alert that reports the problem */
  untilAlert({ code }: Problem): Promise<string> {
    const find = async () =>
      (await this.#criticalAlerts()).find(
        ({ labels, annotations }) => labels.code === code || annotations.runbook_url === runbookOf(code),
      )?.labels.alertname;
    return waitFor(`an alert for ${code}`, find, WAIT);
  }

  /** Waits until alerts with these names fire. @returns the labels of all alerts that fire then */
  untilAlerts(...names: readonly string[]): Promise<readonly Labels[]> {
    const find = async () => {
      const all = (await this.#prometheus.alerts()).map(({ labels }) => labels);
      return names.every((name) => all.some(({ alertname }) => alertname === name)) ? all : undefined;
    };
    return waitFor(names.join(", "), find, WAIT);
  }

  /** Waits until no report shows a critical problem, and the path works. An earlier fault then cannot satisfy the next test. */
  async untilRecovered(): Promise<void> {
    const check = async () => {
      const { exitStatus, problems, paths } = await this.status();
      assert.ok(exitStatus < 2 && paths.join() === "working", JSON.stringify({ paths, problems }));
      assert.deepEqual(await this.#criticalAlerts(), []);
      return true;
    };
    await waitFor("the problems to end", check, WAIT);
    await this.page.locator("#banner:not(.critical, .unknown)").waitFor();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  async #criticalAlerts(): ReturnType<Prometheus["alerts"]> {
    return (await this.#prometheus.alerts()).filter(({ labels }) => labels.severity === "critical");
  }
}

/** Serves the metrics of one of the daemon's pods on loopback, because Prometheus runs outside the cluster. @returns `host:port` */
async function serveMetrics(
  cluster: TestCluster,
  replica: number,
  parts: AsyncDisposableStack,
): Promise<string> {
  const scrape = async () => {
    const pods = await cluster.pods("causeway-system", "app.kubernetes.io/name=causeway");
    const request = `printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' | nc -w 2 "$0" ${DAEMON_HTTP_PORT}`;
    const response = await cluster.inside([
      "sh",
      "-c",
      request,
      pods[replica]?.status?.podIPs?.[0]?.ip ?? assert.fail(),
    ]);
    return response.slice(response.indexOf("\r\n\r\n") + 4);
  };
  const server = createServer((_request, response) => {
    scrape().then(
      (metrics) => response.setHeader("content-type", "text/plain; version=0.0.4").end(metrics),
      () => response.writeHead(503).end(),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  parts.defer(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
