import assert from "node:assert/strict";
import { test } from "node:test";
import { Printer } from "../../../src/cli/common/printer.ts";
import { DEFAULT_STATUS_PORT, Session } from "../../../src/cli/common/session.ts";
import { clustersetLines } from "../../../src/cli/inspect/status/clusterset-status.ts";
import { reportStatus } from "../../../src/cli/inspect/status/status-report.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import { problemOf } from "../../../src/problems/problem.ts";
import { facts, member } from "../../http/facts.ts";
import { EAST, NORTH, WEST } from "../../resolve/builders.ts";

test("clustersetLines suggests a promotion once, with the contexts of all members", async () => {
  const reports = [NORTH, WEST].map((cluster) => ({
    ...reportStatus(
      buildStatus(
        facts({ self: { ...facts().self, cluster }, members: [member(cluster === WEST ? NORTH : WEST)] }),
      ),
      { listsServices: false },
    ),
    problems: [
      problemOf("NothingReady", "shop/db", "", { failedPrimary: { cluster: EAST, standbys: [WEST] } }),
    ],
    context: `prod-${cluster}`,
  }));
  await using session = new Session(
    {
      contexts: reports.map(({ context }) => context),
      namespace: undefined,
      kubeconfig: undefined,
      statusPort: DEFAULT_STATUS_PORT,
      requestTimeoutMs: 0,
      daemonTimeoutMs: 0,
      waitTimeoutMs: 0,
      signal: new AbortController().signal,
    },
    new Printer("table"),
  );
  const text = clustersetLines(reports, reports, session)
    .filter((line) => typeof line === "string")
    .join("\n");
  assert.deepEqual(text.match(/promote .*/g), ["promote shop/db --to west --contexts prod-north,prod-west"]);
});
