import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeFacts } from "../../harness/facts.ts";
import { resourcePath } from "../../support/test-cluster.ts";
import { addRule } from "../../truth/faults.ts";
import { PROMISED_SECONDS } from "../promised-times.ts";
import { deletePods, type Pod, SLOWLY_ENDING, startPods, until } from "./pods.ts";
import { expectCritical, expectNeverCritical } from "./reported.ts";
import { ACTIVE_PASSIVE, NO_POLICY } from "./services.ts";
import { APP, listUnusedAddresses, PORT, type Shop, type ShopOptions } from "./shop.ts";
import { type Case, type Group, OBSERVED_MS, type Stage } from "./stage.ts";

export const RESET = "REJECT --reject-with tcp-reset";
/** Time for the daemons to see a new endpoint respond. Nothing shows when they have. */
export const FIRST_CHECKS_MS = 3_000;
const HEALTH_PORT = 10256;

export const SERVICE_FAILURES: readonly Case[] = [
  {
    name: "all pods of a service refuse, because of a wrong targetPort",
    async run(stage) {
      const { server, shop, undo } = stage;
      const setTargetPort = async (targetPort: number) => {
        const patch = { spec: { ports: [{ ...PORT, targetPort }] } };
        const paths = shop.services.map(({ name }) => resourcePath("services", shop.namespace, name));
        await Promise.all(paths.map((path) => server.api.merge(path, patch)));
      };
      undo.defer(() => setTargetPort(PORT.port));
      const apply = () => setTargetPort(PORT.port + 1);
      await expectCritical(stage, /^NoReachableEndpoint shop\/no-standby: .*refuse connections/, () =>
        stage.expectFailover({ limitSeconds: PROMISED_SECONDS.port, apply, cause: /refus/ }),
      );
    },
  },
  { name: "one ready pod refuses", run: (stage) => expectPodToBeLeft(stage, stage.shop.pods[0]!, RESET) },
  {
    name: "one ready pod cannot be reached",
    run: (stage) => expectPodToBeLeft(stage, stage.shop.pods.at(-1)!, "DROP"),
  },
];

/** A client with few source ports soon reuses that of a lost connection. */
export const REUSED_SOURCE_PORTS: Case = {
  name: "connection tracking leads a reused source port to a withdrawn endpoint",
  async run(stage) {
    const shop = await openSmallShop(stage, "few-ports");
    const { namespace, client, clientPod } = shop;
    await client.exec(namespace, clientPod.name, "sysctl -w net.ipv4.ip_local_port_range='40000 40199'");
    await expectPodToBeLeft(stage, shop.pods.at(-1)!, "DROP", shop);
    const result = stage.results.at(-1)!;
    await until("a connection that connection tracking has lost", async () => {
      result.losses = await shop.lossesSince(result.sinceMs);
      assert.ok(result.losses.some(({ staleEntry }) => staleEntry));
    });
    for (const { target, atMs, sourcePort } of result.losses.filter(({ staleEntry }) => staleEntry)) {
      const isCause = result.losses.some(
        (earlier) => earlier.target === target && earlier.sourcePort === sourcePort && earlier.atMs < atMs,
      );
      assert.ok(isCause, `no earlier connection from port ${sourcePort} was lost`);
    }
  },
};

export const NETWORK_POLICIES: Group = {
  name: "a NetworkPolicy refuses the daemon and admits the clients",
  cases: [
    oldPolicy("an old policy that drops", "DROP"),
    oldPolicy("an old policy that rejects by ICMP", "REJECT"),
    newPolicy("a new policy that drops", "DROP"),
    newPolicy("a new policy that rejects by ICMP", "REJECT"),
    {
      name: "a pod behind a policy reuses the address of a pod that responded",
      async run(stage) {
        const { server } = stage;
        const beforeExport = (shop: Shop) => admitOnlyClient(stage, shop, shop.pods, "DROP");
        const shop = await openSmallShop(stage, "reused", { beforeExport });
        // The nodes avoid reusing an address. So a pod moves from one Service to the others, by its label.
        const [pod] = await exportPods(stage, shop.namespace, "previous");
        await sleep(FIRST_CHECKS_MS);
        const label = (app: string) =>
          server.api.merge(resourcePath("pods", shop.namespace, pod!.name), {
            metadata: { labels: { app } },
          });
        const apply = async () => {
          await label("none");
          await admitOnlyClient(stage, shop, [pod!], "DROP");
          await label(APP);
          shop.pods = [...shop.pods, pod!];
          await sleep(OBSERVED_MS);
        };
        await stage.expectNoMove({ shop, apply });
      },
    },
  ],
};

/** It runs alone, because its pods end a fixed time after their deletion, however busy the machine is. */
export const ROLLOUT: Case = {
  name: "a rollout and scaling of a service",
  async run(stage) {
    const shop = await stage.openOnlyShop("rolling", { podSpec: SLOWLY_ENDING });
    const apply = async () => {
      const removals: Promise<void>[] = [];
      for (const pod of shop.pods) {
        await shop.addPods([pod.node]);
        removals.push(shop.removePods([pod]));
      }
      await Promise.all(removals);
      await shop.removePods(shop.pods.slice(2));
      await shop.addPods();
      await shop.untilHealthy();
    };
    await expectNeverCritical(stage, () => stage.expectNoMove({ shop, apply }));
  },
};

