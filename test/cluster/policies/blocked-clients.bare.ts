/** Policies that block clients. The reports must say so, and their steps must lead to a working client. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { expectCommand } from "../../cli/common/expect-command.ts";
import {
  createNamespace,
  DROPPING,
  east,
  installAndJoin,
  preferOwnPods,
  REJECTING,
  untilPrints,
  useNetwork,
  west,
} from "./clusterset.ts";
import { applyText, serverPolicy } from "./recipes.ts";
import { ClientPod, clustersetName, startService } from "./workloads.ts";

const CART = clustersetName("cart");

const client = new ClientPod(west);
const otherClient = new ClientPod(east, "default");

before(async () => {
  await createNamespace("shop");
  await Promise.all([
    startService(east, "cart"),
    startService(east, "orders"),
    installAndJoin(),
    client.start(),
    otherClient.start(),
  ]);
  // No policy selects `orders`, so the path to east always works.
  await Promise.all(["cart", "orders"].map((name) => east.export("shop", name)));
  await client.untilServedBy(east, CART);
});

function silenceOf(service: string): RegExp {
  return new RegExp(`EndpointsSilent: .*shop/${service}\\b`);
}

for (const variant of [REJECTING, DROPPING]) {
  test(`a new policy that admits only the pods of a cluster is reported, ${variant.name}`, async (t) => {
    await using _network = await useNetwork(variant);
    await untilPrints("status --context west", 0);
    await using _policy = await applyText(east, serverPolicy("cart", "nodes"));
    await client.untilBlocked(CART);
    t.diagnostic(await untilPrints("check --context west", 1, silenceOf("cart"), /masquerad/i));
    await applyText(east, serverPolicy());
    await client.untilServedBy(east, CART);
    await untilPrints("status --context west", 0);
  });

  test(`exports behind such a policy are reported, also a standby, and the steps end that, ${variant.name}`, async (t) => {
    await using _network = await useNetwork(variant);
    const suffix = variant.drops ? "dropped" : "rejected";
    const [active, standby] = [`stock-${suffix}`, `books-${suffix}`];
    for (const name of [active, standby]) await applyText(east, serverPolicy(name, "nodes"));
    const [activePods, standbyPods] = await Promise.all([
      startService(east, active),
      startService(east, standby),
      startService(west, standby),
    ]);
    // kube-router protects a new pod only after it has seen its address.
    for (const pod of [...activePods, ...standbyPods]) await client.untilBlocked(pod, undefined, 8080);
    await preferOwnPods(west, standby);
    await Promise.all([
      east.export("shop", active),
      east.export("shop", standby),
      west.export("shop", standby),
    ]);
    await client.untilBlocked(clustersetName(active));
    await client.untilServedBy(west, clustersetName(standby));

    const step = /next: .*verify .*-n shop/;
    t.diagnostic(
      await untilPrints("check --context west", 1, silenceOf(active), silenceOf(standby), /masquerad/i, step),
    );
    for (const name of [active, standby])
      assert.doesNotMatch(await expectCommand(`explain shop/${name} --context west`, 1), /✓/);
    const failure = new RegExp(`✗ west to shop/${active} `);
    t.diagnostic(
      await expectCommand("verify --context west -n shop", 2, failure, /masquerading.* verify --contexts/),
    );
    await expectCommand(
      "verify --contexts west,east --only connect",
      0,
      /west to east +172\.30\.2\.1 /,
      /docs network-policies/,
    );

    for (const name of [active, standby]) await applyText(east, serverPolicy(name));
    await client.untilServedBy(east, clustersetName(active));
    await otherClient.untilBlocked(clustersetName(active));
    await expectCommand("verify --context west -n shop", 0);
    await untilPrints("status --context west", 0);
  });
}
