/** The node agent: resets the dead connections of this node's clients to the addresses that the daemon has listed. */
import { messageOf } from "../model/errors.ts";
import { NODE_AGENT_UNUSABLE_STATUS } from "../model/node-agent.ts";
import { systemClock } from "../runtime/clock.ts";
import { log } from "./log.ts";
import { ProgramError } from "./programs.ts";
import { ReceivedList } from "./received-list.ts";
import { ResetTable } from "./reset-table.ts";
import { UnansweredHandshakes } from "./unanswered-handshakes.ts";
import { isInPod, watchList } from "./watch-list.ts";

const TABLE_INTERVAL_MS = 250;
const HANDSHAKES_INTERVAL_MS = 1_000;
/** The agent exits after this many failed writes of its table in a row, so that its pod shows the fault. Resets work without `conntrack`. */
const MAX_FAILURES = 10;

const stop = new AbortController();

async function runAgent(): Promise<void> {
  const list = new ReceivedList(systemClock);
  const table = new ResetTable(systemClock);
  const handshakes = new UnansweredHandshakes(systemClock);
  await table.open();
  await handshakes.findAddresses(); // Shows that `conntrack` works.
  const tasks = [
    watchList(list, stop.signal),
    repeat(TABLE_INTERVAL_MS, () => table.update(list.addresses), MAX_FAILURES),
    repeat(HANDSHAKES_INTERVAL_MS, () => handshakes.delete(list.addresses)),
  ];
  await Promise.all(tasks.map((task) => task.catch(fail)));
  await table.close();
}

async function repeat(intervalMs: number, step: () => Promise<void>, maxFailures?: number): Promise<void> {
  let failures = 0;
  while (!stop.signal.aborted) {
    try {
      await step();
      failures = 0;
    } catch (error) {
      failures += 1;
      if (failures === maxFailures) throw error;
      log("warn", { error: messageOf(error) }, "cannot apply the list of failed addresses");
    }
    await systemClock.sleep(intervalMs, stop.signal);
  }
}

function fail(error: unknown): void {
  log("error", { error: messageOf(error) }, "node agent cannot run");
  process.exitCode = error instanceof ProgramError ? NODE_AGENT_UNUSABLE_STATUS : 1;
  stop.abort();
}

if (isInPod()) {
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());
  await runAgent().catch(fail);
} else {
  log("error", {}, "node agent does not run outside a pod, because it changes the machine's firewall");
  process.exitCode = 2;
}
