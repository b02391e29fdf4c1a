import assert from "node:assert/strict";
import { test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { ObjectApi } from "../../../src/setup/object-api.ts";
import { member } from "../../http/facts.ts";
import { CART, makeEndpoint } from "../../resolve/builders.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { expectCommand } from "../common/expect-command.ts";
import { StandbyScene } from "./standby-scene.ts";

const BOTH = "--contexts east,west";
const NOTICE =
  /^- Clients of shop\/cart in east may still be connected to west, and would fail with it, unless the servers limit the age of connections.$/m;

/** Unlike `expectCommand`, it keeps the lines about the past. */
async function print(line: string, expected = 0): Promise<string> {
  const { code, stdout, stderr } = await causewayInColumns(
    Infinity,
    ...line.split(" "),
    "--request-timeout=100s",
  );
  assert.equal(code, expected, stdout + stderr);
  return stdout;
}

async function assertNoNotice(): Promise<void> {
  for (const line of ["whatif west", "status"])
    assert.doesNotMatch(await print(`${line} ${BOTH}`), /be connected|reconnect/);
}

test("whatif and status name the clients that a failback has left in the standby, until reconnect has run", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "steady"]);
  await scene.failOverAndBack(["cart"]);
  const whatIf = await print(`whatif west ${BOTH}`);
  assert.match(whatIf, NOTICE);
  assert.doesNotMatch(whatIf, /not checked/);
  assert.doesNotMatch(await print(`whatif east ${BOTH}`), /be connected/);
  const status = await print(`status -n shop ${BOTH}`);
  assert.match(status, NOTICE);
  assert.match(
    status,
    /^Failures in the last day.*\n- Clients.*\n.* reconnect west -n shop --dry-run --contexts east,west$/m,
  );

  await expectCommand(`${/causeway (reconnect .*)/.exec(whatIf)![1]} --yes`, 0);
  await assertNoNotice();
});

test("the notice says that the pods were not checked without their context, or if they cannot be read", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.failOverAndBack();
  const unchecked = /The pods in west were not checked.*\n.* reconnect west --contexts east,west$/m;
  assert.match(await print("whatif west --context east"), unchecked);
  scene.api.answer("/shop/pods ", "timeout");
  assert.match(await print(`whatif west ${BOTH}`), unchecked);
});

test("all reads of the notice share a limit of 5 s", { timeout: 60_000 }, async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.failOverAndBack();
  const clock = new VirtualClock();
  t.mock.method(systemClock, "setTimer", clock.setTimer.bind(clock));
  const hang = (ms: number): Promise<never> => clock.advance(ms).then(() => new Promise(() => {}));
  const statusOf = Reflect.get(DaemonClient.prototype, "statusOf");
  const status = t.mock.method(
    DaemonClient.prototype,
    "statusOf",
    async function (this: DaemonClient, ...args: Parameters<typeof statusOf>) {
      await clock.advance(3_000);
      return statusOf.apply(this, args);
    },
  );
  const list = Reflect.get(ObjectApi.prototype, "list");
  t.mock.method(ObjectApi.prototype, "list", function (this: ObjectApi, ...args: Parameters<typeof list>) {
    return args[0] === "Service" ? hang(2_000) : list.apply(this, args);
  });
  await expectCommand(`whatif west ${BOTH}`, 0, /west: its pods were not checked.* limit of 5s/);
  status.mock.mockImplementation(() => hang(5_000));
  await expectCommand(`whatif west ${BOTH}`, 0, /east: open connections may be overlooked.* limit of 5s/);
});

test("whatif gives the notice for the region of the standby, and after a drain", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.drainWest();
  const record = { ...scene.east.leader.daemon.pipeline.members()[0]!.record!, region: "us" };
  scene.changes = { members: [member("east", { self: true }), member("west", { record })] };
  assert.match(await print(`whatif region:us --context east`), NOTICE);
});

test("after a drain, a service with only UDP ports gets the notice on Cilium, and not with kube-proxy", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.drainWest();
  const imported = scene.east.leader.daemon.table.get(CART)!;
  const ports = imported.ports.map((port) => ({ ...port, protocol: "UDP" as const }));
  const imports = [{ imported: { ...imported, ports } }];
  scene.changes = { imports, dataPlane: { name: "cilium", basis: "recognised" } };
  assert.match(await print(`whatif west ${BOTH}`), NOTICE);
  scene.changes = { imports, dataPlane: { name: "kube-proxy", basis: "recognised" } };
  assert.doesNotMatch(await print(`whatif west ${BOTH}`), NOTICE);
});

test("a day with rollouts, a new policy and a crash in the standby gives no notice", async (t) => {
  const scene = await StandbyScene.open(t);
  const { east } = scene;
  const rollOut = async (generation: number): Promise<void> => {
    const [old, next] = [east.cluster.podsOf(CART), makeEndpoint(`10.1.0.${100 + generation}`)];
    for (const pods of [[...old, { ...next, ready: false, serving: false }], [...old, next], [next]]) {
      east.cluster.setPods(CART, pods);
      await east.pass(5);
    }
    east.setWest({ pods: [makeEndpoint(`10.2.0.${100 + generation}`)] });
    await east.pass(3_600);
  };
  const crashWest = async (): Promise<void> => {
    east.setWest({ pods: [] });
    await east.pass(600);
    await assertNoNotice();
  };
  await rollOut(1);
  await crashWest();
  await rollOut(2);
  east.cluster.setRules(CART, { ...DEFAULT_RULES, tiers: [{ kind: "ownCluster" }] });
  await rollOut(3);
  await crashWest();
  await rollOut(4);
  const moves = (await east.lines()).filter((line) =>
    /moved from east, west to (east|own cluster)/.test(line),
  );
  assert.equal(moves.length, 2, "the first crash and the policy have moved traffic away from west");
  await assertNoNotice();
});

test("the notice ends with a later move to the standby, and with its export", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.failOverAndBack();
  await scene.scaleEast(0);
  assert.doesNotMatch(await print("whatif west --context east"), /be connected/);
  await scene.scaleEast(1);
  assert.match(await print("whatif west --context east"), NOTICE);
  scene.east.setWest({ isExported: false });
  await scene.east.pass(60);
  await assertNoNotice();
});

test("while the standby is unreachable, status says whose clients to restart", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "steady"]);
  await scene.failOverAndBack(["cart"]);
  scene.east.setWest({ verdict: "unreachable" });
  await scene.east.pass(60);
  scene.changes = { members: [member("east", { self: true }), member("west", { verdict: "unreachable" })] };
  assert.match(
    await print("status --context east", 1),
    /^- If requests to shop\/cart hang, restart its clients in east/m,
  );
});
