/** A night with several incidents on the demo, in six minutes. Its log says what was done, and what a client noticed. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { timeText } from "../../../src/runtime/format-time.ts";
import { exportService, unexportService } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { CONTEXTS } from "../operate/demo.ts";
import type { Shop } from "./shop.ts";

const SERVICES = ["cart", "orders", "db"];
const REQUEST_INTERVAL_MS = 250;
/** Failures with less time between them are one period, because only a part of the requests may fail. */
const SAME_FAILURE_MS = 3_000;

interface Step {
  readonly title: string;
  readonly act: () => unknown;
  readonly thenWaitSeconds: number;
}

function listSteps({ demo, east, west, kubectl }: Shop): readonly Step[] {
  const power = `${dirname(demo.kubeconfig)}/power/east`;
  const step = (title: string, thenWaitSeconds: number, act: Step["act"]): Step => ({
    title,
    act,
    thenWaitSeconds,
  });
  const command = (line: string, thenWaitSeconds: number): Step =>
    step(`causeway ${line}`, thenWaitSeconds, async () => {
      const { code, stdout, stderr } = await causeway(...line.split(" "));
      assert.ok(code <= 1, stdout + stderr);
    });
  const scale = (service: string, replicas: number, thenWaitSeconds: number): Step =>
    step(`Scale ${service} in east to ${replicas}`, thenWaitSeconds, () =>
      kubectl.ok(`--context east -n shop scale deployment ${service} --replicas=${replicas}`),
    );
  return [
    step("Export db from east too", 5, () => exportService(east, "db")),
    command(`promote shop/db --to east ${CONTEXTS}`, 15),
    step("Cut the power of east", 22, () => rmSync(power)),
    command("promote shop/db --to west --contexts west,north", 20),
    step("Restore the power of east", 35, () => writeFileSync(power, "")),
    scale("orders", 0, 20),
    scale("orders", 2, 20),
    command(`drain west --force --reason upgrade ${CONTEXTS}`, 35),
    command(`undrain west ${CONTEXTS}`, 15),
    command("pause --reason firewall --contexts north", 15),
    command("resume --contexts north", 10),
    step("Delete the export of cart in west", 15, () => unexportService(west, "cart")),
    step("Export cart from west again", 15, () => exportService(west, "cart")),
    scale("cart", 0, 25),
    scale("cart", 2, 20),
    step("Delete the only export of orders", 20, () => unexportService(east, "orders")),
    step("Export orders from east again", 25, () => exportService(east, "orders")),
  ];
}

/** @returns the lines of the log, the oldest first */
export async function stageNight(shop: Shop): Promise<readonly string[]> {
  for (const service of SERVICES)
    await eventually(`${service} answers`, async () => (await request(shop, service)).ok);
  const lines: string[] = [];
  const stop = new AbortController();
  const clients = SERVICES.map((service) => sendRequests(shop, service, stop.signal));
  try {
    for (const { title, act, thenWaitSeconds } of listSteps(shop)) {
      const startMs = Date.now();
      await act();
      lines.push(`${timeText(startMs)}  ${title} (took ${secondsText(Date.now() - startMs)})`);
      await sleep(thenWaitSeconds * 1_000);
    }
  } finally {
    stop.abort();
  }
  return [...lines, ...(await Promise.all(clients)).flat()].sort();
}

/** @returns a line for each period in which requests from north have failed */
async function sendRequests(shop: Shop, service: string, signal: AbortSignal): Promise<readonly string[]> {
  const periods: { fromMs: number; toMs: number; reason: string }[] = [];
  while (!signal.aborted) {
    const response = await request(shop, service);
    const [reason, nowMs, last] = [(await response.text()).trim(), Date.now(), periods.at(-1)];
    if (!response.ok && last !== undefined && nowMs - last.toMs < SAME_FAILURE_MS) last.toMs = nowMs;
    else if (!response.ok) periods.push({ fromMs: nowMs, toMs: nowMs, reason });
    await sleep(REQUEST_INTERVAL_MS);
  }
  return periods.map(
    ({ fromMs, toMs, reason }) =>
      `${timeText(fromMs)}  Requests from north to ${service} failed for ${secondsText(toMs - fromMs)}. ${reason}`,
  );
}

function request({ north }: Shop, service: string): Promise<Response> {
  return fetch(`http://${DEMO_HOST}:${north.ports.client}/${service}.shop.svc.clusterset.local`);
}

function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
