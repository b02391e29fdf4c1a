/** Real clients with open connections, with their defaults, and with the node agent and the recipes of deploy/manual/topics/client-recipes.md. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { before, beforeEach, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { setCordon } from "../failures/staged/daemon-pods.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { cutPower, east, ON_REAL_NODES, SHOP, shell, west } from "../kubelet/shop.ts";
import { losePackets, outageRules, unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { installAgent, removeAgent } from "./agent.ts";
import { addHarmlessScenes } from "./agent-harmless.ts";
import { addPowerLossScenes } from "./agent-power-loss.ts";
import { BUSY_MS, reportBusyClient } from "./busy-client.ts";
import { type Client, ClientPod, clientsOf } from "./client-pod.ts";
import { prepareHostPods, SHARED } from "./host-pods.ts";
import { Measurement } from "./measurement.ts";
import { useIptablesInWest } from "./proxy-mode.ts";
import { isStream, type Result, STEADY_MS } from "./results.ts";
import {
  breakServers,
  DNS_CACHE_MS,
  deployServers,
  installWithXds,
  promote,
  raiseTerm,
  returnToWest,
  untilServedBy,
  untilSettled,
} from "./servers.ts";
import { allowSysctls } from "./sysctls.ts";

const MINUTE_MS = 60_000;
const POWER_LOSS_LIMIT_MS = 20_000;
/** The page's connection age of 30 s, which gRPC varies by 10 %, its grace time of 10 s, and a second to open a stream again. */
const AGED_MS = { earliest: 27_000, latest: 44_000 };
/** Linux gives up on a silent connection after about 16 minutes. */
const LONG_LOSS_MS = 17 * MINUTE_MS;

/** The clients of a ClusterSet IP, and those of xDS. */
const POOLS = clientsOf("requests", "stream");
const POOLS_AND_HEADLESS = [...POOLS, ...clientsOf("headless")];
const CART_CLIENTS: readonly Client[] = ["new-connections", ...POOLS_AND_HEADLESS];
/** The page does not promise that the sysctls help the streams of grpc-js and grpcio. */
const HELPED_BY_SYSCTLS: readonly Client[] = [
  ...clientsOf("requests", "no deadline", "database"),
  "grpc-go-stream",
  "grpc-go-xds-stream",
];
const WITH_RECIPE: readonly Client[] = [...CART_CLIENTS, "psycopg"];
const ALL = [...WITH_RECIPE, ...clientsOf("no deadline")];

/** The failures of a client, without one end of a stream for each connection age. */
function lossesOf({ results, settings }: ClientPod, client: Client, sinceMs: number): readonly Result[] {
  if (settings !== "recipe" || !isStream(client)) return results.failures(client, sinceMs);
  const openedMs = results.of(client)[0]!.endMs;
  // Not every library names the cause. With xDS, each pod has its own connection, so two ages can end within seconds.
  const isAged = ({ outcome, endMs }: Result, at: number): boolean =>
    outcome.includes("max_age") || endMs - openedMs >= (at + 1) * AGED_MS.earliest;
  return results.failures(client).filter((end, at) => end.endMs >= sinceMs && !isAged(end, at));
}

/** Asserts that no client loses anything with the recipe or the sysctls. */
function assertHarmless(title: string, clients: Measurement, sinceMs: number): void {
  clients.print(`${title}: failures`, (pod, client) => lossesOf(pod, client, sinceMs).length);
  for (const pod of [clients.pod("recipe"), clients.pod("sysctls")]) {
    for (const client of pod.clients) {
      const losses = lossesOf(pod, client, sinceMs);
      assert.deepEqual(losses, [], `${pod.settings}, ${client}: ${JSON.stringify(losses)}`);
    }
  }
}

/** Asserts that no pool has lost a request, and that each stream without a connection age has reconnected once. */
function assertRestartWasGraceful(clients: Measurement, sinceMs: number): void {
  const { results } = clients.pod("defaults");
  for (const client of POOLS) {
    const failures = results.failures(client, sinceMs);
    assert.equal(failures.length, isStream(client) ? 1 : 0, `${client}: ${failures[0]?.outcome}`);
  }
  for (const client of clientsOf("requests"))
    assert.deepEqual(clients.pod("recipe").results.failures(client, sinceMs), [], client);
}

