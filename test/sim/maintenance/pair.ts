import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { MemberView } from "../../../src/model/member.ts";
import { extractRelease } from "../../released/source.ts";
import { Simulation, type SimulationOptions } from "../simulation.ts";
import type { SimCluster } from "../world/cluster.ts";
import { loadProgram, type Program, THIS_PROGRAM } from "../world/program.ts";

export const [EAST, WEST] = ["c0000", "c0001"];
/** All sessions are open by this time. */
export const STARTED_MS = 10_000;

/** Two clusters without faults. */
export class Pair extends Simulation {
  constructor(options: Partial<SimulationOptions> = {}) {
    super({ seed: "pair", clusterCount: 2, faults: [], faultPhaseMs: 0, ...options });
  }

  start(): void {
    this.begin();
    this.advance(STARTED_MS);
  }

  replicasOf(id: string): readonly SimCluster[] {
    return this.clusters.filter(({ cluster }) => cluster === id);
  }

  /** The cluster as each replica of the other one reports it. */
  viewsOf(id: string): readonly MemberView[] {
    return this.clusters.flatMap(({ core }) =>
      core!.members().filter(({ cluster, self }) => cluster === id && !self),
    );
  }

  /** The refusals and changes of a peer's state since the start. */
  get disturbances(): Simulation["notes"] {
    return this.notes.filter(
      ({ atMs, note }) => atMs > STARTED_MS && ["peerState", "refused"].includes(note.kind),
    );
  }
}

let former: Program | undefined;

/** Returns the option with which one cluster runs 0.7.0, the last version that neither replaces sessions nor reports outages. */
export async function withFormerVersionIn(id: string): Promise<Pick<SimulationOptions, "programOf">> {
  if (former === undefined) {
    using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-released-"));
    extractRelease(folder.path, "76f3d8ab");
    former = await loadProgram(join(folder.path, "src"));
  }
  return { programOf: (name) => (name.startsWith(id) ? former! : THIS_PROGRAM) };
}
