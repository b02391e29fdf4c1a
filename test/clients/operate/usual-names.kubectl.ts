/** The reports on a service whose clients call the usual name of an attached Service. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import type { Overview } from "../../../src/http/page/overview.ts";
import type { Timeline } from "../../../src/http/page/timeline.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { allCommandsOf, blocksOf, partOf, runInShell } from "../documents.ts";
import { findKubectl } from "../kubectl.ts";
import { CONTEXTS, useDemo } from "./demo.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, folder, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east] = demo.clusters as [RunningCluster];
const BOTH = "--contexts east,west";

async function readPage<Part>(path: string): Promise<Part> {
  return (await (await fetch(`http://127.0.0.1:${east.ports.http}/page/${path}`)).json()) as Part;
}

function inNorth(command: string): Promise<string> {
  return kubectl.ok(`--context north -n shop ${command}`);
}

async function scaleCart(context: string, replicas: number): Promise<void> {
  await kubectl.ok(`--context ${context} -n shop scale deployment cart --replicas=${replicas}`);
}

test("explain says that a Service is not attached, however its name is written", async () => {
  for (const name of ["shop/cart", "cart -n shop", "cart.shop.svc.clusterset.local", "http://cart.shop"])
    await expectCommand(
      `explain ${name} --context east`,
      0,
      /Service shop\/cart is not attached, so its usual/,
    );
});

test("a Service without pods that is not attached is a note, and a warning beside an attached Service", async () => {
  const annotate = (change: string) => kubectl.ok(`--context east -n shop annotate service ${change}`);
  await kubectl.ok("--context east apply -f", [`${PROJECT}deploy/examples/cart-failover.yaml`]);
  await scaleCart("east", 0);
  await awaitCommand(
    "status --context east",
    0,
    /shop\/cart have moved, but only under the clusterset name$/m,
    /UsualNameDown Service shop\/cart: .* does not reach west/,
  );
  await annotate("orders causeway.dev/attach=cart");
  const printed = await awaitCommand(
    "status --context east",
    1,
    /NotAttached Service shop\/cart: .*no ready pod/,
  );
  assert.match(
    printed,
    /Clients in east cannot reach Service shop\/cart\. The usual name of shop\/cart has not moved/,
  );
  await expectCommand("services --context east", 1, /shop\/cart .*warning/);
  await annotate("cart causeway.dev/attach=false");
  await eventually(async () => {
    assert.doesNotMatch(await expectCommand("status --context east", 0), /NotAttached|UsualNameDown/);
  });
  await annotate("cart orders causeway.dev/attach-");
  await kubectl.ok("--context east -n shop delete failoverpolicy cart");
  await scaleCart("east", 2);
  await awaitCommand(`status ${BOTH}`, 0, /all healthy$/m, /^(?!.*UsualNameDown)/s);
});

test("whatif counts an import and the attached Service of its name once", async () => {
  for (const context of ["east", "west"]) {
    await kubectl.ok(`--context ${context} -n shop annotate service cart causeway.dev/attach=true`);
    await awaitCommand(
      `status --context ${context} -n shop`,
      0,
      /cart +traffic goes to \w+, with \w+ in reserve/,
    );
  }
  const printed = await expectCommand(
    "whatif east --context east",
    0,
    /of 1 service: .* 1 would move, 0 would not/,
  );
  assert.deepEqual(printed.match(/moves .*cart: \w+ -> \w+/g), [
    "moves         Service shop/cart: east -> west",
  ]);
  assert.equal(printed.match(/shop\/cart/g)!.length, 1, printed);
  await expectCommand(`whatif east ${BOTH}`, 0, /only a last resort, 1 would move\n/);
});

test("whatif says so if only the clusterset name would move", async () => {
  await expectCommand(
    "whatif west --context east",
    0,
    /of 1 service: .* 0 would move, 1 would move only under the clusterset name, 0 would not change/,
    /moves +shop\/cart: .* -> east.*; only its clusterset name moves/,
  );
});

test("a cluster with only clients reports no move, and a drain counts the move of its clients", async () => {
  await inNorth("scale deployment cart --replicas=0");
  await inNorth("annotate service cart causeway.dev/attach=cart");
  await awaitCommand("status --context north -n shop", 0, /cart +cart +traffic goes to east 50 %, west 50 %/);
  await eventually(async () => {
    assert.doesNotMatch(await expectCommand("status --context north", 0), /moved/);
  });
  await expectCommand(
    `drain west --dry-run ${CONTEXTS}`,
    0,
    /last resort, 0 would move, 1 would move only for some clients\n +STAYS .*in west/,
  );
  await inNorth("annotate service cart causeway.dev/attach-");
  await inNorth("scale deployment cart --replicas=2");
});

test("an attached Service that is not exported has moved once its pods are deleted", async () => {
  await inNorth("rollout status deployment cart");
  await inNorth("annotate service cart causeway.dev/attach=cart");
  await awaitCommand("status --context north -n shop", 0, /cart +cart +traffic goes to north/);
  await inNorth("scale deployment cart --replicas=0");
  await eventually(async () => (await inNorth("get pods -l app=cart -o name")) === "");
  await awaitCommand("status --context north", 0, /New connections to shop\/cart have moved$/m);
  await inNorth("annotate service cart causeway.dev/attach-");
  await inNorth("scale deployment cart --replicas=2");
});

test("a Service that is attached to another local export has moved once its own pods are deleted", async () => {
  const inEast = (command: string) => kubectl.ok(`--context east -n shop ${command}`);
  await inEast("annotate service orders causeway.dev/attach=cart");
  const before = await awaitCommand("status --context east -n shop", 0, /orders +cart +traffic goes to east/);
  assert.doesNotMatch(before, /moved/);
  await inEast("scale deployment orders --replicas=0");
  await eventually(async () => !(await inEast("get pods -o name")).includes("orders"));
  await awaitCommand("status --context east", 0, /New connections to shop\/orders have moved$/m);
  await inEast("annotate service orders causeway.dev/attach-");
  await inEast("scale deployment orders --replicas=2");
  await awaitCommand(`status ${BOTH}`, 0, /all healthy$/m);
});

test("game-day does not run a drain that would move no attached Service", async () => {
  await expectCommand(
    `game-day ${CONTEXTS} --cluster east --only drain --yes`,
    1,
    /of 1 service: .* 1 would stay, 0 would move, 0 would not change/,
    /not run/,
    /no attached Service would move/,
  );
});

test("after a drain, no report says that a Service has moved whose local pods keep their traffic", async () => {
  await expectCommand(
    `drain east --service shop/cart --yes ${BOTH}`,
    0,
    /1 would stay, 0 would move\n +STAYS +Service shop\/cart: /,
  );
  const stays = /The usual name of shop\/cart has not moved, only its clusterset name has/;
  assert.doesNotMatch(await awaitCommand(`status ${BOTH}`, 1, /OwnPodsStay/, stays), /have moved/);
  await expectCommand("status --context west", 0, /shop\/cart have moved under the clusterset name$/m);
  await expectCommand(
    "explain shop/cart --context east",
    1,
    /attached to cart: traffic goes to east.*under the clusterset name, a new connection .* goes to west/s,
  );
  await expectCommand("services --context east", 1, /shop\/cart .*warning/, /1 service in/);
  await expectCommand("services --context west", 0, /shop\/cart .*degraded/);
  await awaitCommand(
    "history --context east",
    0,
    /shop\/cart \(clusterset name\): New connections moved .* to west/,
  );
  const { headline, services } = await readPage<Overview>("overview");
  assert.match(headline.sentences.join(), stays);
  assert.partialDeepStrictEqual(services, [
    { state: "Warning", shares: [{ cluster: "east", percent: 100 }] },
  ]);
  assert.match(services[0]!.because, /clusterset name: west$/);
  await expectCommand(`undrain east --service shop/cart ${BOTH}`, 0);
  await awaitCommand(`status ${BOTH}`, 0, /all healthy$/m);
});

test("without a policy, each report shows the failover of an attached Service once", async () => {
  await scaleCart("east", 0);
  await awaitCommand("status --context east", 0, /New connections to shop\/cart have moved$/m);
  await expectCommand(`status ${BOTH}`, 0, /New connections to shop\/cart have moved$/m);
  await expectCommand("services --context east", 0, /shop\/cart .*moved/, /1 service in/);
  const history = await awaitCommand(
    "history --context east",
    0,
    /! Service shop\/cart: New connections moved from own cluster to west/,
  );
  assert.equal(history.match(/ongoing/g)!.length, 1, history);
  await eventually(async () => {
    const { headline, services, serviceCount } = await readPage<Overview>("overview");
    assert.deepEqual([serviceCount, services[0]!.state], [1, "Moved"]);
    const moves = headline.sentences.filter((sentence) => sentence.includes("moved"));
    assert.deepEqual(moves, ["New connections to shop/cart have moved."]);
  });
  const { headlines } = await readPage<Timeline>("history");
  const failovers = headlines.flatMap(({ lane, isLasting }) => (isLasting ? lane : []));
  assert.deepEqual(failovers, ["Service shop/cart"]);
  await scaleCart("east", 2);
  await awaitCommand(`status ${BOTH}`, 0, /all healthy$/m);
});

test("after that failback, a cluster with only clients does not hold up reconnect", async () => {
  await scaleCart("north", 0);
  await eventually(async () => (await inNorth("get pods -l app=cart -o name")) === "");
  await inNorth("annotate service cart causeway.dev/attach=cart");
  await awaitCommand("status --context north -n shop", 0, /cart +cart +traffic goes to east 50 %, west 50 %/);
  await awaitCommand(`reconnect west --dry-run ${CONTEXTS}`, 1, /To restart in west:\n.*\n +shop\/cart /);
  await inNorth("annotate service cart causeway.dev/attach-");
  await scaleCart("north", 2);
});

test("a Service that follows a copy of itself has moved only after a drain of that copy", async () => {
  const page = readFileSync(`${PROJECT}deploy/manual/reference/attached-services.md`, "utf8");
  const recipe = partOf(page, "## Drain the usual name");
  writeFileSync(`${folder}/cart-pods.yaml`, blocksOf(recipe.replaceAll(/^ {3}/gm, ""), "yaml")[0]!);
  const commands = `export KUBECONFIG=${demo.kubeconfig}\n${allCommandsOf(recipe)}`;
  await runInShell(folder, await findKubectl(), commands);
  await awaitCommand(
    `status ${BOTH} -n shop`,
    0,
    /all healthy$/m,
    /cart +east +cart-pods +traffic goes to east/,
  );
  // The history records the end of a problem at its next poll.
  const withdrawal = /shop\/cart: (No longer imported|.* to nothing)/;
  await awaitCommand("history --context east", 0, withdrawal, /^(?!.*ongoing)/s);
  await expectCommand(
    "export --all -n shop --context east --dry-run",
    0,
    /skipped shop\/cart, because it only/,
  );
  await expectCommand(`drain east --service shop/cart ${BOTH}`, 3, /use --service shop\/cart-pods/);
  await expectCommand(
    `game-day ${CONTEXTS} --cluster east --only drain --yes`,
    0,
    /moves +Service shop\/cart: east -> west/,
    /✓ as predicted/,
  );
  await expectCommand(`drain east --service shop/cart-pods --yes ${BOTH}`, 0);
  await awaitCommand("status --context east", 0, /to shop\/cart and shop\/cart-pods have moved$/m);
});
