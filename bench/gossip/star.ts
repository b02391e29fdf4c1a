import { parseArgs } from "node:util";
import { detectionTimes, silentDeath } from "../../test/sim/detection.ts";
import { integer } from "../../test/sim/options.ts";
import { clusterNames, Simulation } from "../../test/sim/simulation.ts";
import type { SimCluster } from "../../test/sim/world/cluster.ts";
import { checkFigure } from "../support/goal.ts";

// A star in virtual time, with the default timeouts and a round trip of about 90 ms. The teams are joined only with the centres.
//   --teams 255     number of teams
//   --centres 1     number of centres: 1 or 2

const { values } = parseArgs({
  options: { teams: { type: "string", default: "255" }, centres: { type: "string", default: "1" } },
});
const teamCount = integer("--teams", values.teams, 2, 1_000);
const centreCount = integer("--centres", values.centres, 1, 2);

const START_MS = 40_000;
/** Two intervals of beacons and of comparisons. */
const REST_MS = 60_000;
const CHANGE_EVERY_MS = 10_000;
const RESTART_MS = 5_000;
const RECONNECT_MS = 20_000;
const DEAD_MS = 10_000;
const STEP_MS = 10;
const SERVICE = "shop/cart";

const star = new Simulation({
  seed: "star",
  clusterCount: centreCount + teamCount,
  centres: clusterNames(centreCount),
  faults: [],
  faultPhaseMs: 1,
  changesPerSecond: 0,
  regionOf: (name) => `region-${Number(name.slice(1)) % 5}`,
});
const centres = star.clusters.slice(0, centreCount);
const teams = star.clusters.slice(centreCount);
const centre = centres[0]!;

function checkConnected(when: string): void {
  const connected = (cluster: SimCluster) => new Set(cluster.core!.connectedPeers);
  const ofCentres = centres.map(connected);
  const count = teams.filter((team) =>
    centres.every(({ cluster }, at) => ofCentres[at]!.has(team.cluster) && connected(team).has(cluster)),
  ).length;
  checkFigure(`teams connected ${when}`, count, "", { atLeast: teamCount });
}

function checkChange(when: string): void {
  const rootIn = ({ store }: SimCluster) => store!.logOf(centre.cluster)?.head.head.root;
  const [startMs, before] = [star.timeline.nowMs, rootIn(centre)];
  star.change(centre, `changed/at-${Math.round(startMs)}`);
  const hasArrived = () =>
    rootIn(centre) !== before && teams.every((team) => rootIn(team) === rootIn(centre));
  while (!hasArrived() && star.timeline.nowMs - startMs < REST_MS) star.advance(STEP_MS);
  const seconds = (star.timeline.nowMs - startMs) / 1_000;
  checkFigure(`a change reaches the last team ${when}`, seconds, " s", { atMost: 1 });
}

/** Prints the bytes of the frames, without those of gRPC, TLS and TCP. */
function printTraffic(when: string, forMs: number): void {
  const before = { ...centre.core!.counters.bytes };
  star.advance(forMs);
  const { sent, received } = centre.core!.counters.bytes;
  const rate = (bytes: number) => `${(bytes / forMs).toFixed(0)} KB/s`;
  console.log(
    `  ${when}, a centre sends ${rate(sent - before.sent)}, and receives ${rate(received - before.received)}`,
  );
}

console.log(`${teamCount} teams, ${centreCount === 1 ? "one centre" : "two centres"}`);
star.begin();
star.advance(START_MS);
checkConnected("after the start");
const firstNote = star.notes.length;
printTraffic("at rest", REST_MS);
checkChange("at rest");
for (const [at, team] of teams.entries())
  star.timeline.after((at * CHANGE_EVERY_MS) / teamCount, () => star.change(team, SERVICE));
printTraffic(`while each team has a change in ${CHANGE_EVERY_MS / 1_000} s`, CHANGE_EVERY_MS);
const interruptions = star.notes.slice(firstNote).filter(({ note }) => note.kind === "peerState");
checkFigure("changes of a peer's state until now", interruptions.length, "", { atMost: 0 });

centre.saveMembers();
star.inject({ atMs: 0, kind: "restart", a: centre.name, forMs: RESTART_MS });
star.advance(RESTART_MS + RECONNECT_MS);
checkConnected("after a restart of the centre");
checkChange("after the restart");
star.assertAgreement();
const demotions = star.notes.filter(({ note }) => note.kind === "peerState" && note.to === "unreachable");
checkFigure("clusters found unreachable until now", demotions.length, "", { atMost: 0 });

const times = detectionTimes(star, centre.name, silentDeath(centre.name, 2 * DEAD_MS), DEAD_MS);
const lastMs = Math.max(...teams.map(({ name }) => times.get(name) ?? Number.POSITIVE_INFINITY));
checkFigure("the last team notices the dead centre", lastMs / 1_000, " s", { atMost: 5 });
