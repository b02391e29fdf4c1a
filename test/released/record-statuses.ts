/**
 * Writes the `statuses.json.gz` of a released version: the responses of all its daemons during failures between clusters.
 *   src/cli/run-node test/released/record-statuses.ts COMMIT
 */
import { mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { parse, stringify } from "yaml";
import type { DemoPlace } from "../../src/demo/clusters.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { untilDaemonsReady } from "../../src/demo/ready.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { expectCommand } from "../cli/common/expect-command.ts";
import { findKubectl } from "../clients/kubectl.ts";
import { exportService, status } from "../daemon/demo-clusters.ts";
import { facts, member } from "../http/facts.ts";
import type * as sources from "../http/sources.ts";
import { EAST, makeEndpoint, makeState, NORTH, resolve, WEST } from "../resolve/builders.ts";
import { eventually } from "../support/eventually.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { type RecordedResponses, type RecordedStatuses, writeRecorded } from "./recorded.ts";
import { extractRelease, importReleased } from "./source.ts";

const FIRST_PORT_BASE = 16_300;
const PATHS = ["/status", "/page/overview", "/explain/shop/cart", "/explain/shop/db"];
const WITH_CART = ["namespace", "cart", "cart-export"];
/** The teams of each centre. */
const STARS = { east: ["west", "north"], south: ["far"] };

const release = process.argv[2]!;
using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
const program = extractRelease(folder.path, release, ["test"]);

async function readResponses(origin: string): Promise<RecordedResponses> {
  const responses = PATHS.map(async (path) => {
    const response = await fetch(new URL(path, origin), { headers: { accept: "application/json" } });
    return [path, { status: response.status, body: await response.text() }] as const;
  });
  return Object.fromEntries(await Promise.all(responses));
}

/** Waits until the daemons have lost exactly these peers, and reads all that run. @param lost the ids, with commas, by cluster */
async function record(demo: Demo, lost: Readonly<Record<string, string>>): Promise<RecordedStatuses[string]> {
  const recorded: Record<string, RecordedResponses | null> = {};
  for (const cluster of demo.clusters.filter(({ daemon }) => daemon.isRunning))
    await eventually(`${cluster.id} has settled`, async () => {
      const { peers, imports } = await status(cluster);
      const missing = peers.filter(({ verdict }) => verdict !== "connected");
      const ids = missing.map((peer) => (peer.verdict === "unreachable" ? peer.cluster : "?"));
      return peers.length > 0 && imports.length > 0 && ids.sort().join() === (lost[cluster.id] ?? "");
    });
  for (const { id, daemon, ports } of demo.clusters)
    recorded[id] = daemon.isRunning ? await readResponses(`http://${DEMO_HOST}:${ports.http}`) : null;
  return recorded;
}

async function start(name: string, examples: Readonly<Record<string, readonly string[]>>): Promise<Demo> {
  const places = Object.entries(examples).map(
    ([id, files]): DemoPlace => ({ id, region: "eu", zones: [`${id}-a`], examples: files }),
  );
  const options = { folder: `${folder.path}/${name}`, places, hasLinks: true, isSeparate: name === "stars" };
  const demo = await startDemoOnFreePorts(FIRST_PORT_BASE, { ...options, programOf: () => program });
  await untilDaemonsReady(demo, new AbortController().signal);
  return demo;
}

function cut({ kubeconfig }: Demo, ...links: readonly string[]): void {
  for (const link of links) rmSync(`${dirname(kubeconfig)}/links/${link}`);
}

async function kill({ clusters }: Demo, id: string): Promise<void> {
  const { daemon } = clusters.find((each) => each.id === id)!;
  daemon.kill("SIGKILL");
  await eventually(`${id} has ended`, () => !daemon.isRunning);
}

async function recordMesh(): Promise<RecordedStatuses> {
  await using demo = await start("mesh", { east: WITH_CART, west: WITH_CART, north: ["namespace", "db"] });
  exportService(demo.clusters[2]!, "db");
  for (const cluster of demo.clusters)
    await eventually(`${cluster.id} imports both`, async () => (await status(cluster)).imports.length === 2);
  await record(demo, {});
  cut(demo, "east-north", "west-north");
  const cutOff = await record(demo, { east: "north", west: "north", north: "east,west" });
  await kill(demo, "north");
  return { cutOff, dead: await record(demo, { east: "north", west: "north" }) };
}

async function recordStars(): Promise<RecordedStatuses> {
  const team = ["namespace"];
  await using demo = await start("stars", {
    east: WITH_CART,
    west: team,
    north: team,
    south: WITH_CART,
    far: team,
  });
  for (const { id, configFile, daemon } of demo.clusters) {
    const [centre] = Object.entries(STARS).find((star) => star.flat().includes(id))!;
    const config = parse(readFileSync(configFile, "utf8")) as { readonly gossip: object };
    const gossip = { ...config.gossip, hubs: [centre], ...(id === centre && { topology: "hubs" }) };
    writeFileSync(configFile, stringify({ ...config, gossip }));
    await daemon.replace();
  }
  await untilDaemonsReady(demo, new AbortController().signal);
  process.env.KUBECONFIG = demo.kubeconfig;
  process.env.PATH = `${dirname(await findKubectl())}:${process.env.PATH}`;
  for (const [centre, teams] of Object.entries(STARS))
    for (const each of teams) await expectCommand(`join --contexts ${centre},${each}`, 0);
  await record(demo, {});
  cut(demo, "east-north");
  const starsWithCutOffTeam = await record(demo, { east: "north", north: "east" });
  await kill(demo, "east");
  return { starsWithCutOffTeam, starsWithDeadCentre: await record(demo, { west: "east", north: "east" }) };
}

/** The demo dials no pod. So the result of the health check is given here, and the release's HTTP server reports it. */
async function recordBrokenPath(): Promise<RecordedStatuses> {
  const { serveSources } = await importReleased<typeof sources>(folder.path, "../test/http/sources.ts");
  const path = { state: "broken", message: "No longer reached", servicesInUse: 1, tried: [] } as const;
  const brokenPath: Record<string, RecordedResponses> = {};
  for (const cluster of [EAST, WEST, NORTH]) {
    const imported = resolve([makeState(WEST, {}, [makeEndpoint("10.2.0.1")])], { self: cluster });
    const members = [EAST, WEST, NORTH].map((id) =>
      member(id, { self: id === cluster, ...(cluster === EAST && id === WEST && { path }) }),
    );
    const self = { ...facts().self, cluster, instanceUid: cluster };
    await using daemon = await serveSources({
      status: () => facts({ self, members, imports: [{ imported }] }),
      explain: (service) => (service === imported.service ? explain(imported) : undefined),
    });
    brokenPath[cluster] = await readResponses(daemon.url);
  }
  return { brokenPath };
}

const scenes = { ...(await recordBrokenPath()), ...(await recordMesh()), ...(await recordStars()) };
writeRecorded(release, "statuses", scenes);
