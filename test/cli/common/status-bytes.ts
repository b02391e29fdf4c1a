import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { mock, type TestContext } from "node:test";
import { notChecked } from "../../../src/model/path.ts";
import type { ImportFacts, StatusFacts } from "../../../src/problems/facts.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { exporter, facts, imported } from "../../http/facts.ts";
import { serveSources } from "../../http/sources.ts";
import { EAST, WEST } from "../../resolve/builders.ts";
import type { Scene } from "../../resolve/report/scenes.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { fakeCluster } from "./fake-cluster.ts";
import { SceneClusters, type SceneService } from "./scene-clusters.ts";

/** The commands that concern no service, or only one. */
export const NARROW_COMMANDS = [
  "peers",
  "explain shop/cart",
  "explain cart.shop.svc.clusterset.local",
  "pause",
  "drain east --service shop/cart",
] as const;

const BOTH = "--contexts=east,west";

/** The commands that run on {@link openClusterset}. Namespace `bank` has the same three services at every size. */
export const CLUSTERSET_COMMANDS = [
  "status",
  `status ${BOTH}`,
  `status --watch ${BOTH}`,
  `status -n bank ${BOTH}`,
  `services -n bank ${BOTH}`,
  `check ${BOTH}`,
  `promote shop/cart --to=west --dry-run ${BOTH}`,
  `join ${BOTH}`,
  "verify -n shop --only=connect --all-nodes --image=causeway",
  `history shop/cart ${BOTH}`,
  `drain west --dry-run ${BOTH}`,
  `undrain west ${BOTH}`,
] as const;

const PODS = { east: "RR", west: "RR" };
const HEALTHY: readonly Omit<SceneService, "name">[] = [
  { scene: { pods: PODS, feature: "primary" } },
  { scene: { pods: PODS }, traits: ["farPeers", "sidecars"] },
  { scene: { pods: PODS, policy: "westFirst" }, traits: ["outsideName"] },
  { scene: { pods: PODS, policy: "local", attached: "ownPods" } },
];
const FAILING: readonly Scene[] = [
  { pods: { east: "UU", west: "RR" }, policy: "local", attached: "ownPods" },
  { pods: { east: "RR", west: "UU" }, feature: "primary" },
];

/**
 * Starts two clusters in different regions. A quarter each of their services has a primary, no policy, an ActivePassive policy, or
 * an attached Service. One has had a failback.
 * @param failingCount the number of further services that have moved or are down
 */
export async function openClusterset(
  t: Pick<TestContext, "after" | "mock">,
  count: number,
  failingCount = 0,
  serve = serveSources,
): Promise<void> {
  const services = [
    ...Array.from({ length: count }, (_, at) => ({
      name: at === 0 ? "shop/cart" : `${at <= 3 ? "bank" : "shop"}/s${at}`,
      ...HEALTHY[at % HEALTHY.length]!,
      hasReturned: at === 7,
    })),
    ...Array.from({ length: failingCount }, (_, at) => ({ name: `shop/f${at}`, scene: FAILING[at % 2]! })),
  ];
  const clusters = await SceneClusters.open(t, serve);
  for (const cluster of [EAST, WEST]) clusters.setServices(cluster, services);
}

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly readBytes: number;
}

/** East exports `cart` and further services of its namespace, of which every tenth has a problem. */
function factsOf(count: number, isPaused: boolean, isDrained: boolean): StatusFacts {
  const imports = Array.from({ length: count }, (_, at): ImportFacts => {
    const each = imported(at === 0 ? "shop/cart" : `shop/s${at}`);
    const [west] = each.clusters;
    const drain = { kind: "draining", reason: "" } as const;
    const east = { ...exporter("east", at === 0 && isDrained ? { drain } : {}), own: true };
    return { imported: { ...each, clusters: [west!, east] }, ...(at % 10 === 1 && { refusal: "refused" }) };
  });
  const exports = imports.map(({ imported: { service } }) => ({
    service,
    valid: true,
    conflict: false,
    held: false,
    reason: "" as const,
    message: "",
    published: true,
    ackedBy: 1,
    peers: 1,
  }));
  const { self } = facts();
  const members = facts().members.map((each) => ({ ...each, path: notChecked("The path is not checked") }));
  return facts({ imports, exports, members, self: { ...self, ...(isPaused && { pause: { reason: "" } }) } });
}

/**
 * Runs a command against a real status listener, and counts the bytes that it receives from there.
 * @param serve starts the listener; default: today's
 */
export async function runCounting(
  command: string,
  count: number,
  serve = serveSources,
): Promise<CommandResult> {
  await using cluster = await fakeCluster({ leader: undefined });
  const hasPatched = (kind: string) =>
    cluster.requests().some((line) => /PATCH/.test(line) && line.includes(kind));
  await using daemon = await serve({
    status: () => factsOf(count, hasPatched("/clustersetmembers/"), hasPatched("/serviceexports/")),
  });
  writeFileSync(`${cluster.folder}/leader.forward`, `Forwarding from ${new URL(daemon.url).host} -> 8310\n`);
  cluster.answer("/serviceexports/", { metadata: {} });
  cluster.answer("/clustersetmembers/east", { metadata: {}, spec: { pause: {} } });
  return await countBytes(command);
}

/** Runs a command, with its lines about the past. `status --watch` ends after three readings. */
export async function countBytes(command: string): Promise<CommandResult> {
  const sockets: Socket[] = [];
  const record = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  subscribe("net.client.socket", record);
  let readings = 0;
  const sleep = systemClock.sleep.bind(systemClock);
  const pause = mock.method(systemClock, "sleep", async (ms: number, signal: AbortSignal) => {
    if (!command.includes("--watch")) await sleep(ms, signal);
    else if (++readings === 3) process.listeners("SIGTERM").at(-1)!("SIGTERM");
  });
  try {
    const { code, stdout } = await causewayInColumns(
      Infinity,
      ...command.split(" "),
      "--request-timeout=100s",
    );
    return { code, stdout, readBytes: sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0) };
  } finally {
    pause.mock.restore();
    unsubscribe("net.client.socket", record);
  }
}
