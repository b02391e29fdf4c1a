/** The manual's upgrade and rollback with the production values, while a node with a witness, an agent and a replica of the daemon is dead. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { findHelm } from "../../clients/charts/helm.ts";
import { allYamlOf, commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { REGISTRY } from "../harness/images.ts";
import { Shell, WAIT } from "../install/user.ts";
import { unplug } from "../support/packets.ts";
import { openClusters } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

const HELM_PAGE = readManual("topics/install-options", "Helm");
const ROLLBACK_ROW = /^\| Helm \| Run .*/m.exec(readManual("guide/maintain"))![0];
const ROLLBACK = ROLLBACK_ROW.match(/(?<=`)(helm|kubectl) [^`]+/g)!.join("\n");
/** The test clusters have other address ranges than the example, and no Prometheus operator. */
const LOCAL_VALUES = "dns.service.clusterIP=,podMonitor.enabled=false,prometheusRule.enabled=false";

const east = openClusters().clusters[0]!;
const dead = east.facts.nodes.at(-1)!;
const shell = new Shell();
const outage = new AsyncDisposableStack();

async function runWithHelm(major: 3 | 4, commands: string): Promise<string> {
  mkdirSync(`${shell.folder}/bin`, { recursive: true });
  writeFileSync(`${shell.folder}/bin/helm`, `#!/bin/sh\nexec "${await findHelm(major)}" "$@"\n`, {
    mode: 0o755,
  });
  return shell.run(commands, east);
}

function inSystem(command: string): Promise<string> {
  return east.kubectl.ok(`-n causeway-system ${command}`);
}

function readMemoryLimit(): Promise<string> {
  return inSystem("get deployment causeway -o jsonpath={..limits.memory}");
}

function readLoadBalancer(): Promise<string> {
  return inSystem(
    "get service causeway-gossip -o jsonpath={.metadata.uid}{.metadata.annotations}{.spec}{.status}",
  );
}

after(() => outage.disposeAsync());
before(async () => {
  writeFileSync(`${shell.folder}/production.yaml`, allYamlOf(readManual("guide/production"))[0]!);
  const install = commandsOf(HELM_PAGE, "## Install the charts")
    .replace("east west", "east")
    .replace("REGISTRY/causeway", `${REGISTRY}/causeway --values production.yaml --set ${LOCAL_VALUES}`)
    .replace(/^ *(causeway|helm .* test) .*\n/gm, "");
  await runWithHelm(4, install);
  await inSystem("rollout status daemonset/causeway-witness");
  await east.kubectl.ok("-n causeway-node-agent rollout status daemonset/causeway-node-agent");
  assert.match(await inSystem("get pods -l app.kubernetes.io/name=causeway -o wide"), new RegExp(dead.name));
  outage.use(await unplug([dead]));
  const hasLostWitness = async () =>
    (await inSystem("get daemonset causeway-witness -o jsonpath={.status.numberUnavailable}")) === "1";
  await waitFor("Kubernetes to notice the dead node", hasLostWitness, WAIT);
});

for (const major of [4, 3] as const)
  test(`Helm ${major} upgrades and rolls back beside a dead node, and leaves the load balancer as it is`, async () => {
    const [limit, loadBalancer] = [await readMemoryLimit(), await readLoadBalancer()];
    // The new limit replaces the daemon's pods, and the new annotation the witnesses and the agents.
    const upgrade = commandsOf(HELM_PAGE, "## Upgrade the charts").replace(
      "charts/causeway ",
      `$&--set resources.limits.memory=900Mi,auxiliaryPods.podAnnotations.helm=v${major} `,
    );
    await runWithHelm(major, upgrade);
    assert.deepEqual([await readMemoryLimit(), await readLoadBalancer()], ["900Mi", loadBalancer]);
    await runWithHelm(major, ROLLBACK);
    assert.deepEqual([await readMemoryLimit(), await readLoadBalancer()], [limit, loadBalancer]);
    assert.match(await runWithHelm(major, "helm -n causeway-system status causeway"), /STATUS: deployed/);
  });
