import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { parse } from "yaml";
import { matchesSelector } from "../../../src/model/selector.ts";
import { NETWORK_POLICIES_FILE } from "../../../src/setup/deploy-files.ts";
import { fields, items } from "../../../src/text/json.ts";
import { readInstallation } from "../../released/recorded.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { extractRelease, whyNoRelease } from "../../released/source.ts";
import { type Manifest, parseManifests, readManifests } from "../../support/manifests.ts";
import { useKubectl } from "../cluster.ts";
import { fieldOf, findHelm, idOf, objectOf, render } from "./helm.ts";

const kubectl = await useKubectl();
const helm = kubectl.withProgram(await findHelm(4));
const COMPONENT = readManifests(`deploy/${NETWORK_POLICIES_FILE}`);
const ALL_VALUES = fields(parse(readFileSync("test/clients/charts/all-values.yaml", "utf8")));
const { allPods: _allPods, ...DAEMON_POLICY_VALUES } = fields(ALL_VALUES.networkPolicy);

interface Pod {
  readonly id: string;
  readonly labels: Record<string, string>;
  readonly hasHostNetwork: boolean;
}

/** Without the labels that have the version. */
function podsOf(objects: readonly Manifest[]): readonly Pod[] {
  return objects.flatMap((object) => {
    const pod = object.kind === "Pod" ? object : fieldOf(object, "spec.template");
    if (pod === undefined) return [];
    const labels = { ...(fieldOf(pod, "metadata.labels") as Record<string, string>) };
    delete labels["app.kubernetes.io/version"];
    delete labels["helm.sh/chart"];
    return { id: idOf(object), labels, hasHostNetwork: fieldOf(pod, "spec.hostNetwork") === true };
  });
}

function policiesOf(objects: readonly Manifest[]): Record<string, unknown> {
  const policies = objects.filter(({ kind }) => kind === "NetworkPolicy");
  return Object.fromEntries(policies.map(({ metadata, spec }) => [metadata.name, spec]));
}

/** What decides which connections are permitted: the policies, and the labels by which they and the user's own select pods. */
function permissionsOf(objects: readonly Manifest[]): unknown {
  return { policies: policiesOf(objects), pods: podsOf(objects) };
}

function rulesOf(objects: readonly Manifest[]): readonly unknown[] {
  return items(fieldOf(objectOf(objects, "NetworkPolicy/causeway"), "spec.ingress"));
}

test("an upgrade from the last release permits the same connections", { skip: whyNoRelease() }, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
  extractRelease(folder.path, LAST_RELEASE);
  const chart = `${folder.path}/deploy/charts/causeway`;
  const { defaultValues, allValues } = readInstallation(LAST_RELEASE);
  for (const values of [
    {},
    // `helm upgrade --reuse-values` also passes the defaults of the older chart.
    defaultValues,
    { networkPolicy: { enabled: true } },
    { networkPolicy: { allPods: true } },
    { networkPolicy: { ...fields(allValues.networkPolicy), enabled: false, allPods: false } },
    { ...allValues, nodeAgent: { enabled: true } },
  ])
    assert.deepEqual(
      permissionsOf(await render(helm, values)),
      permissionsOf(await render(helm, values, { chart })),
    );
  const build = async (path: string) => permissionsOf(parseManifests(await kubectl.ok("kustomize", [path])));
  assert.deepEqual(await build("deploy"), await build(`${folder.path}/deploy`));
});

test("networkPolicy.allPods gives the component's policies, without the ports of listeners that are off", async () => {
  const objects = await render(helm, { networkPolicy: { allPods: true } });
  const expected = structuredClone(policiesOf(COMPONENT));
  const optional = (fieldOf(expected, "causeway.ingress") as unknown[]).pop();
  assert.deepEqual(policiesOf(objects), expected);
  const portsOf = (rules: readonly unknown[]) => new Set(rules.flatMap((rule) => items(fields(rule).ports)));
  assert.deepEqual(
    portsOf(rulesOf(await render(helm, ALL_VALUES))),
    portsOf([...rulesOf(objects), optional]),
  );
});

test("networkPolicy.allPods keeps the limits on who may connect to the daemon", async () => {
  assert.deepEqual(
    rulesOf(await render(helm, ALL_VALUES)),
    rulesOf(await render(helm, { ...ALL_VALUES, networkPolicy: DAEMON_POLICY_VALUES })),
  );
});

test("the egress policy selects each of Causeway's pods that is not on the host's network", async () => {
  const objects = await render(helm, { nodeAgent: { enabled: true } });
  const pods = podsOf([...objects, ...readManifests("deploy/with/cluster-api/joiner.yaml")]);
  const selector = fields(fieldOf(objectOf(COMPONENT, "NetworkPolicy/causeway-egress"), "spec.podSelector"));
  assert.equal(pods.length, 6);
  for (const { id, labels, hasHostNetwork } of pods)
    assert.equal(matchesSelector(labels, selector), !hasHostNetwork, id);
});
