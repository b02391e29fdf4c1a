/** Plays one plan. It runs in the network namespace of the bridge, where it reaches only the nodes of this plan. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { Site } from "../harness/site.ts";
import type { Programs } from "../programs/programs.ts";
import { type Plan, traitsOf } from "./plan.ts";
import { note, Player } from "./play.ts";
import { planNodes, startCluster } from "./rig/cluster.ts";
import { Workload } from "./workload.ts";

/** The only argument, as JSON. */
export interface Job {
  readonly plan: Plan;
  readonly programs: Programs;
  /** The files that start the daemon at first, and after an upgrade. */
  readonly firstMain: string;
  readonly newMain: string;
  /** The network namespace of each node. */
  readonly namespaces: Readonly<Record<string, string>>;
  readonly folder: string;
  readonly outcomeFile: string;
}

const { plan, programs, firstMain, newMain, namespaces, folder, outcomeFile } = JSON.parse(
  process.argv[2]!,
) as Job;
note("starting the clusters");
const authority = await createAuthority("Causeway robustness tests");
const layouts = planNodes(plan.clusters);
const clusters = await Promise.all(
  layouts.map((layout) => {
    const site = new Site({
      plan: layout,
      programs,
      folder: join(folder, layout.id),
      images: join(folder, "images"),
      caPem: authority.certificatePem,
      namespaceOf: ({ name }) => namespaces[name]!,
      onUnexpectedExit: note,
      parts: new AsyncDisposableStack(),
    });
    return startCluster(site, {
      others: layouts.filter((other) => other !== layout),
      authority,
      hasSecondServer: plan.faults.some(
        ({ kind, cluster }) => cluster === layout.id && traitsOf(kind).needsSecondServer,
      ),
      daemonMain: firstMain,
    });
  }),
);
note("creating the services");
const workload = new Workload(clusters, join(folder, "changes.log"));
writeFileSync(outcomeFile, JSON.stringify(await new Player(clusters, workload, newMain).play(plan)));
// The kernel ends the programs of the clusters with this process.
process.exit(0);
