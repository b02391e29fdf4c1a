/** The commands in clusters whose Namespaces are labelled for Istio's sidecars. No Istio runs here. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { causeway } from "../../support/run-command.ts";
import { CONTEXTS, useDemo } from "./demo.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});

function noticeFor(contexts: string, page = "README"): RegExp {
  return new RegExp(
    `^! HTTP and gRPC clients with sidecars in ${contexts} may stay with the old cluster, even on new connections. See deploy/with/istio/${page}.md$`,
    "m",
  );
}

const NOTICE = noticeFor("east, north");

test("status and check inform of sidecars without ServiceEntries, and suggest no command", async () => {
  assert.doesNotMatch(await awaitCommand(`explain shop/cart ${CONTEXTS}`, 0), /sidecar/);
  await kubectl.ok("--context east label namespace shop istio-injection=enabled");
  await kubectl.ok("--context north label namespace shop istio.io/rev=stable");
  const status = await awaitCommand(
    `status ${CONTEXTS}`,
    0,
    /- SidecarsWithoutServiceEntries Istio: .* See deploy\/with\/istio\/README.md \(in east and north\)/,
  );
  assert.doesNotMatch(status, /Next/);
  const { stdout } = await causeway("check", "--context", "east");
  assert.match(stdout, /- SidecarsWithoutServiceEntries: .*README.md\n(?! +(next|repair):)/);
});

test("drain names the contexts whose sidecars may stay, and status does not claim that they have moved", async () => {
  await expectCommand(`drain west --dry-run ${CONTEXTS}`, 0, NOTICE);
  await expectCommand(`drain west ${CONTEXTS}`, 0, NOTICE);
  const qualified = /New connections to shop\/cart have moved for clients without a sidecar$/m;
  await expectCommand(`status ${CONTEXTS}`, 0, qualified);
  await expectCommand("status --context north", 0, qualified);
  await expectCommand("status --context west", 0, /New connections to shop\/cart have moved$/m);
  await expectCommand(`undrain west ${CONTEXTS}`, 0);
});

test("promote and explain claim a move only for clients without a sidecar", async () => {
  await expectCommand(
    `promote shop/cart --to west ${CONTEXTS}`,
    0,
    NOTICE,
    /^✓ east: follows term 1: clients without a sidecar use only west$/m,
    /^✓ west: follows term 1: clients use only west$/m,
  );
  await awaitCommand(
    "explain shop/cart --context north",
    0,
    noticeFor("north"),
    /^ +without a sidecar, a new connection over .* goes to west/m,
    /^ +term 1: clients without a sidecar use only west$/m,
  );
  const json = await expectCommand(`promote shop/cart --to west -o json ${CONTEXTS}`, 0);
  assert.partialDeepStrictEqual(JSON.parse(json), { health: "ok", sidecarsMayStay: ["east", "north"] });
});

test("a cluster that is also ambient gets the page on ambient mode", async () => {
  await kubectl.ok("--context east label namespace shop istio.io/dataplane-mode=ambient");
  await awaitCommand(
    `explain shop/cart ${CONTEXTS}`,
    0,
    noticeFor("east", "gateways-and-ambient"),
    noticeFor("north"),
  );
});