/** The time that the connection age allows: it counts from when new connections have moved. */
function ageLimitMs(clients: Measurement, to: TestCluster, sinceMs: number): number {
  return (clients.pod("recipe").results.movedAfterMs("new-connections", to, sinceMs) ?? 0) + AGED_MS.latest;
}

function assertBackFromPowerLoss(clients: Measurement, sinceMs: number): void {
  clients.assertMoved("recipe", [...POOLS_AND_HEADLESS, "psycopg"], east, sinceMs, POWER_LOSS_LIMIT_MS);
  clients.assertMoved("sysctls", HELPED_BY_SYSCTLS, east, sinceMs, POWER_LOSS_LIMIT_MS);
}

async function observeQuietStreams(): Promise<void> {
  const names: readonly Client[] = [...clientsOf("quiet stream"), "go-http2", "grpc-go", "grpc-js", "grpcio"];
  await using clients = await Measurement.start({
    defaults: names,
    recipe: names,
    sysctls: names,
    "client recipe": names,
  });
  await clients.untilAnsweredBy(east);
  const sinceMs = Date.now();
  await sleep(10 * MINUTE_MS);
  assertHarmless("Ten quiet minutes", clients, sinceMs);
  // The page says which clients need a server that accepts their pings.
  const { results } = clients.pod("client recipe");
  const refused = names.filter((client) => results.failures(client, sinceMs).length > 0);
  assert.deepEqual(refused, ["grpc-js-quiet-stream", "grpcio-quiet-stream"]);
}

