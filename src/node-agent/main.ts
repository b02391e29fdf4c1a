/** The node agent: resets the dead connections of this node's clients to the addresses that the daemon has listed. */
import { setFlagsFromString } from "node:v8";
import { messageOf } from "../model/errors.ts";
import { NODE_AGENT_UNUSABLE_STATUS } from "../model/node-agent.ts";
import { systemClock } from "../runtime/clock.ts";
import { EntryDeletion } from "./entry-deletion.ts";
import { explainConntrackError, explainNftError } from "./kernel-options.ts";
import { log } from "./log.ts";
import { ProgramError } from "./programs.ts";
import { ReceivedList } from "./received-list.ts";
import { ResetTable } from "./reset-table.ts";
import { UnansweredHandshakes } from "./unanswered-handshakes.ts";
import { isInPod, watchList } from "./watch-list.ts";

const TABLE_INTERVAL_MS = 250;

const stop = new AbortController();

async function runAgent(): Promise<void> {
  const list = new ReceivedList(systemClock);
  const table = new ResetTable(systemClock);
  await table.open().catch(explainNftError);
  const handshakes = await openHandshakes();
  const tasks = [
    watchList(list, stop.signal),
    keepUpdating(table, list),
    ...(handshakes ? [keepDeleting(handshakes, list)] : []),
  ];
  await Promise.all(tasks.map((task) => task.catch(fail)));
  await table.close();
}

async function openHandshakes(): Promise<UnansweredHandshakes | undefined> {
  const deletion = EntryDeletion.load();
  if (deletion === undefined) {
    log("warn", {}, "node:ffi is not available; unanswered handshakes are not deleted");
    return undefined;
  }
  const handshakes = new UnansweredHandshakes(systemClock, deletion);
  await handshakes.check().catch(explainConntrackError);
  return handshakes;
}

async function keepUpdating(table: ResetTable, list: ReceivedList): Promise<void> {
  while (!stop.signal.aborted) {
    await table.update(list.addresses);
    await systemClock.sleep(TABLE_INTERVAL_MS, stop.signal);
  }
}

/** A failure does not end the agent, because resets work without deletions. */
async function keepDeleting(handshakes: UnansweredHandshakes, list: ReceivedList): Promise<void> {
  const warn = (error: unknown): void =>
    log("warn", { error: messageOf(error) }, "cannot delete unanswered handshakes");
  while (!stop.signal.aborted) {
    await handshakes.delete(list.addresses).catch(warn);
    await systemClock.sleep(handshakes.pauseMs, stop.signal);
  }
}

function fail(error: unknown): void {
  log("error", { error: messageOf(error) }, "node agent cannot run");
  process.exitCode = error instanceof ProgramError ? NODE_AGENT_UNUSABLE_STATUS : 1;
  stop.abort();
}

if (isInPod()) {
  setFlagsFromString("--no-maglev --no-turbofan"); // These compilers would take 7 MiB on every node.
  process.removeAllListeners("warning"); // Node would print that `node:ffi` is experimental, between the lines of JSON.
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());
  await runAgent().catch(fail);
} else {
  log("error", {}, "node agent does not run outside a pod, because it changes the machine's firewall");
  process.exitCode = 2;
}
