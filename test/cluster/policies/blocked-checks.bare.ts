/**
 * Policies that admit the clients, but block the node check, the health check or the pod of `verify`. Denied packets are dropped.
 * The daemons remember which ports have responded, so the tests with an incomplete policy come first.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { causeway } from "../../support/run-command.ts";
import { unplug } from "../support/packets.ts";
import { addRule } from "../truth/faults.ts";
import { untilPasses } from "../with/pages.ts";
import {
  assertLasts,
  createNamespace,
  DROPPING,
  east,
  installAndJoin,
  runSuggested,
  untilPrints,
  useNetwork,
  west,
} from "./clusterset.ts";
import { applyText, networkPolicy, type Part, policyOf, serverPolicy } from "./recipes.ts";
import { ClientPod, clustersetName, startService } from "./workloads.ts";

const CART = clustersetName("cart");
const SECOND_NODE = east.facts.nodes[1]!;
const SECOND_NODE_PODS = "10.10.2.0/24";
/** The daemon tries port 4 on each node every 30 s, and no report shows the result. */
const PORT_4_TRIED_MS = 35_000;

const client = new ClientPod(west);
const parts = new AsyncDisposableStack();
let cartPods: readonly string[];

before(async () => {
  parts.use(await useNetwork(DROPPING));
  await createNamespace("shop");
  await protectShop("localDaemon", "port4");
  [cartPods] = await Promise.all([startService(east, "cart"), installAndJoin(), client.start()]);
  await east.export("shop", "cart");
});
after(() => parts.disposeAsync());

/** Applies the manual's policy to all pods of `shop`. */
async function protectShop(...without: readonly Part[]): Promise<void> {
  await applyText(
    east,
    serverPolicy("cart", ...without).replace(/podSelector:\n.*name: cart\}/, "podSelector: {}"),
  );
}

/** Returns a policy that permits the daemon only the local pods and these ranges. */
function daemonEgress(...ranges: readonly string[]): string {
  const to = [{ namespaceSelector: {} }, ...ranges.map((cidr) => ({ ipBlock: { cidr } }))];
  return networkPolicy("causeway-system", "egress", {
    podSelector: {},
    policyTypes: ["Egress"],
    egress: [{ to }],
  });
}

/** Permits the daemon of east the control plane's node, and the pods and load balancers of west, but not its second node. */
function forgetSecondNode(): Promise<AsyncDisposable> {
  return applyText(east, daemonEgress("172.30.1.1/32", "10.20.0.0/16", "172.31.2.0/24"));
}

async function loseRouteToSecondNode(): Promise<AsyncDisposable> {
  const undo = new AsyncDisposableStack();
  await addRule(west.facts.nodes, `FORWARD -t mangle -d ${SECOND_NODE_PODS} -j DROP`, undo);
  return undo;
}

async function assertUsesBothPods(): Promise<void> {
  assert.deepEqual(await client.respondingPods(CART, 30), new Set(cartPods));
}

async function untilHealthy(): Promise<void> {
  await untilPrints("status --contexts east,west", 0);
  await untilPasses("both pods to respond", assertUsesBothPods);
}

describe("if a policy admits neither port 4 nor the local daemon", () => {
  test("a lost route is reported as a possible overload", async () => {
    await untilHealthy();
    await using _ = await loseRouteToSecondNode();
    await untilPrints("check --context west", 1, /no pod on node east-2 responds, which may be an overload/);
  });

  test("a node that the daemon may not reach counts as down, and the step names its egress policy", async (t) => {
    await untilHealthy();
    await using _ = await forgetSecondNode();
    t.diagnostic(await untilPrints("check --context east", 1, /NodeDown.*east-2/, /egress/i));
  });
});

describe("with the manual's policy", () => {
  let port4Tried: Promise<void>;

  before(async () => {
    await protectShop();
    await untilPasses("port 4 to refuse", async () => {
      for (const pod of cartPods) assert.match(await client.connect(pod, 4), /refused/);
    });
    port4Tried = sleep(PORT_4_TRIED_MS);
  });

  test("a node that the daemon may not reach keeps its traffic", async () => {
    await untilHealthy();
    await using _ = await forgetSecondNode();
    await untilPasses("the check to be blocked", async () => {
      assert.match((await causeway("status", "--context", "east", "-o", "json")).stdout, /NodeCheckBlocked/);
    });
    await assertLasts(async () => {
      await assertUsesBothPods();
      await expectCommand("status --contexts east,west", 0);
    });
  });

  test("a lost route is not taken for an overload", async () => {
    await Promise.all([untilHealthy(), port4Tried]);
    await using _ = await loseRouteToSecondNode();
    await untilPrints(
      "check --context west",
      1,
      /no pod on node east-2 responds(?!, which may be an overload)/,
    );
    await client.untilServedBy(east, CART);
  });

  test("PathBroken names NetworkPolicies and verify if the daemon's egress policy lacks the remote pods", async (t) => {
    await untilHealthy();
    await using _ = await applyText(west, daemonEgress("172.30.2.0/24", "172.31.1.0/24"));
    t.diagnostic(await untilPrints("check --context west", 2, /PathBroken/, /NetworkPolic/, /verify/));
    await assertUsesBothPods();
  });

  test("verify -n says that the clients' egress policy does not admit its pod, and how to admit it", async (t) => {
    await untilHealthy();
    t.after(() => west.kubectl.ok("-n shop delete networkpolicies --all"));
    await applyText(west, networkPolicy("shop", "deny", { podSelector: {}, policyTypes: ["Egress"] }));
    await applyText(west, policyOf("topics/network-policies", "client"));
    const output = await expectCommand("verify --context west -n shop", 2, /do not admit the test pods/);
    t.diagnostic(output);
    assert.doesNotMatch(output, /drain/);
    await assertUsesBothPods();
    await runSuggested(output, /echo .* apply -f -$/);
    assert.doesNotMatch(await expectCommand("verify --context west -n shop", 0), /do not admit/);
  });

  test("an unplugged node loses its traffic, and is not taken for an overload", async () => {
    await untilHealthy();
    await using _ = await unplug([SECOND_NODE]);
    await client.untilServedBy(east, CART);
    await assertLasts(async () =>
      assert.doesNotMatch((await causeway("check", "--context", "west")).stdout, /overload/),
    );
  });
});
