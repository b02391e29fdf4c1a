/** The ports `http` and `alt` have the same target port, and only west has `alt`. East prefers its own pod. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import { ATTACH_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { fields, text } from "../../../src/text/json.ts";
import { SLICES } from "../../kubernetes/world.ts";
import { loadLastRelease } from "../../released/last-daemon.ts";
import { whyNoRelease } from "../../released/source.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { chooseAsCilium, listCiliumBackends } from "./judge/cilium.ts";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { CART, Scene, SETTLE_MS } from "./scene.ts";

const ALT = { name: "alt", protocol: "TCP", port: 8080 } as const;
const [OWN, REMOTE] = ["10.1.0.1", "10.2.0.1"];

class SharedTargetScene extends Scene {
  constructor(dataPlane: SimulatedPlane) {
    super("shared target", [{ ...HTTP, targetPort: 8080 }], { dataPlane });
  }

  async begin(rules: FailoverRules = DEFAULT_RULES): Promise<void> {
    this.cluster.serve(CART, false);
    this.setOwnPods(CART, [makeEndpoint(OWN)]);
    this.cluster.setRules(CART, rules);
    await this.start();
    await this.exportInWest([HTTP]);
    await this.exportInWest([ALT, HTTP]);
  }

  async exportInWest(ports: readonly (typeof HTTP)[]): Promise<void> {
    const pod = makeEndpoint(REMOTE, { ports: ports.map((port) => ({ ...port, port: 8080 })) });
    this.setExport(makeState(WEST, { ports }, [pod]));
    await this.passTime(SETTLE_MS);
  }

  /** Checks where each port leads on nodes that have followed all changes, and on restarted nodes with both orders of the slices. */
  expectOnCilium(expected: Readonly<Record<string, string>>, service = this.#derivedName): void {
    const { api } = this.cluster;
    const slices = api.keys(SLICES).map((key) => api.get(SLICES, key)!);
    const running = this.cluster.ciliums.map((cilium) => cilium.listBackends(service));
    const restarted = [slices, slices.toReversed()].map((ordered) =>
      listCiliumBackends(ordered, `shop/${service}`),
    );
    for (const backends of [...running, ...restarted]) {
      const reached = Object.keys(expected).map((portName) => {
        const chosen = chooseAsCilium(backends, { portName, protocol: "TCP", family: "IPv4" });
        return [portName, chosen.map(({ address }) => address).join()];
      });
      assert.deepEqual(Object.fromEntries(reached), expected);
    }
  }

  get #derivedName(): string {
    return text(fields(this.cluster.derivedOf(CART)?.metadata).name);
  }
}

test("on Cilium, a port has a backend although its target port is the reserve of another port", async () => {
  await using scene = new SharedTargetScene("cilium");
  await scene.begin();
  scene.expectOnCilium({ http: OWN, alt: REMOTE });
  scene.setOwnPods(CART, []);
  await scene.passTime(SETTLE_MS);
  scene.expectOnCilium({ http: REMOTE, alt: REMOTE });
  scene.setOwnPods(CART, [makeEndpoint(OWN)]);
  await scene.passTime(10 * SETTLE_MS);
  scene.expectOnCilium({ http: OWN, alt: REMOTE });
});

test("on Cilium, a restarted daemon still knows the port that it has left out of a slice", async () => {
  await using scene = new SharedTargetScene("cilium");
  await scene.begin();
  await scene.stop();
  await scene.setUnreachable([WEST], true);
  scene.setOwnPods(CART, []);
  await scene.start();
  await scene.passTime(SETTLE_MS);
  scene.expectOnCilium({ http: REMOTE, alt: REMOTE });
});

test("on Cilium, both ports of an attached Service have a backend although they share a target port", async () => {
  await using scene = new SharedTargetScene("cilium");
  scene.cluster.annotate("basket", { [ATTACH_ANNOTATION]: "cart" }, { ports: [{ ...HTTP }, ALT] });
  await scene.begin();
  scene.expectOnCilium({ http: OWN, alt: REMOTE }, "basket");
});

test("on Cilium, a new port has a backend although its pod was idle in another slice", async () => {
  await using scene = new SharedTargetScene("cilium");
  await scene.begin({ ...DEFAULT_RULES, reserve: { from: "none" } });
  scene.expectOnCilium({ http: OWN, alt: REMOTE });
});

test("on Cilium, both ports have a backend after an upgrade from the last release", {
  skip: whyNoRelease(),
}, async () => {
  for (const from of ["nextTier", "none"] as const) {
    await using scene = new SharedTargetScene("cilium");
    const startToday = scene.startDaemon;
    scene.startDaemon = (await loadLastRelease()).start;
    await scene.begin({ ...DEFAULT_RULES, reserve: { from } });
    await scene.stop();
    scene.startDaemon = startToday;
    await scene.start();
    await scene.passTime(SETTLE_MS);
    scene.expectOnCilium({ http: OWN, alt: REMOTE });
  }
});

for (const dataPlane of ["kube-proxy", "linkerd"] as const)
  test(`with ${dataPlane}, a port keeps its reserve although another port uses the same target port`, async () => {
    await using scene = new SharedTargetScene(dataPlane);
    await scene.begin();
    await scene.stop();
    scene.setOwnPods(CART, []);
    assert.deepEqual(scene.cluster.reached(CART, HTTP.name), [REMOTE]);
  });
