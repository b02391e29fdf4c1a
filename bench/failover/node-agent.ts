import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { writeBundle } from "../../deploy/release/bundle.ts";
import { AgentPod } from "../../test/node-agent/rig/agent-pod.ts";
import { Namespace } from "../../test/node-agent/rig/namespace.ts";
import { eventually } from "../../test/support/eventually.ts";
import { checkFigure } from "../support/goal.ts";
import { cpuSecondsWithChildrenOf, memoryMibOf } from "../support/process-usage.ts";

// Memory and CPU time of the node agent, from the image's bundle and in a network namespace: `npm run bench -- node-agent`.
// The CPU time includes `nft` and `conntrack`.

const ADDRESSES = Array.from({ length: 1_000 }, (_, at) => `10.2.${at >> 7}.${at % 128}`);
const CONNECTIONS = 20_000;
const RENEW_SECONDS = 30;
/** Linux keeps the entry of an unanswered handshake for this time. */
const HANDSHAKE_SECONDS = 120;
/** About as many as one client can leave behind, with one for each of its source ports. */
const HANDSHAKES = 28_000;

function track(count: number, options: string, endpoints = ADDRESSES): void {
  const entryOf = (_: unknown, at: number) =>
    `-d 10.96.0.1 --sport ${2_000 + at} --dport 80 --dst-nat ${endpoints[at % endpoints.length]} ${options}`;
  node.track(Array.from({ length: count }, entryOf));
}

async function checkCpu(
  what: string,
  listed: readonly string[],
  seconds: number,
  atMost: number,
): Promise<void> {
  const usedSeconds = () => cpuSecondsWithChildrenOf(pid);
  const [before, startMs] = [usedSeconds(), performance.now()];
  for (let left = seconds; left > 0; left -= RENEW_SECONDS) {
    await agent.list(listed);
    await sleep(RENEW_SECONDS * 1_000);
  }
  const cores = (usedSeconds() - before) / ((performance.now() - startMs) / 1_000);
  checkFigure(what, 100 * cores, " % of a core", { atMost });
}

using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-node-agent-`);
await writeBundle(folder.path, "image");
const node = new Namespace();
await using agent = await AgentPod.create(node);
await agent.start(`${folder.path}/src/cli/image-main.js`);
const pid = agent.child.pid!;

track(CONNECTIONS, "-s 10.1.0.1 --state ESTABLISHED --status SEEN_REPLY --timeout 3600");
await checkCpu("empty list", [], RENEW_SECONDS, 1);
console.log(`  at rest: ${memoryMibOf(pid, "VmRSS").toFixed(1)} MiB resident`);
checkFigure("anonymous memory at rest", memoryMibOf(pid, "RssAnon"), " MiB", { atMost: 18 });
await checkCpu("1,000 addresses, 20,000 connections", ADDRESSES, RENEW_SECONDS, 15);
await agent.untilListed(ADDRESSES.length);
const unanswered = `--state SYN_SENT --timeout ${HANDSHAKE_SECONDS}`;
track(ADDRESSES.length, `-s 10.1.0.2 ${unanswered}`);
await checkCpu("the same, with an unanswered handshake for each", ADDRESSES, RENEW_SECONDS, 15);
track(HANDSHAKES, `-s 10.1.0.3 ${unanswered}`);
await checkCpu("the same, with 28,000 unanswered handshakes", ADDRESSES, RENEW_SECONDS, 15);
const countDeleted = () => Number(agent.lastLog("unanswered handshakes deleted")?.total ?? 0);
const all = ADDRESSES.length + HANDSHAKES;
await eventually(() => countDeleted() === all).catch(() => {}); // The figure reports a miss.
checkFigure("handshakes deleted before they expired", countDeleted(), "", { atLeast: all });
track(HANDSHAKES, `-s 10.1.0.4 ${unanswered}`, ["10.3.0.1"]);
await checkCpu("the same, if their address is not listed", ADDRESSES, RENEW_SECONDS, 15);
checkFigure("peak of the resident memory", memoryMibOf(pid, "VmHWM"), " MiB", { atMost: 85 });