describe("clients that keep their connections", ON_REAL_NODES, () => {
  before(async () => {
    await useIptablesInWest();
    await prepareHostPods();
    await allowSysctls();
    await setCordon(west, west.facts.nodes.slice(1), true); // Only one scene uses its second node.
    await installWithXds();
    await installAgent();
    for (const cluster of [west, east]) {
      await createNamespace(cluster, SHOP);
      await deployServers(cluster);
    }
    await until("the first promotion", () => promote(west));
  });

  beforeEach(returnToWest);

  test("in network outages of 2 s, no recipe loses a request", async () => {
    const names = [...POOLS, ...clientsOf("quiet stream", "headless", "database")];
    await using clients = await Measurement.start({ defaults: names, recipe: names, sysctls: names });
    await clients.untilAnsweredBy(west);
    const sinceMs = Date.now();
    // The outages meet the pings and the connection age at different times.
    const startsMs = [10, 19, 28, 37, 46].map((afterSeconds) => sinceMs + afterSeconds * 1_000);
    await using _outages = await losePackets(
      west,
      startsMs.flatMap((startMs) => outageRules(startMs, 2)),
    );
    await sleep(startsMs.at(-1)! + 2 * STEADY_MS - Date.now());
    const delayed = clients.pod("defaults").results.of("grpc-go", sinceMs);
    assert.ok(
      delayed.some(({ startMs, endMs }) => endMs - startMs > 1_000),
      "the outages had no effect",
    );
    assertHarmless("Five outages of 2 s", clients, sinceMs);
  });

  test("with a connection age, pools leave unready pods that return errors", async () => {
    await using clients = await Measurement.start({ defaults: CART_CLIENTS, recipe: CART_CLIENTS });
    await clients.untilAnsweredBy(west);
    const sinceMs = Date.now();
    using _broken = breakServers(west);
    await clients.observeMove("Unready pods", east, sinceMs, MINUTE_MS);
    clients.assertMoved("recipe", POOLS_AND_HEADLESS, east, sinceMs, ageLimitMs(clients, east, sinceMs));
  });

  test("pools follow a failback with a connection age, or after a restart of the standby", async () => {
    using outage = new DisposableStack();
    outage.use(breakServers(west));
    await untilServedBy(east);
    await sleep(DNS_CACHE_MS);
    await using clients = await Measurement.start({ defaults: CART_CLIENTS, recipe: CART_CLIENTS });
    await clients.untilAnsweredBy(east);
    const sinceMs = Date.now();
    outage.dispose();
    await clients.observeMove("Failback", west, sinceMs, MINUTE_MS);
    clients.assertMoved("recipe", POOLS_AND_HEADLESS, west, sinceMs, ageLimitMs(clients, west, sinceMs));
    for (const client of POOLS)
      assert.deepEqual(lossesOf(clients.pod("recipe"), client, sinceMs), [], client);

    const restartMs = Date.now();
    await shell.run(
      commandsOf(readManual("guide/clients"), "## Restart servers with kubectl").replaceAll("west", "east"),
    );
    await clients.observeMove("Restart of the standby", west, restartMs, MINUTE_MS);
    clients.assertMoved("defaults", POOLS, west, restartMs, MINUTE_MS);
    assertRestartWasGraceful(clients, restartMs);
  });

  test("after the steps that drain prints, a cut of the network loses no request", async () => {
    await raiseTerm(east);
    await using clients = await Measurement.start({ defaults: CART_CLIENTS, recipe: CART_CLIENTS });
    await clients.untilAnsweredBy(west);
    const sinceMs = Date.now();
    await using undo = new AsyncDisposableStack();
    undo.defer(async () => {
      await shell.run("causeway undrain west --context west");
    });
    const printed = await shell.run("causeway drain west --yes --contexts east,west");
    console.log(printed);
    await shell.run(`${/causeway reconnect .*/.exec(printed)?.[0] ?? assert.fail("no reconnect")} --yes`);
    undo.use(await unplug(west.facts.nodes));
    await sleep(POWER_LOSS_LIMIT_MS);
    const elapsedMs = Date.now() - sinceMs;
    await clients.observeMove("Drain and cut", east, sinceMs, elapsedMs);
    for (const settings of ["defaults", "recipe"] as const)
      clients.assertMoved(settings, POOLS, east, sinceMs, elapsedMs);
    assertRestartWasGraceful(clients, sinceMs);
  });

  test("after drain --local, pools stay until their clients restart", async () => {
    await raiseTerm(east);
    await using clients = await Measurement.start({ defaults: POOLS_AND_HEADLESS });
    await clients.untilAnsweredBy(west);
    await using undo = new AsyncDisposableStack();
    undo.defer(async () => {
      await shell.run("causeway undrain west --context east");
    });
    await shell.run("causeway drain west --local --yes --context east");
    await sleep(STEADY_MS);
    const pod = clients.pod("defaults");
    assert.equal(pod.results.of("grpc-go").at(-1)?.outcome, west.id);

    const sinceMs = Date.now();
    await pod.restart();
    await clients.observeMove("Restart of the clients", east, sinceMs, MINUTE_MS);
    clients.assertMoved("defaults", POOLS_AND_HEADLESS, east, sinceMs, MINUTE_MS);
  });

  test("pools keep writing to an old primary that runs, and only the recipe leaves one that is read-only", async () => {
    await using clients = await Measurement.start({ defaults: ["psycopg"], recipe: ["psycopg"] });
    await clients.untilAnsweredBy(west);
    await promote(east);
    await sleep(STEADY_MS);
    await clients.untilAnsweredBy(west);

    await raiseTerm(west);
    const psql = `kubectl --context west -n ${SHOP} exec deployment/db -- psql -h 127.0.0.1 -U postgres`;
    const setReadOnly = (value: boolean): Promise<string> =>
      shell.run(
        `${psql} -c 'ALTER SYSTEM SET default_transaction_read_only = ${value}' -c 'SELECT pg_reload_conf()'`,
      );
    await using undo = new AsyncDisposableStack();
    await setReadOnly(true);
    undo.defer(async () => {
      await setReadOnly(false);
    });
    await shell.run(
      `${psql} -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE client_addr <> '127.0.0.1'"`,
    );
    await sleep(3_000);
    const sinceMs = Date.now();
    await promote(east);
    await clients.observeMove("Promotion beside a read-only primary", east, sinceMs, 20_000);
    clients.assertMoved("recipe", ["psycopg"], east, sinceMs, MINUTE_MS);
    assert.match(
      clients.pod("defaults").results.failures("psycopg", Date.now() - STEADY_MS)[0]!.outcome,
      /read-only/,
    );
  });

  test("after the steps that promote prints, pools write only to the new primary", async () => {
    await using clients = await Measurement.start({ defaults: ["psycopg"], recipe: ["psycopg"] });
    await clients.untilAnsweredBy(west);
    const printed = await shell.run(`causeway promote ${SHOP}/db --to east --contexts east,west --dry-run`);
    assert.match(printed, /stop the writes in west, and close the connections/);
    await shell.run(
      `kubectl -n ${SHOP} scale deployment db --replicas=0; kubectl -n ${SHOP} wait pod -l app=db --for=delete`,
      west,
    );
    const sinceMs = Date.now();
    await promote(east);
    await west.kubectl.ok(`-n ${SHOP} scale deployment db --replicas=1`);
    await untilSettled(west);
    await sleep(STEADY_MS);
    await clients.observeMove("Promotion", east, sinceMs, MINUTE_MS);
    for (const settings of ["defaults", "recipe"] as const) {
      clients.assertMoved(settings, ["psycopg"], east, sinceMs, MINUTE_MS);
      const writes = clients.pod(settings).results.of("psycopg", sinceMs);
      assert.ok(
        writes.every(({ outcome }) => outcome !== west.id),
        settings,
      );
    }
  });

  // A client cannot tell an unplugged node from one without power. Only the last scene also ends its processes, which saves reboots.
  test("clients that first connect just after the power fails give that attempt up", async () => {
    const waitFile = `${SHARED}/wait`;
    writeFileSync(waitFile, "");
    await using clients = await Measurement.start(
      { defaults: ALL, recipe: WITH_RECIPE, sysctls: ALL },
      waitFile,
    );
    await sleep(15_000); // The programs load their libraries.
    const sinceMs = Date.now();
    await using _off = await unplug(west.facts.nodes);
    rmSync(waitFile);
    await raiseTerm(east);
    await clients.observeMove("First connection during a power loss", east, sinceMs, 30_000);
    assertBackFromPowerLoss(clients, sinceMs);
  });

  for (const number of [1, 2, 3, 4]) {
    test(`with the recipes, pools are back within 20 s of power loss ${number}`, async () => {
      await using clients = await Measurement.start({ recipe: WITH_RECIPE, sysctls: ALL });
      await clients.untilAnsweredBy(west);
      await sleep(number * 6_000); // Each loss meets the pings and the connection age at another time.
      const sinceMs = Date.now();
      await using _off = await unplug(west.facts.nodes);
      await raiseTerm(east);
      await clients.observeMove(`Power loss ${number}`, east, sinceMs, 30_000);
      assertBackFromPowerLoss(clients, sinceMs);
    });
  }

  addPowerLossScenes();
  addHarmlessScenes();
  test("the agent leaves nothing on the nodes when it is turned off", removeAgent);

  test("power loss 5 lasts until default clients are back, and quiet streams to the standby lose nothing", async () => {
    await using defaults = await Measurement.start({ defaults: ALL });
    await using early = new AsyncDisposableStack();
    const clients = early.use(await Measurement.start({ recipe: WITH_RECIPE, sysctls: ALL }));
    for (const each of [defaults, clients]) await each.untilAnsweredBy(west);
    await using whileBusy = new AsyncDisposableStack();
    const busy = whileBusy.use(await ClientPod.start("defaults", ["busy"]));
    await busy.untilAnsweredBy(west);
    const sinceMs = Date.now();
    await using _off = await cutPower(west.facts.nodes[0]!);
    await raiseTerm(east);
    await clients.observeMove("Power loss 5", east, sinceMs, 30_000);
    await early.disposeAsync();
    await sleep(sinceMs + BUSY_MS - Date.now());
    reportBusyClient(busy, sinceMs);
    await whileBusy.disposeAsync();
    try {
      await observeQuietStreams();
    } finally {
      await defaults.observeMove("Power loss 5", east, sinceMs, LONG_LOSS_MS);
      assertBackFromPowerLoss(clients, sinceMs);
    }
  });
});
