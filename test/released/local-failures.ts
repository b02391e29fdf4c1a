import { DEFAULT_RULES } from "../../src/model/failover.ts";
import { parseServiceName } from "../../src/model/names.ts";
import { among } from "../health/world.ts";
import { CART } from "../resolve/builders.ts";
import { OwnScene, podAt } from "../sim/failover/own-pods/own-scene.ts";
import { seededRandom } from "../sim/world/random.ts";

const NODES = [1, 2, 3, 4, 5];
const CART_PODS = NODES.map((node) => podAt(`10.1.${node}.1`));
const WEB_PODS = NODES.map((node) => podAt(`10.1.${node}.2`));

/** The cluster of `local-findings.json`: two services with a pod on each of five nodes. No daemon runs yet. */
export function openFiveNodes(): OwnScene {
  const scene = new OwnScene(seededRandom("local findings"), DEFAULT_RULES);
  scene.export(CART, CART_PODS, [podAt("10.2.1.1")]);
  scene.export(parseServiceName("shop/web"), WEB_PODS, []);
  return scene;
}

/** The pod of cart on node 3 falls silent, the one on node 4 refuses connections, and the pod network of node 5 breaks. */
export function failLocalPods({ network }: OwnScene): void {
  network.fail(among([CART_PODS[2]!]), "timedOut");
  network.fail(among([CART_PODS[3]!]), "refused");
  network.fail(among([CART_PODS[4]!, WEB_PODS[4]!]), "timedOut");
}
