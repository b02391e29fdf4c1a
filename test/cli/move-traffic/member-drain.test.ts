import { test } from "node:test";
import { facts, imported, NOW_MS } from "../../http/facts.ts";
import { WEST } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

test("drain fails while a refused write leaves the drained pods in use", async () => {
  const status = facts({
    self: { ...facts().self, caNotAfterMs: 2 * NOW_MS },
    restrictions: new Map([[WEST, { kind: "draining", reason: "", by: "us" }]]),
    imports: [{ imported: imported("shop/cart"), drainedInUse: [WEST], refusal: "A webhook denies it" }],
  });
  await using cluster = await fakeCluster({ leader: { status: () => status } });
  cluster.answer("/clustersetmembers/west", { metadata: {}, spec: {} });
  await expectCommand(
    "drain west --local",
    1,
    /can still get new connections for shop\/cart\. A webhook denies it/,
  );
});
