import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { until } from "../failures/staged/pods.ts";
import type { Traffic } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";
import {
  east,
  expectPropagation,
  inSystem,
  ON_REAL_NODES,
  openShop,
  shell,
  untilHealthy,
  west,
  withoutLoss,
} from "./shop.ts";

/** The shortest lifetime that the API server allows. */
const TOKEN_SECONDS = 600;
const ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Gives a Deployment's pods a token that really expires. The default one stays valid for a year. */
async function useShortToken(deployment: string, container: string): Promise<void> {
  const sources = [
    { serviceAccountToken: { path: "token", expirationSeconds: TOKEN_SECONDS } },
    { configMap: { name: "kube-root-ca.crt" } },
    { downwardAPI: { items: [{ path: "namespace", fieldRef: { fieldPath: "metadata.namespace" } }] } },
  ];
  const spec = {
    containers: [{ name: container, volumeMounts: [{ name: "account", mountPath: ACCOUNT_FOLDER }] }],
    volumes: [{ name: "account", projected: { sources } }],
  };
  await inSystem(
    east,
    `patch deployment ${deployment} -p '${JSON.stringify({ spec: { template: { spec } } })}'`,
  );
  await inSystem(east, `rollout status deployment ${deployment}`);
}

async function runManual(heading: string): Promise<void> {
  for (const command of commandsOf(readManual("topics/certificates"), heading).trim().split("\n"))
    await shell.run(command);
}

describe("credentials that reach the pods through the kubelet's volumes", ON_REAL_NODES, () => {
  const listPods = () => inSystem(east, "get pods -o jsonpath={.items[*].metadata.uid}{..restartCount}");
  let traffic: Traffic;
  let firstPods: string;
  /** A token that is younger than the pods. Once it has expired, their first tokens have expired too. */
  let laterToken: string;

  before(async () => {
    traffic = await openShop();
    await Promise.all([
      useShortToken("causeway", "causeway"),
      useShortToken("causeway-certificate", "certificate"),
    ]);
    laterToken = (await inSystem(east, `create token causeway --duration=${TOKEN_SECONDS}s`)).trim();
    await until("the old pods to end", async () =>
      assert.equal((await east.pods("causeway-system", "")).length, 3),
    );
    firstPods = await listPods();
  });
  after(() => traffic?.[Symbol.dispose]());

  test("a renewed certificate reaches both replicas without a lost request", (t) =>
    withoutLoss(t, traffic, async () => {
      await runManual("## The controller");
      await until(
        "both replicas to load it",
        async () => {
          const logs = await inSystem(east, "logs -l app.kubernetes.io/name=causeway --tail=-1");
          assert.equal(logs.match(/TLS credentials reloaded/g)?.length, 2);
        },
        180_000,
      );
      await expectPropagation(traffic);
    }));

  test("a whole rotate-ca loses no request, and leaves no warning", (t) =>
    withoutLoss(t, traffic, async () => {
      const readTrusted = () => west.kubectl.ok("get csm east -o jsonpath={.spec.trustBundle}");
      const oldBundle = await readTrusted();
      await runManual("## Replace the CA");
      assert.ok(!(await readTrusted()).includes(oldBundle));
      await expectPropagation(traffic);
      await untilHealthy();
    }));

  test("the daemon and the certificate controller keep working after their first tokens have expired", (t) =>
    withoutLoss(t, traffic, async () => {
      const isRefused = async () =>
        /Unauthorized/.test((await east.kubectl.run(`auth whoami --token=${laterToken}`)).stderr) ||
        undefined;
      await waitFor("the token to expire", isRefused, {
        timeoutMs: 2 * TOKEN_SECONDS * 1_000,
        everyMs: 10_000,
      });
      await inSystem(east, "delete secret causeway-tls");
      await until("a new certificate", () => inSystem(east, "get secret causeway-tls"));
      await expectPropagation(traffic);
      await untilHealthy();
    }));

  test("no pod was restarted for any of these", async () => {
    assert.equal(await listPods(), firstPods);
  });
});
