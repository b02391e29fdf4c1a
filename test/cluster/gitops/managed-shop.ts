/** The steps of an operator that a GitOps tool must not undo, judged by a client in a pod of west. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { allCommandsOf } from "../../clients/documents.ts";
import { expectHistoryKept } from "../install/upgrade-checks.ts";
import type { Shell } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { Client } from "../truth/client.ts";
import { expectResponse, statusOf, step, untilPasses } from "../with/pages.ts";
import { importedUids, MEMBERS, waitForField } from "./cluster-steps.ts";
import type { Repository } from "./repository.ts";

export interface Tool {
  /** Makes the tool apply the folder `shop/ID` of the repository in each cluster, with pruning. */
  manageShop(): Promise<void>;
  /** Waits until the tool has compared all its objects with the newest commit, and has repaired them. */
  reconcile(): Promise<void>;
}

/** A busy machine may delay a response. */
const CLIENT_TIMEOUT_SECONDS = 5;
const BOTH = "--contexts east,west";
const EXPORT = "/apis/multicluster.x-k8s.io/v1beta1/namespaces/shop/serviceexports/orders";
/** This Service has no pods, so only an attachment makes it work. */
const LEGACY = {
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "legacy", namespace: "shop", labels: { origin: "git" } },
  spec: { ports: [{ name: "http", port: 80 }] },
};

function addOrders(cluster: string): string {
  return `cp "$DEPLOY/examples/orders.yaml" shop/${cluster}/
    kubectl label --local -f "$DEPLOY/examples/orders-export.yaml" origin=git -o yaml > shop/${cluster}/orders-export.yaml`;
}

/** The first command of a page of the manual that sets an annotation, for other objects than its example. */
function annotateAsIn(page: string, replacements: Readonly<Record<string, string>>): string {
  const [command] = /^kubectl .* annotate .*/m.exec(
    allCommandsOf(readFileSync(`deploy/manual/${page}`, "utf8")),
  )!;
  return Object.entries(replacements).reduce((text, [from, to]) => text.replace(from, to), command);
}

/** Defines the steps. Before and after them, only east exports `orders`, and west has the pod `client`. */
export function testManagedShop(
  tool: Tool,
  shell: Shell,
  repository: Repository,
  [east, west]: readonly [TestCluster, TestCluster],
): void {
  /** Changes a field from Git in the objects that the steps write, so that the tool must apply them again. */
  const driftAndReconcile = async (): Promise<void> => {
    for (const { kubectl } of [east, west])
      await kubectl.ok("-n shop label --overwrite serviceexport orders origin=drift");
    await west.kubectl.ok("-n shop label --overwrite service legacy origin=drift");
    await west.kubectl.ok('patch clustersetmember east --type merge -p {"spec":{"addresses":null}}');
    await tool.reconcile();
    for (const cluster of [east, west]) await waitForField(cluster, EXPORT, "metadata.labels.origin", /git/);
    await waitForField(west, "/api/v1/namespaces/shop/services/legacy", "metadata.labels.origin", /git/);
    await waitForField(west, `${MEMBERS}/east`, "spec.addresses", /7300/);
  };
  /** After the reconciliation, 20 connections in a row must reach `server`. */
  const expectOnly = async (server: TestCluster): Promise<void> => {
    using client = new Client(west, CLIENT_TIMEOUT_SECONDS);
    await client.untilWorking(server);
    await driftAndReconcile();
    await client.assertOnly(server, 20);
  };
  const untilBothServe = async (): Promise<void> => {
    for (const server of [east, west]) await expectResponse(west, server);
  };

  step("the tool deploys and exports a service in both clusters", async () => {
    // The ConfigMap stays, because Argo CD does not prune the last objects of an Application.
    await repository.pushAfter(`mkdir -p shop/east shop/west\n${addOrders("east")}\n${addOrders("west")}
      for c in east west; do kubectl -n shop create configmap settings --dry-run=client -o yaml > shop/$c/settings.yaml; done
      echo '${JSON.stringify(LEGACY)}' > shop/west/legacy.yaml`);
    await tool.manageShop();
    await tool.reconcile();
    await untilBothServe();
  });

  for (const [what, flags] of [
    ["a cluster", BOTH],
    ["a cluster for the clients of one other", "--local --context west"],
    ["a service", `--service shop/orders ${BOTH}`],
  ] as const)
    step(`the drain of ${what} survives a reconciliation`, async () => {
      await shell.run(`causeway drain east ${flags}`);
      await expectOnly(west);
      await shell.run(`causeway undrain east ${flags.replace("--local", "")}`);
      await untilBothServe();
    });

  step("a drain by the manual's annotation survives a reconciliation", async () => {
    await shell.run(annotateAsIn("reference/commands.md", { cart: "orders" }));
    await expectOnly(east);
    await west.kubectl.ok("-n shop annotate serviceexport orders causeway.dev/drain-");
    await untilBothServe();
  });

  step("the history survives a reconciliation", () =>
    expectHistoryKept(shell, west, "east is no longer drained", driftAndReconcile),
  );

  step("a pause survives a reconciliation", async () => {
    await shell.run("causeway pause --context west --for 1h");
    await driftAndReconcile();
    await waitForField(west, `${MEMBERS}/west`, "spec.pause", /expiresAt/);
    assert.ok((await statusOf(shell, west)).problems.some(({ code }) => code === "ChecksPaused"));
    await shell.run("causeway resume --context west");
  });

  step("an attachment by the manual's annotation survives a reconciliation", async () => {
    await shell.run(
      annotateAsIn("guide/services.md", {
        east: "west",
        "service cart": "service legacy",
        "=cart": "=orders",
      }),
    );
    const name = "legacy.shop.svc.cluster.local";
    await expectResponse(west, east, name);
    const first = await importedUids(west);
    await driftAndReconcile();
    await expectResponse(west, east, name);
    assert.equal(await importedUids(west), first);
  });

  step("pruning a service from one cluster loses no connection", async (t) => {
    using client = new Client(west, CLIENT_TIMEOUT_SECONDS);
    for (const [pruned, other] of [
      [east, west],
      [west, east],
    ] as const) {
      const count = await client.assertNoLoss(other, async () => {
        await repository.pushAfter(`rm shop/${pruned.id}/orders*.yaml`);
        await tool.reconcile();
        await untilPasses("the end of the pods", async () =>
          assert.deepEqual(await pruned.pods("shop", "app.kubernetes.io/name=orders"), []),
        );
      });
      t.diagnostic(`${count} connections while ${pruned.id} was pruned`);
      await repository.pushAfter(addOrders(pruned.id));
      await tool.reconcile();
      await untilBothServe();
    }
  });

  step("a promotion survives a reconciliation", async () => {
    await shell.run(`causeway promote shop/orders --to east ${BOTH}`);
    await expectOnly(east);
    // The daemons would keep the primary without these annotations, but a rebuilt cluster would not.
    await waitForField(east, EXPORT, "metadata.annotations", /causeway.dev\/term":"1"/);
    for (const cluster of [east, west])
      assert.deepEqual(
        (await statusOf(shell, cluster)).problems.filter(({ code }) => /Term|Consent/.test(code)),
        [],
      );
    await repository.pushAfter("rm shop/west/orders*.yaml shop/west/legacy.yaml");
    await tool.reconcile();
  });
}
