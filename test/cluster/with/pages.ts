import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import type { StatusReport } from "../../../src/cli/inspect/status/status-report.ts";
import { commandsOf } from "../../clients/documents.ts";
import { IMAGE } from "../harness/images.ts";
import { ORDERS, type Shell, WAIT } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

/** Returns the commands under a heading of a system's pages in deploy/with. */
export function stepsOf(system: string, heading: string): string {
  const files = globSync(`deploy/with/${system}/*.md`, { cwd: PROJECT });
  const page = files.map((file) => readFileSync(`${PROJECT}${file}`, "utf8")).join("\n## \n");
  return `IMAGE=${IMAGE}\n${commandsOf(page, `## ${heading}`)}`;
}

let hasStepFailed = false;

/** Defines a test that continues with the state of the one before. After a failure, it would only wait for its time limits. */
export function step(name: string, perform: (t: TestContext) => Promise<void>): void {
  test(name, async (t) => {
    if (hasStepFailed) return t.skip("an earlier step has failed");
    hasStepFailed = true;
    await perform(t);
    hasStepFailed = false;
  });
}

/** Repeats a check until it neither throws nor returns `false`. */
export async function untilPasses(what: string, check: () => Promise<unknown>): Promise<void> {
  await waitFor(what, async () => (await check()) !== false, { ...WAIT, timeoutMs: 120_000 });
}

export async function statusOf(shell: Shell, cluster: TestCluster): Promise<Required<StatusReport>> {
  // The exit statuses 1 and 2 report problems of the cluster.
  const output = await shell.run("kubectl causeway status --services -o json || [ $? -lt 3 ]", cluster);
  return (JSON.parse(output) as { clusters: [Required<StatusReport>] }).clusters[0];
}

export async function startClient(cluster: TestCluster): Promise<void> {
  await untilPasses("the pod client", () => cluster.kubectl.ok("-n shop run client --image=client"));
}

/** Waits until the pod `client` reaches a pod of `server` by a name. */
export function expectResponse(client: TestCluster, server: TestCluster, name = ORDERS): Promise<void> {
  return untilPasses(`a response from ${server.id}`, async () => {
    const response = await client.exec("shop", "client", `nc -w 2 ${name} 80 < /dev/null`);
    assert.ok(isOf(server, /pod ip (\S+)/.exec(response)?.[1] ?? assert.fail(response)), response);
  });
}
