import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Session } from "../../../src/cli/common/session.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { NEW_CA, OLD_CA, secretWith } from "./authorities.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const CA = "Secret/causeway-ca";
const NO_ROTATION = "! --finish has no effect while no rotation is in progress";
const BOTH = OLD_CA.pem + NEW_CA.pem;

function withOldCa(t: TestContext): MemoryCluster {
  const east = new MemoryCluster(t);
  east.put(CA, secretWith({ cluster: "east", fingerprint: OLD_CA.hash }));
  east.put("ClusterSetMember/east", { status: { trustBundle: OLD_CA.pem } });
  return east;
}

/** Lets the controller fulfil a request, and then the daemon publish the result. */
function fulfil(
  east: MemoryCluster,
  request: string,
  result: Parameters<typeof secretWith>[0],
  trustBundle: string,
): void {
  east.whileWaiting = [
    () => {
      assert.partialDeepStrictEqual(east.objects.get(CA), secretWith({ request }));
      east.put(CA, secretWith({ ...result, request: null }));
    },
    () => east.put("ClusterSetMember/east", { status: { trustBundle } }),
  ];
}

test("rotate-ca publishes a second CA once, and --finish switches to it", async (t) => {
  const east = withOldCa(t);
  fulfil(east, "rotate", { nextFingerprint: NEW_CA.hash }, BOTH);
  await east.expect(
    "rotate-ca --peers=west,north",
    0,
    `✓ the cluster publishes ${OLD_CA.hash} and ${NEW_CA.hash}`,
    "Next, make the other clusters trust…",
    "causeway join --contexts east,west,north",
    "Next, switch…",
    "causeway rotate-ca --finish --peers west,north --context east",
  );
  assert.match(east.waits.join("\n"), /^the certificate controller.*\nthe kubelet .*\(600 s\)$/);
  assert.deepEqual(await east.json("rotate-ca", "…"), {
    schema: "causeway.dev/cli/rotate-ca/v1",
    context: "east",
    dryRun: false,
    fingerprints: [OLD_CA.hash, NEW_CA.hash],
  });
  assert.deepEqual(east.writes, []);
  fulfil(east, "finish", { fingerprint: NEW_CA.hash, nextFingerprint: null }, NEW_CA.pem);
  await east.expect(
    "rotate-ca --finish",
    0,
    `✓ the cluster publishes ${NEW_CA.hash}`,
    "Next, end the trust…",
    "causeway join --contexts east,OTHERS",
  );
});

test("in the centre of a star, rotate-ca suggests one join for each team", async (t) => {
  const east = withOldCa(t);
  const setHubs = (hubs: string) =>
    east.put("ConfigMap/causeway", { data: { "daemon.yaml": `gossip: {hubs: ${hubs}}` } });
  const finish = (...lines: readonly string[]) =>
    east.expect(
      "rotate-ca --finish --peers=west,north",
      0,
      "✓ the cluster publishes …",
      ...lines,
      NO_ROTATION,
    );
  for (const hubs of ["[south, east]", '"south, east"']) {
    setHubs(hubs);
    await finish(
      "Next, end the trust in the old CA, with one join for each other cluster:",
      "causeway join --contexts east,west",
      "causeway join --contexts east,north",
    );
  }
  setHubs("[west, north]");
  await finish("Next, end the trust in the old CA:", "causeway join --contexts east,west,north");
});

test("rotate-ca --dry-run names the request, and does not send it", async (t) => {
  const east = withOldCa(t);
  await east.expect(
    "rotate-ca --dry-run",
    0,
    "Would annotate Secret causeway-system/causeway-ca with …=rotate",
  );
  await east.expect("rotate-ca --dry-run --finish", 0, "Nothing would change", NO_ROTATION);
  assert.partialDeepStrictEqual(await east.json("rotate-ca --dry-run"), {
    schema: "causeway.dev/cli/rotate-ca/v1",
    request: "rotate",
    dryRun: true,
  });
  assert.deepEqual(east.writes, []);
});

test("rotate-ca fails if the daemon publishes nothing", async (t) => {
  const east = withOldCa(t);
  east.objects.delete("ClusterSetMember/east");
  await east.expect(
    "rotate-ca --finish",
    1,
    NO_ROTATION,
    "The daemon has not published the change within 600 s…",
  );
});

test("rotate-ca --finish needs every member to trust the new CA, or --yes", async (t) => {
  const east = withOldCa(t);
  east.put(CA, secretWith({ nextFingerprint: NEW_CA.hash }));
  east.put("ClusterSetMember/west", { status: { verdict: "connected" } });
  east.put("ClusterSetMember/gone", { status: { verdict: "left" } });
  east.put("ClusterSetMember/new");
  const finish = "rotate-ca --finish --dry-run";
  await east.expect(`${finish} --peers=east`, 2, "These clusters must trust the new CA first: west, new. …");
  await east.expect(`${finish} --yes`, 0, "Would annotate …=finish");

  let inWest: readonly object[] = [];
  const west = { api: { listIfServed: async () => inWest } };
  t.mock.method(Session.prototype, "kubectl", (context: string) =>
    context === "w" ? west : new Kubectl(context),
  );
  const own = { metadata: { name: "west" }, status: { sequencer: "one" } };
  const metadata = { name: "east" };
  await east.expect(`${finish} --peers=w`, 2, 'Context "w" has no ClusterSetMember east: …');
  for (inWest of [
    [own, { metadata }],
    [own, { metadata, spec: { trustBundle: OLD_CA.pem } }],
  ])
    await east.expect(
      `${finish} --peers=w`,
      2,
      'Context "w" does not trust … causeway join --contexts east,w',
    );
  await east.expect(
    `${finish} --peers=w --yes`,
    0,
    "Would annotate …=finish",
    '! --yes overrides this refusal: Context "w" does not trust …',
  );
  inWest = [own, { metadata, spec: { trustBundle: BOTH } }];
  await east.expect(`${finish} --peers=w`, 2, "… first: new. …");
});

test("rotate-ca --compromised forecasts the loss, and discards only the named CA", async (t) => {
  const east = withOldCa(t);
  east.addImport("cart", "east");
  await east.expect("rotate-ca --dry-run", 0, "Would annotate …");
  await east.expect("rotate-ca --fingerprint=a", 2, "--fingerprint needs --compromised");
  const forecast = [
    "… Without east, of 1 service…",
    "NO ENDPOINTS  shop/cart…",
    "This forecast is from the ServiceImports…",
  ];
  await east.expect("rotate-ca --compromised", 2, ...forecast, `… with --fingerprint ${OLD_CA.hash}`);
  fulfil(east, "replace", { fingerprint: NEW_CA.hash, discardedFingerprint: OLD_CA.hash }, NEW_CA.pem);
  const command = `rotate-ca --compromised --fingerprint=${OLD_CA.hash}`;
  const result = [
    `✓ the cluster publishes ${NEW_CA.hash}`,
    "Next, connect…",
    "causeway join --contexts east,OTHERS --replace",
  ];
  await east.expect(command, 0, ...forecast, ...result);
  await east.expect(command, 0, `✓ ${OLD_CA.hash} was discarded already`, ...result);
  await east.expect("rotate-ca --compromised", 2, ...forecast, `… with --fingerprint ${NEW_CA.hash}`);
});
