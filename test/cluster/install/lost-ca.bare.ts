import { before, test } from "node:test";
import { IMAGE } from "../harness/images.ts";
import { openClusters } from "../support/test-cluster.ts";
import {
  changeCa,
  DELETE_SECRETS,
  JOIN,
  RESTART_ORDERS,
  untilAllAnswered,
  untilStatus,
} from "./ca-changes.ts";
import { exportAndReachOrders, Shell, startShop } from "./user.ts";

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const PREFER_EAST = {
  apiVersion: "causeway.dev/v1alpha1",
  kind: "FailoverPolicy",
  metadata: { name: "orders", namespace: "shop" },
  spec: {
    targetRef: { name: "orders" },
    mode: "ActivePassive",
    tiers: [{ type: "Clusters", clusters: ["east"] }],
  },
};

before(async () => {
  await Promise.all(
    [east, west].map(({ id }) => shell.run(`causeway install --context ${id} --image ${IMAGE}`)),
  );
  await shell.run(JOIN);
  await startShop(shell, east, west);
  await exportAndReachOrders(shell, east, west);
  await west.kubectl.ok("apply -f -", [], { input: JSON.stringify(PREFER_EAST) });
  await shell.run("kubectl apply -f deploy/examples/orders.yaml -f deploy/examples/orders-export.yaml", west);
  await shell.run("kubectl -n shop rollout status deployment/orders", west);
  await untilAllAnswered(east, west);
});

test("after east loses its CA and replaces its pods, a client in west reaches the standby", async (t) => {
  await changeCa(shell, east, DELETE_SECRETS);
  t.diagnostic(`east has published its new CA by ${new Date().toISOString()}`);
  await shell.run(RESTART_ORDERS, east);
  await untilAllAnswered(west, west);
  t.diagnostic(
    await west.kubectl.ok("get csm east -o", ["jsonpath={.status.verdict} since {.status.since}"]),
  );
  t.diagnostic(await untilStatus(shell, west, /UntrustedAuthority east.*--replace.*east +unreachable/s));
  t.diagnostic(await untilStatus(shell, east, /RefusedByPeer west.*--replace.*west +unreachable/s));
});

test("after join --replace, the client reaches the new pods of east", async () => {
  await shell.run(`${JOIN} --replace`);
  await west.kubectl.ok("-n shop delete serviceexport orders");
  await untilAllAnswered(east, west);
  await shell.run("causeway check --contexts east,west --only daemon,peers --wait --timeout 4m");
});
