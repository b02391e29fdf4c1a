/** A failback and a game day on the demo, whose daemons run the last release. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, describe, test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { extractRelease, whyNoRelease } from "../../released/source.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { CONTEXTS, useDemo } from "./demo.ts";

const NOTICE = /^- Clients of shop\/cart in east may still be connected to west/m;

async function print(line: string): Promise<string> {
  return (await causewayInColumns(Infinity, ...line.split(" "), "--request-timeout=100s")).stdout;
}

describe("with daemons of the last release", { skip: whyNoRelease() }, async () => {
  const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
  const program = extractRelease(folder.path, LAST_RELEASE);
  const { kubectl } = await useDemo({
    programOf: () => program,
    settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
  });
  after(() => folder.remove());

  test("reconnect replaces the pods that the failback of an attached Service has left, and the notice ends", async () => {
    const scale = (count: number) =>
      kubectl.ok(`--context east -n shop scale deployment cart --replicas=${count}`);
    const listPods = async () =>
      (await kubectl.ok("--context west -n shop get pods -l app=cart -o name")).match(/\S+/g)!;
    const reconnect = `reconnect west ${CONTEXTS} --yes`;
    await kubectl.ok("--context east -n shop annotate service cart causeway.dev/attach=cart");
    await awaitCommand("status --context east -n shop", 0, /traffic goes to east, with west in reserve/);
    await scale(0);
    await awaitCommand("history --context east", 0, /Service shop\/cart: .* from own cluster to west/);
    await expectCommand(reconnect, 1, /No restart for shop\/cart: a failover .* in east still uses west/);
    await scale(2);
    await awaitCommand("history --context east", 0, /Service shop\/cart: .* to own cluster:/);
    for (const line of ["status", "whatif west"]) assert.match(await print(`${line} ${CONTEXTS}`), NOTICE);

    const oldPods = new Set(await listPods());
    await expectCommand(reconnect, 0, /Restarted shop\/cart/, /No recorded failback remains/);
    assert.ok(oldPods.isDisjointFrom(new Set(await listPods())));
    for (const line of ["status", "whatif west"])
      assert.doesNotMatch(await print(`${line} ${CONTEXTS}`), NOTICE);
  });

  test("a drill names reconnect only if it has moved clients to a cluster that they did not use", async () => {
    await kubectl.ok("--context east -n shop annotate service cart causeway.dev/attach-");
    await awaitCommand(`whatif east ${CONTEXTS}`, 0, /^(?!.*Service shop)/s);
    const drill = `game-day east ${CONTEXTS} --only drain --hold 0s`;
    assert.doesNotMatch(await expectCommand(`${drill} --yes`, 0, /as predicted/), /reconnect/);
    await kubectl.ok("--context east apply -f", [`${PROJECT}deploy/examples/cart-failover.yaml`]);
    await awaitCommand(`whatif east ${CONTEXTS}`, 0, /shop\/cart: east -> west/);
    assert.doesNotMatch(await expectCommand(drill, 0), /reconnect/);
    await expectCommand(
      `${drill} --yes`,
      0,
      /as predicted\n.*\n +\S+ reconnect west --dry-run --contexts east,west,north\n/,
    );
  });
});