export const SERVICE_CHANGES: Group = {
  name: "changes of single services and nodes",
  cases: [
    {
      name: "a service declares a port that nothing uses",
      async run(stage) {
        const ports = [PORT, { name: "unused", port: PORT.port + 1 }];
        const shop = await openSmallShop(stage, "unused-port", { serviceSpec: { ports } });
        await stage.expectNoMove({ shop, apply: () => sleep(OBSERVED_MS) });
        const { problems } = await stage.set.status();
        assert.deepEqual(
          problems.filter((text) => text.includes(`${shop.namespace}/`) && !text.startsWith("info")),
          [],
        );
      },
    },
    {
      name: "another tenant exports dead addresses, and its pods stop listening",
      async run(stage) {
        const { server, undo } = stage;
        const namespace = "tenant";
        await stage.createNamespace(namespace);
        const apply = async () => {
          const pods = await exportPods(stage, namespace, "careless", server.facts.nodes);
          await listUnusedAddresses(server, namespace, "careless", 100, { ready: true });
          await sleep(FIRST_CHECKS_MS);
          for (const pod of pods)
            await addRule([pod.node], `FORWARD -d ${pod.address} -p tcp -j ${RESET}`, undo);
          await sleep(OBSERVED_MS);
        };
        await stage.expectNoMove({ apply });
      },
    },
    {
      name: "a firewall drops only the health port of a node",
      async run(stage) {
        const rule = `INPUT -p tcp --dport ${HEALTH_PORT} -j DROP`;
        await expectHarmlessRule(stage, () => addRule([stage.server.facts.nodes[3]!], rule, stage.undo));
      },
    },
    {
      name: "the health port of a node begins to refuse",
      async run(stage) {
        const { set, server, undo } = stage;
        const node = server.facts.nodes[2]!;
        await expectHarmlessRule(stage, () =>
          addRule([node], `INPUT -p tcp --dport ${HEALTH_PORT} -j ${RESET}`, undo),
        );
        const { problems } = await set.status(server);
        const isWarning = (text: string) => /^warning .*kube-proxy/.test(text) && text.includes(node.name);
        assert.ok(problems.some(isWarning), problems.join("\n"));
      },
    },
  ],
};

function expectPodToBeLeft(stage: Stage, pod: Pod, action: string, shop = stage.shop): Promise<void> {
  return stage.expectFailover({
    shop,
    limitSeconds: PROMISED_SECONDS.pod,
    apply: () => addRule([pod.node], `FORWARD -d ${pod.address} -p tcp -j ${action}`, stage.undo),
    isFailed: (address) => address === pod.address,
  });
}

export function expectHarmlessRule(
  stage: Stage,
  add: () => Promise<unknown>,
  shop = stage.shop,
): Promise<void> {
  return stage.expectNoMove({ shop, apply: () => add().then(() => sleep(OBSERVED_MS)) });
}

/** A shop with three pods and two services, so that many can run at the same time. */
export function openSmallShop(
  stage: Stage,
  namespace: string,
  options: Partial<ShopOptions> = {},
): Promise<Shop> {
  const nodes = stage.server.facts.nodes.slice(1);
  return stage.openShop(namespace, { services: [NO_POLICY, ACTIVE_PASSIVE], nodes, ...options });
}

function oldPolicy(name: string, action: "DROP" | "REJECT"): Case {
  const run = async (stage: Stage) => {
    const beforeExport = (shop: Shop) => admitOnlyClient(stage, shop, shop.pods, action);
    const shop = await openSmallShop(stage, `old-${action.toLowerCase()}`, { beforeExport });
    await stage.expectNoMove({ shop, apply: () => sleep(OBSERVED_MS) });
    const { output } = await stage.set.command(shop.client, `explain ${shop.namespace}/${NO_POLICY.name}`);
    assert.match(output, /not checked/);
  };
  return { name, run };
}

function newPolicy(name: string, action: "DROP" | "REJECT"): Case {
  const run = async (stage: Stage) => {
    const shop = await openSmallShop(stage, `new-${action.toLowerCase()}`);
    await expectHarmlessRule(stage, () => admitOnlyClient(stage, shop, shop.pods, action), shop);
  };
  return { name, run };
}

/** Adds the rules that a CNI derives from a NetworkPolicy. */
export async function admitOnlyClient(
  { undo }: Stage,
  shop: Pick<Shop, "clientPod">,
  pods: readonly Pod[],
  action: string,
): Promise<void> {
  const rule = ({ address }: Pod) =>
    `FORWARD -d ${address} ! -s ${shop.clientPod.address} -p tcp -j ${action}`;
  await Promise.all(pods.map((pod) => addRule([pod.node], rule(pod), undo)));
}

/** Exports a Service that no client uses, until the end of the case. */
export async function exportPods(
  { server, undo }: Stage,
  namespace: string,
  name: string,
  nodes: readonly NodeFacts[] = server.facts.nodes.slice(-1),
  podSpec: object = {},
): Promise<readonly Pod[]> {
  const pods = await startPods(server, namespace, name, nodes, podSpec);
  undo.defer(() => deletePods(server, namespace, pods));
  const spec = { selector: { app: name }, ports: [PORT] };
  await server.create(resourcePath("services", namespace), { metadata: { name }, spec });
  undo.defer(() => server.api.delete(resourcePath("services", namespace, name)));
  await server.export(namespace, name);
  undo.defer(() => server.unexport(namespace, name));
  return pods;
}
