import assert from "node:assert/strict";
import { test } from "node:test";
import { internalAnnotations } from "../../src/cli/common/load-balancers.ts";
import { SERVICES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import { openDemoClusters } from "../daemon/demo-clusters.ts";
import { eventually } from "../support/eventually.ts";
import { matchesSample } from "../support/samples.ts";
import { allCommandsOf, blocksOf, runInShell } from "./documents.ts";
import { readManual } from "./install/manual.ts";
import { findKubectl } from "./kubectl.ts";

const CART = { namespace: "shop", name: "cart" };

test("the load balancer of networks.md is restricted from its first write, serves the other network, and stays attached", async () => {
  const page = readManual("topics/networks", "Networks that differ");
  const [patch, check] = allCommandsOf(page).split(/^(?=kubectl )/m);
  const kubectl = await findKubectl();
  await using clusters = await openDemoClusters([], {
    networks: { east: "cloud", west: "cloud", north: "office" },
  });
  const run = (command = "") => runInShell(clusters.folder, kubectl, `KUBECONFIG=kubeconfig ${command}`);
  const expectExplanation = (cluster: string, expected: RegExp) =>
    eventually(async () => {
      const url = `http://127.0.0.1:${clusters.of(cluster).ports.http}/explain/shop/cart`;
      assert.match(await (await fetch(url, { headers: { accept: "text/plain" } })).text(), expected);
    });
  const { storage } = clusters.of("east").api;
  storage.patch(SERVICES, CART, { metadata: { annotations: { "causeway.dev/attach": "cart" } } });

  await run(patch);
  assert.partialDeepStrictEqual(storage.get(SERVICES, CART), {
    metadata: {
      annotations: { ...internalAnnotations(), "loadbalancer.openstack.org/enable-health-monitor": "true" },
    },
    spec: { type: "LoadBalancer", loadBalancerSourceRanges: ["192.168.0.0/24"] },
  });

  storage.patchStatus(SERVICES, CART, { status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } } });
  await expectExplanation("north", /through the load balancer of its Service/);
  await eventually(async () => {
    const printed = await run(check);
    assert.ok(matchesSample(blocksOf(page, "text")[0]!, printed), printed);
  });
  await expectExplanation("west", /10\.10\.\S+ .*chosen/);
  await expectExplanation("east", /is attached to cart: traffic goes to east, with west in reserve$/m);
});
