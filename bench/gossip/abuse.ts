import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { createAuthority } from "../../src/certificates/authority.ts";
import { parseClusterId } from "../../src/model/names.ts";
import type { Delta } from "../../src/wire/frames.ts";
import { type GossipMember, startGossipMember } from "../../test/support/gossip-member.ts";
import { CredentialFiles, naming } from "../../test/support/grpc-peer.ts";
import { MaliciousPeer, type MaliciousSession } from "../../test/support/malicious-peer.ts";
import { checkFigure } from "../support/goal.ts";

// Measures how much a flooding member delays the others. It measures the time until east has a change of west, first without a
// flood and then with one. In the flood, north, a member with a valid certificate, sends forged heads, random bytes and
// incomplete logs to east at full speed.

const CHANGES = 300;
const CHANGE_EVERY_MS = 20;
const TARGET_RATIO = 4;
const TARGET_GROWTH_MIB = 32;

interface Flood {
  readonly address: string;
  readonly certificateFile: string;
  readonly keyFile: string;
  readonly caFile: string;
}

/** Sends frames that violate the protocol, and reconnects whenever east closes the session. */
async function flood({ address, ...files }: Flood): Promise<never> {
  const liar = await MaliciousPeer.create({ cluster: parseClusterId("north"), ...naming, ...files });
  liar.log.export({ "shop/cart": 500 });
  const whole = liar.log.snapshot();
  for (;;) {
    const session = await liar.connect(address).catch(() => undefined);
    if (session === undefined) await sleep(5);
    else await abuse(liar, session, whole);
  }
}

async function abuse(liar: MaliciousPeer, session: MaliciousSession, whole: Delta): Promise<void> {
  const ended = session.ending.then(() => true);
  for (let turn = 0; ; turn += 1) {
    const { head, signature } = liar.log.signed();
    const forged = { head, signature: signature.map((byte) => byte ^ ((turn % 255) + 1)) };
    if (turn % 3 === 0) session.send({ kind: "heads", heads: Array.from({ length: 200 }, () => forged) });
    else if (turn % 3 === 1) session.send({ ...whole, records: [] });
    else session.sendBytes(new Uint8Array(100_000).fill(turn));
    if (await Promise.race([ended, sleep(0).then(() => false)])) return;
  }
}

/** Returns the times in ms from each change in one cluster until its arrival in the other, in ascending order. */
async function measure(from: GossipMember, to: GossipMember): Promise<readonly number[]> {
  const tookMs: number[] = [];
  for (let at = 1; at <= CHANGES; at += 1) {
    const count = 1 + (at % 30);
    const startMs = performance.now();
    from.export("shop/probe", count);
    while (to.endpointsOf("west", "shop/probe") !== count)
      await new Promise((resolve) => setImmediate(resolve));
    tookMs.push(performance.now() - startMs);
    await sleep(CHANGE_EVERY_MS);
  }
  return tookMs.sort((a, b) => a - b);
}

function usedMiB(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return (heapUsed + external) / 1_048_576;
}

function show(what: string, sorted: readonly number[]): { readonly p50: number; readonly p99: number } {
  const [p50 = 0, p99 = 0] = [0.5, 0.99].map((share) => sorted[Math.floor(sorted.length * share)]);
  console.log(`${what.padEnd(24)}${p50.toFixed(1).padStart(8)} ms p50${p99.toFixed(1).padStart(9)} ms p99`);
  return { p50, p99 };
}

async function main(): Promise<void> {
  const authority = await createAuthority("clusterset CA");
  await using east = await startGossipMember({ cluster: "east", authority });
  await using west = await startGossipMember({ cluster: "west", authority, seeds: [east.address] });
  const north = await authority.issueCluster({ ...naming, cluster: parseClusterId("north") });
  await using files = await CredentialFiles.create(north, authority.certificatePem);
  await measure(west, east); // Warm-up: JIT compilation and flow control windows.
  const quiet = show("alone", await measure(west, east));
  const beforeMiB = usedMiB();
  const data: Flood = { address: east.address, ...files.pairFiles, caFile: files.caFile };
  const worker = new Worker(new URL(import.meta.url), { workerData: data });
  await sleep(1_000);
  const flooded = show("during a flood", await measure(west, east));
  const grownMiB = usedMiB() - beforeMiB;
  await worker.terminate();
  const refused = Object.entries(east.refusalsOf("north")).map(([reason, count]) => `${reason} ${count}`);
  checkFigure("p99", flooded.p99 / quiet.p99, " × without a flood", { atMost: TARGET_RATIO });
  checkFigure("growth of heap and buffers", grownMiB, " MiB", { atMost: TARGET_GROWTH_MIB });
  console.log(`refused: ${refused.join(", ")}`);
}

if (isMainThread) await main();
else await flood(workerData as Flood);
