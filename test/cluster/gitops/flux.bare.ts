/** Follows deploy/with/flux/README.md with Flux's own controllers. Each test continues with the state of the one before. */
import assert from "node:assert/strict";
import { after, before } from "node:test";
import { findFlux } from "../../clients/charts/flux.ts";
import { exportAndReachOrders, Shell, startShop } from "../install/user.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { step } from "../with/pages.ts";
import { assertUninstalls, MEMBERS, waitForField } from "./cluster-steps.ts";
import { bootstrapFlux } from "./flux.ts";
import { testManagedShop } from "./managed-shop.ts";
import { Repository } from "./repository.ts";

const KUSTOMIZATIONS = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations";
const program = await findFlux();
const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const repository = new Repository(shell, "flux");
const processes = new AsyncDisposableStack();

function flux({ id }: TestCluster, args: string): Promise<string> {
  return repository.run(`"${program}" --context ${id} --timeout 4m ${args}`);
}

/** Fetches the newest commit in both clusters, and waits until these Kustomizations have applied it and are ready. */
async function reconcile(...names: readonly string[]): Promise<void> {
  const reconcileIn = async (cluster: TestCluster) => {
    await flux(cluster, "reconcile kustomization flux-system --with-source");
    for (const name of names) await flux(cluster, `reconcile kustomization ${name}`);
  };
  await Promise.all(clusters.map(reconcileIn));
}

async function manageShop(): Promise<void> {
  await repository.pushAfter(
    'for c in east west; do sed "s|./shop|./shop/$c|" "$DEPLOY/with/flux/shop.yaml" > clusters/$c/shop.yaml; done',
  );
}

before(async () => {
  await repository.create();
  await repository.pushAfter(
    "for c in east west; do mkdir -p clusters/$c && touch clusters/$c/.gitkeep; done",
  );
  for (const cluster of clusters) await bootstrapFlux(cluster, repository, processes);
  await startShop(shell, east, west);
});
after(() => processes.disposeAsync());

step("the Flux page leads to ready Kustomizations and an imported service", async () => {
  await repository.follow("Install");
  await reconcile("causeway");
  await repository.follow("Join");
  await reconcile("causeway-members");
  await exportAndReachOrders(shell, east, west);
});

step("install and uninstall name the Kustomization that would undo them", async () => {
  for (const command of ["install", "uninstall --yes"])
    await assert.rejects(shell.run(`causeway ${command}`, east), /Flux \(Kustomization "causeway"\) manages/);
});

step("flux diff shows drift after an edit, but not from the daemon or a drain", async () => {
  const diff = (name: string, path: string) =>
    flux(east, `diff kustomization ${name} --path ${path} --progress-bar=false`);
  const setDrain = (drain: object | null) =>
    east.kubectl.ok("patch clustersetmember west --type merge -p", [JSON.stringify({ spec: { drain } })]);
  await setDrain({ reason: "upgrade" });
  await reconcile("causeway-members");
  await waitForField(east, `${MEMBERS}/west`, "spec.drain.reason", /upgrade/);
  assert.equal(await diff("causeway", "causeway/base"), "");
  assert.equal(await diff("causeway-members", "causeway/members"), "");
  await setDrain(null);
  await east.kubectl.ok("-n causeway-system scale deployment causeway --replicas 1");
  await assert.rejects(diff("causeway", "causeway/base"), /causeway drifted/);
  await reconcile("causeway");
});

testManagedShop(
  { manageShop, reconcile: () => reconcile("causeway", "causeway-members", "shop") },
  shell,
  repository,
  [east, west],
);

step("Flux removes an annotation that kubectl has set under its own field manager", async () => {
  await east.kubectl.ok("-n shop annotate serviceexport orders causeway.dev/handshakes=off");
  await reconcile("shop");
  assert.doesNotMatch(await east.kubectl.ok("-n shop get serviceexport orders -o yaml"), /handshakes/);
});

step("the health checks of shop.yaml fail at an invalid export", async () => {
  await repository.pushAfter(`cp "$DEPLOY/examples/cart-export.yaml" shop/east/
    kubectl -n shop create service externalname cart --external-name cart.example --dry-run=client -o yaml > shop/east/cart.yaml`);
  await reconcile();
  await waitForField(
    east,
    `${KUSTOMIZATIONS}/shop`,
    "status.conditions",
    /ServiceExport\/shop\/cart status: 'Failed'/,
  );
  await repository.pushAfter("rm shop/east/cart*.yaml");
  await reconcile("shop");
});

step("with a suspended Kustomization, uninstall --force drains first, and keeps CRDs and keys", async () => {
  await assertUninstalls(east, west, async () => {
    await flux(east, "suspend kustomization causeway");
    await shell.run("causeway uninstall --yes --force --drain 10s", east);
  });
});
