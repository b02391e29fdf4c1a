// An example for: npm run sim:failover -- --against last --scene test/sim/failover/against/example-scene.ts
// The program of one local pod stops listening, and the pod stays ready.
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { CART } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { CLIENT_FACTS } from "../client-facts.ts";
import { OwnScene, podAt } from "../own-pods/own-scene.ts";

const STOPPED = "10.1.1.2";

await using scene = new OwnScene(seededRandom("example"), DEFAULT_RULES);
scene.export(CART, ["10.1.1.1", STOPPED, "10.1.2.1", "10.1.3.1"].map(podAt), [podAt("10.2.1.1")]);
await scene.restart();
await scene.run(10_000);

// The network model decides what the daemon sees, and the facts what the clients see.
scene.network.fail(({ host }) => host === STOPPED, "refused");
CLIENT_FACTS.set(scene.cluster.api, { lossAt: ({ host }) => Number(host === STOPPED) });
await scene.run(30_000);
