import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { playFailover, playWrites, WORLDS, type WorldName } from "./play.ts";

/** One seed for each value of `dataPlane`. Odd seeds interrupt long work: see play.ts. The weekly job plays 2,000 others. */
const SEEDS = [1, 2, 4, 7];
/** More seeds for the worlds `paths` and `probes`, in which a seed has only two outages. */
const OUTAGE_SEEDS = [0, 3, 5, 6, 8, 9, 10, 11, 12, 13, 14, 15];
/** Seeds that have found a fault. */
const REGRESSIONS = {
  9: "an IP family is removed while the derived Service has a selector",
  17: "an endpoint is added beside the pods while the derived Service has a selector",
  499: "the derived Service loses its selector while the slices that take over are refused",
  618: "this cluster is cut off, and has endpoints of only one IP family for an attached Service",
  5534: "a policy excludes the reserve while the slices that take over are refused",
  6141: "the last own endpoint is on a node that is down while the slices that take over are refused",
  8119: "an endpoint moves to one slice for each port while the slices that take over are refused",
};
/** The same for the world with all kinds of clients. */
const CLIENT_REGRESSIONS = {
  2: "a dead cluster has most pods of its tier",
  10: "Freeze keeps only outside clients on a silent cluster",
  11: "only the passive cluster has an IPv6 address for outside clients",
  28: "a cluster lacks a port of the outside name",
  146: "a cluster in maintenance becomes unreachable",
  225: "the last pods of a service are in a network that cannot be reached",
  300210: "a drained cluster is the last resort, and falls silent under Freeze",
  530863: "weights leave the only failed pod out of the answers for a headless name",
};

async function playWritesAndClients(seed: number, dataPlane?: SimulatedPlane): Promise<void> {
  for (const world of ["writes", "clients"] as const) await playFailover(seed, world, dataPlane);
}

for (const seed of SEEDS)
  for (const world of Object.keys(WORLDS) as WorldName[])
    test(`failover keeps its rules under random changes (world ${world}, seed ${seed})`, () =>
      playFailover(seed, world));

for (const [seed, situation] of Object.entries(REGRESSIONS)) {
  test(`failover keeps its rules if ${situation}`, () => playWrites(Number(seed), false));
}

test("failover keeps its rules beside a hanging webhook, finalizers and defaults", () => playWrites(2, true));

for (const [seed, situation] of Object.entries(CLIENT_REGRESSIONS)) {
  test(`the judge finds no fault if ${situation}`, () => playFailover(Number(seed), "clients", "kube-proxy"));
}

test("a restart moves no traffic of a tier that has grown while it spills", () =>
  playFailover(1_000_150, "writes", "kube-router"));

test("a restored cluster learns the primary from a member that was rebuilt with a copy of its annotation", () =>
  playFailover(2_000_269, "terms"));

test("failover keeps its rules for the clients of ztunnel", () => playWritesAndClients(8, "ztunnel"));

test("UDP flows leave a dead cluster on Cilium", () => playWritesAndClients(8, "cilium"));

test("terminating pods with a port of their own get no traffic of other ports on OVN-Kubernetes", () =>
  playWritesAndClients(300245, "ovn-kubernetes"));

test("packet loss moves no traffic from a node whose other pods have a NetworkPolicy", () =>
  playFailover(400244, "paths"));

test("traffic leaves a path that breaks while the only checked pods refuse", () =>
  playFailover(410140, "paths"));

test("traffic stays away from a refusing port across a restart, while a node has failed too", async () => {
  for (const seed of [451193, 451737]) await playFailover(seed, "paths");
});

test("a successful probe keeps no traffic in a cluster whose path breaks after its daemon has ended", () =>
  playFailover(510504, "probes"));

test("failover keeps its rules if a return is interrupted while more pods start than the cluster had", () =>
  playFailover(30493, "writes", "ovn-kubernetes"));

test("failover keeps its rules if a drain ends just after a restart", () =>
  playFailover(420063, "writes", "kube-router"));

test("the judge expects no SRV record for a port that the last working cluster does not export", () =>
  playWritesAndClients(430713, "kube-proxy"));

test("the health check spreads no overload", () => playFailover(102, "load"));

test("the health check keeps no traffic on a dead cluster behind a proxy", () => playFailover(22, "load"));

test("clients reach another primary only after a promotion", async () => {
  for (const seed of [3, 7, 15, 19, 20, 182]) await playFailover(seed, "terms");
});

test("the path check moves traffic in time, and only with evidence", async () => {
  for (const seed of OUTAGE_SEEDS) await playFailover(seed, "paths");
});

test("probes move traffic from programs that hang, also beside other failures and across a restart", async () => {
  for (const seed of OUTAGE_SEEDS) await playFailover(seed, "probes");
});

test("Freeze survives a restart at which gossip has returned, but not the path", () =>
  playFailover(22, "isolation"));

test("a restarted daemon does not declare a peer unreachable while their session opens", () =>
  playFailover(39, "isolation"));

test("sim:failover prints its usage for --help, and after the error for an unknown option", () => {
  const run = (option: string) =>
    spawnSync(process.execPath, [`${import.meta.dirname}/main.ts`, option], { encoding: "utf8" });
  const help = run("--help");
  assert.deepEqual(
    [help.status, help.stdout.split("\n")[0]],
    [0, "Usage: npm run sim:failover -- [OPTION]..."],
  );
  const unknown = run("--sedes");
  assert.equal(unknown.status, 2);
  assert.match(unknown.stderr, /^Unknown option '--sedes'\n\nUsage: /);
});
