import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, test } from "node:test";
import ipaddr from "ipaddr.js";
import { parse } from "yaml";
import { PROJECT } from "../../deploy/release/project.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { readManifests } from "../../src/setup/deploy-files.ts";
import { untilStarted } from "../daemon/demo-clusters.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { allYamlOf, commandsOf, runInShell } from "./documents.ts";
import { readManual } from "./install/manual.ts";
import { findKubectl } from "./kubectl.ts";
import { untilUndisturbed } from "./operate/demo.ts";

const FIRST_PORT_BASE = 15_300;
const folder = mkdtempSync(`${tmpdir()}/causeway-tasks-`);
let demo: Demo;
let kubectl: string;

before(async () => {
  kubectl = await findKubectl();
  demo = await startDemoOnFreePorts(FIRST_PORT_BASE, { folder: `${folder}/.causeway` });
  await untilStarted(demo);
  await untilUndisturbed(demo);
});
after(async () => {
  await demo[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

function readPage(name: string): string {
  return readFileSync(new URL(`../../deploy/manual/${name}.md`, import.meta.url), "utf8");
}

function run(commands: string): Promise<string> {
  const setup = `export KUBECONFIG=.causeway/kubeconfig PATH="${PROJECT}src/cli:$PATH"`;
  return runInShell(folder, kubectl, `${setup}\n${commands}`);
}

/** Fails over and back with the policy of databases.md, and removes the policy. */
const FAIL_OVER_AND_BACK = `
await_all_traffic_in() {
  kubectl --context north -n shop wait failoverpolicy cart --for=jsonpath="{.status.services[*].clusters[?(@.cluster==\\"$1\\")].sharePercent}"=100
}
kubectl --context east -n shop scale deployment cart --replicas=1
await_all_traffic_in west
kubectl --context east -n shop scale deployment cart --replicas=2
await_all_traffic_in east
for cluster in east west north; do kubectl --context $cluster -n shop delete failoverpolicy cart; done
`;

// These commands check their own results with `kubectl wait`, and end by undoing their changes.
test("the policy and the promotion of databases.md have the results that they wait for", async () => {
  const page = readPage("topics/databases");
  const policy = commandsOf(page, "## Fail over by a policy");
  const commands = policy + FAIL_OVER_AND_BACK + commandsOf(page, "## Promote a primary");
  assert.match(await run(commands), /condition met/);
});

test("the load balancer for etcd's peer port in databases.md is internal and restricted from its first write", async () => {
  const commands = commandsOf(
    readManual("topics/databases", "StatefulSets across clusters"),
    "## Across networks",
  );
  await run(`kubectl --context east create namespace db\n${commands}`);
  const { metadata, spec } = JSON.parse(
    await run("kubectl --context east -n db get service etcd-0-east -o json"),
  );
  const [internal] = readManifests("components/internal/service.yaml");
  assert.partialDeepStrictEqual(metadata.annotations, internal!.metadata.annotations);
  assert.partialDeepStrictEqual(spec, { type: "LoadBalancer", loadBalancerSourceRanges: ["192.168.0.0/24"] });
  assert.deepEqual(commands.match(/kubectl .*/g), ["kubectl --context east -n db apply -f - <<'END'"]);
  await run("kubectl --context east -n db delete serviceexport,service etcd-0-east");
});

test("the API accepts the drains that commands.md sets with kubectl", async () => {
  const commands = commandsOf(readPage("reference/commands"), "## Drain without the command");
  assert.match(await run(commands), /west patched.*cart annotated/s);
});

test("the NetworkPolicy of network-policies.md contains the addresses that its command prints", async () => {
  const page = readPage("topics/network-policies");
  const [command] = /^.* get pods .*$/m.exec(commandsOf(page, "## Admit remote clients"))!;
  const addresses = (await run(command)).trim().split(" ");
  const policy = allYamlOf(page).find((text) => text.includes("kind: NetworkPolicy"))!;
  const admitted = ipaddr.IPv4.parseCIDR(parse(policy).spec.ingress[0].from[1].ipBlock.cidr);
  for (const address of addresses) assert.ok(ipaddr.IPv4.parse(address).match(admitted), address);
});
