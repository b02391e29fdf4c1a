import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items } from "../../../src/text/json.ts";
import { IMPORTS } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { judgePorts } from "./judge/ports.ts";
import { checkClients, truthOf } from "./judge-scene.ts";
import { checkPorts } from "./port-reports.ts";
import { CART, DB, OTHERS, Scene, SECOND_MS } from "./scene.ts";

const HTTPS = { name: "https", protocol: "TCP", port: 443 } as const;

test("the judge demands that whatif and drain name a port that only one cluster has", async () => {
  await using scene = new Scene("ports", [{ ...HTTP, targetPort: 8_080 }]);
  for (const [at, service] of [CART, DB].entries()) {
    scene.cluster.serve(service, service === DB);
    scene.setOwnPods(service, [makeEndpoint(`10.1.${at}.1`)]);
    const type = service === DB ? "Headless" : "ClusterSetIP";
    const pod = makeEndpoint(`10.2.${at}.1`, { ports: [HTTPS] });
    scene.setExport(makeState(WEST, { service, type, ports: [HTTP, HTTPS] }, [pod]));
  }
  await scene.start();
  await scene.passTime(40 * SECOND_MS);
  scene.forgetChanges();
  const outputs = await checkClients(scene);
  await checkPorts(scene, outputs, 40 * SECOND_MS);
  for (const service of [CART, DB]) {
    const silent = { lines: [], isOk: true };
    const named = { lines: [`PORT LOST     ${service}: port https would have no endpoints`], isOk: false };
    const faultWith = (loss: typeof silent | typeof named) =>
      judgePorts(truthOf(scene, service), outputs, [{ cluster: WEST, loss, drain: silent }], true)[0]
        ?.message;
    assert.match(faultWith(silent) ?? "", /port https: whatif west/);
    assert.match(faultWith(named) ?? "", /port https: drain west/);
  }
});

test("a restart without gossip keeps reporting a port that no pod behind a load balancer serves", async () => {
  await using scene = new Scene("ports", [{ ...HTTP, targetPort: 8_080 }]);
  const far = OTHERS.at(-1)!;
  const ports = [HTTP, HTTPS];
  const addresses = [{ family: "IPv4", address: "192.0.2.1" }] as const;
  const pods = [makeEndpoint("10.4.0.1"), makeEndpoint("10.4.0.2", { ports, ready: false, serving: false })];
  scene.setExport(
    makeState(far, { ports, externalAddresses: { kind: "LoadBalancer", addresses, ports } }, pods),
  );
  const portMessage = () => {
    const { conditions } = fields(scene.cluster.api.get(IMPORTS, CART)?.status);
    return /No endpoint can be used for port https[^.]*/.exec(JSON.stringify(items(conditions)))?.[0];
  };
  await scene.start();
  await scene.passTime(40 * SECOND_MS);
  const before = portMessage();
  assert.notEqual(before, undefined);
  await scene.stop();
  await scene.setUnreachable([far], true);
  await scene.start();
  await scene.passTime(40 * SECOND_MS);
  assert.equal(portMessage(), before);
});
