import { monitorEventLoopDelay } from "node:perf_hooks";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { buildOverview } from "../../src/http/page/overview.ts";
import { renderStatus } from "../../src/http/status/render-status.ts";
import { largeClusterset } from "../../test/http/page/large-clusterset.ts";

// Measures the CPU time and the bytes that a daemon needs for an open status page and for /status, with a generated state of 50
// clusters and 10,000 imports.

const facts = largeClusterset(10_000);

async function measure(
  title: string,
  rounds: number,
  respond: () => Promise<string | Buffer>,
): Promise<void> {
  const before = process.threadCpuUsage();
  let body: string | Buffer = "";
  const delays = monitorEventLoopDelay({ resolution: 1 });
  delays.enable();
  for (let round = 0; round < rounds; round += 1) body = await respond();
  await sleep(2);
  delays.disable();
  const { user, system } = process.threadCpuUsage(before);
  console.log(
    `  ${title.padEnd(28)} ${Math.round((user + system) / 1_000 / rounds)} ms of CPU, ${Math.round(body.length / 1_000)} KB, longest pause ${Math.round(delays.max / 1e6)} ms`,
  );
}

const overview = async (search: string) =>
  JSON.stringify(await buildOverview(facts, { search, offset: 0, limit: 50 }));

await measure("page, first request", 1, () => overview(""));
await measure("page, each refresh", 20, () => overview(""));
await measure("page, refresh with a search", 20, () => overview("team-7"));
await measure("/status", 3, () => text(renderStatus(facts, "application/json")));
