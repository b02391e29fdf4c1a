/** Tests the CLI when the kubeconfig contexts east and west point to different clusters that both have the cluster id west. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Printer } from "../../../src/cli/common/printer.ts";
import type { HttpSources } from "../../../src/http/server.ts";
import { httpGet } from "../../../src/runtime/http-get.ts";
import { change, documentOf } from "../../history/builders.ts";
import { member, NOW_MS } from "../../http/facts.ts";
import { CART } from "../../resolve/builders.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { type StatusChanges, twoClusters } from "../failed-reads/two-clusters.ts";
import { expectCommand } from "./expect-command.ts";

const BOTH = "--contexts=east,west";
const PROBLEM = /Contexts east and west lead to different clusters with the id west in clusterset/;
/** The commands that still run if two clusters have the same id, each with its expected exit status. */
const REPORTS = [
  ["status", 2],
  ["check --only=daemon", 2],
  ["services", 2],
  ["peers", 0],
  ["explain shop/cart", 0],
  ["history", 0],
  ["trace shop/cart", 0],
  ["whatif west", 0],
  ["undrain west --dry-run", 0],
  ["resume", 0],
] as const;
const REFUSING = ["drain west", "promote shop/cart --clear"];

/**
 * Makes every daemon report the cluster id west. The cluster of the context east is new, and has no peer yet.
 * @param override returns further fields of `self` for the given context
 */
function asWest(override: (context: string) => object = () => ({})): StatusChanges {
  return ({ self }) => ({
    self: { ...self, cluster: "west", instanceUid: self.cluster, ...override(self.cluster) },
    members: [member("west", { self: true }), ...(self.cluster === "east" ? [] : [member("north")])],
  });
}

/** Returns the history, trace and what-if data that the daemon of a context serves. The history and the pod counts differ by context. */
function sourcesOf(context: string): Partial<HttpSources> {
  const history = documentOf([change("shop/cart", NOW_MS - 1_000, "warning", `${context} failed`)], NOW_MS);
  const step = { origin: "west", startedAt: new Date(NOW_MS).toISOString(), steps: [], waitingFor: [] };
  const pods = context === "east" ? 2 : 6;
  const usage = {
    object: CART,
    before: [{ cluster: "west", pods, share: 1 }],
    after: [{ cluster: "north", pods, share: 1 }],
  };
  const moved = { service: CART, kind: "moved", before: "west", after: "north" } as const;
  return {
    history: async () => ({ ...history, cluster: "west" }),
    trace: () => ({ service: CART, cluster: "west", leader: true, changes: [step] }),
    whatIf: async () => ({ services: 1, nothing: [], lastResort: [], moved: [moved], usage: [usage] }),
  };
}

async function outputOf(line: string): Promise<string> {
  const { stdout, stderr } = await causeway(...line.split(" "), BOTH);
  return stdout + stderr;
}

test("each command with several contexts names both contexts of a duplicate id", async (t) => {
  await twoClusters(t, asWest(), sourcesOf);
  for (const [line, code] of REPORTS) await expectCommand(`${line} ${BOTH}`, code, PROBLEM);
  for (const line of REFUSING) assert.match(await outputOf(line), /east and west have the same cluster id/);
});

test("peers, history and trace name the clusters of a duplicate id by their contexts", async (t) => {
  await twoClusters(t, asWest(), sourcesOf);
  await expectCommand(`peers ${BOTH}`, 0, /^east +- /m, /^west +- /m);
  await expectCommand(`history ${BOTH}`, 0, / east +.*east failed/, / west +.*west failed/);
  await expectCommand(`trace shop/cart ${BOTH}`, 0, /change from east at/, /change from west at/);
});

for (const [name, override] of [
  ["in different clustersets", (context: string) => ({ clusterset: context })],
  ["for two contexts of one cluster", () => ({ instanceUid: "same" })],
] as const)
  test(`no command reports equal ids ${name}`, async (t) => {
    await twoClusters(t, asWest(override), sourcesOf);
    for (const [line] of REPORTS) assert.doesNotMatch(await outputOf(line), /DuplicateClusterId/, line);
    await expectCommand(`status ${BOTH}`, 0);
  });

for (const [peers, peerOf] of [
  ["have other addresses", (context: string) => member("north", { addresses: [`${context}.test:7300`] })],
  ["have no address", (context: string) => member(`team-of-${context}`, { addresses: [] })],
  ["have one id and only dial out", () => member("edge", { addresses: [] })],
  ["have one id and equal private addresses", () => member("edge", { addresses: ["10.0.0.10:7300"] })],
] as const)
  test(`no command reports equal ids in two clustersets of one name, whose peers ${peers}`, async (t) => {
    const withOwnPeer: StatusChanges = (healthy) => ({
      ...asWest()(healthy),
      members: [member("west", { self: true }), peerOf(healthy.self.cluster)],
    });
    await twoClusters(t, withOwnPeer, sourcesOf);
    for (const [line] of REPORTS) assert.doesNotMatch(await outputOf(line), /DuplicateClusterId/, line);
    await expectCommand(`status ${BOTH}`, 0);
  });

test("whatif counts the pods of each clusterset apart, and drain does not blame the ids", async (t) => {
  await twoClusters(
    t,
    asWest((context) => ({ clusterset: context })),
    sourcesOf,
  );
  const { clusters } = JSON.parse(await expectCommand(`whatif west ${BOTH} --output=json`, 0));
  assert.partialDeepStrictEqual(
    clusters,
    [2, 6].map((podsBefore) => ({ forecast: { moved: [{ load: { podsBefore } }] } })),
  );
  for (const line of REFUSING)
    assert.match(await outputOf(line), /east and west are in different clustersets/);
});

test("status and check do not take a context of another clusterset for a member with the same id", async (t) => {
  // East cannot reach its peer west. The context west points to a different cluster, which has the same id in another clusterset.
  await twoClusters(t, ({ self }) => ({
    self: { ...self, clusterset: self.cluster },
    ...(self.cluster === "east" && {
      members: [member("east", { self: true }), member("west", { verdict: "unreachable" })],
    }),
  }));
  assert.match(await outputOf("status"), /Not confirmed in west, east/);
  assert.match(await outputOf("check --only=peers"), /--contexts east,CONTEXT_OF_west/);
});

test("the page of ui names both contexts of a duplicate id, and shows the histories of both", async (t) => {
  await twoClusters(t, asWest(), sourcesOf);
  t.mock.method(Printer.prototype, "result", async (_: string, { url }: { url: string }) => {
    const expectInPage = (path: string, ...patterns: readonly RegExp[]) =>
      eventually(`${path} has both clusters`, async () => {
        const { body } = await httpGet(url + path, t.signal);
        return patterns.every((pattern) => pattern.test(body));
      });
    await expectInPage("page/views", PROBLEM);
    await expectInPage("page/history", /east failed/, /west failed/);
    process.emit("SIGHUP", "SIGHUP");
  });
  await expectCommand(`ui ${BOTH}`, 0);
});
