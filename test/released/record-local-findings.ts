/**
 * Prints the `local-findings.json` of a released version: the status of the cluster's own ClusterSetMember while local pods fail.
 * The demo cannot record it, because it dials no pod.
 *   src/cli/run-node test/released/record-local-findings.ts COMMIT
 */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { MEMBERS } from "../kubernetes/world.ts";
import { EAST } from "../resolve/builders.ts";
import type * as daemons from "../sim/failover/daemon.ts";
import { ENDPOINT_MS } from "../sim/failover/own-pods/own-scene.ts";
import { failLocalPods, openFiveNodes } from "./local-failures.ts";
import { extractRelease, importReleased } from "./source.ts";

using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
extractRelease(folder.path, process.argv[2]!, ["test"]);
const released = await importReleased<typeof daemons>(folder.path, "../test/sim/failover/daemon.ts");

await using scene = openFiveNodes();
await scene.restart(released.SimulatedDaemon);
await scene.run(ENDPOINT_MS);
failLocalPods(scene);
await scene.run(2 * ENDPOINT_MS);
console.log(JSON.stringify(scene.cluster.api.get(MEMBERS, EAST)!.status, undefined, 2));
