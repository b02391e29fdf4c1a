/**
 * Writes the `history.json.gz` of a released version, with the recorder of that version:
 *   src/cli/run-node test/released/record-history.ts COMMIT
 */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import type { StoredHistory } from "../../src/history/stored.ts";
import type * as clusters from "../daemon/history/recording-cluster.ts";
import type * as historyBuilders from "../history/builders.ts";
import { CART, makeEndpoint, WEST } from "../resolve/builders.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import {
  beginLastingStates,
  messagesOf,
  type RecordedHistories,
  type StoppedHistory,
} from "./history-scenes.ts";
import { writeRecorded } from "./recorded.ts";
import { extractRelease, importReleased } from "./source.ts";

type Step = (east: clusters.RecordingCluster) => void;

const release = process.argv[2]!;
using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
extractRelease(folder.path, release, ["test"]);
const { HISTORY_KEY, LEASES, RecordingCluster } = await importReleased<typeof clusters>(
  folder.path,
  "../test/daemon/history/recording-cluster.ts",
);
const builders = await importReleased<typeof historyBuilders>(folder.path, "../test/history/builders.ts");

async function play(secondsPerStep: number, ...steps: readonly Step[]): Promise<StoppedHistory> {
  await using east = new RecordingCluster();
  const replica = await east.start();
  for (const step of steps) {
    step(east);
    await east.pass(secondsPerStep);
  }
  const messages = await messagesOf(replica.recorder);
  await east.stop(replica);
  return { atMs: east.clock.now(), lease: east.api.get(LEASES, HISTORY_KEY)!, messages };
}

function fillHistory(): StoredHistory {
  const untilMs = new VirtualClock().wall();
  const changes = Array.from({ length: 1_200 }, (_, at) =>
    builders.change(
      `team${(at >> 1) % 100}/s${at >> 1}`,
      untilMs - (1_200 - at) * 10_000,
      at % 2 ? "ok" : "warning",
    ),
  );
  return { ...builders.record(changes), untilMs: untilMs + 5_000 };
}

writeRecorded(release, "history", {
  failover: await play(60, (east) => east.setWest({ isReady: false })),
  lasting: await play(60, beginLastingStates),
  varied: await play(
    20,
    (east) => east.setWest({ isReady: false }),
    ({ cluster, clock }) =>
      cluster.setMember(WEST, { drain: { expiresAt: new Date(clock.wall() + 30_000).toISOString() } }),
    ({ cluster }) => cluster.setPods(CART, []),
    (east) => east.setWest({ isReady: true, verdict: "unreachable" }),
    (east) => east.setWest({ verdict: "connected" }),
    ({ cluster }) => cluster.setPods(CART, [makeEndpoint("10.1.0.1")]),
  ),
  full: fillHistory(),
} satisfies RecordedHistories);
