/**
 * If the exports of a service differ, all exporting clusters must report the conflict, including the cluster with the oldest
 * export. They set a condition that names the field, the winner and the reason, and they create Events (KEP-1645, "Constraints
 * and Conflict Resolution"; the reasons are in kubernetes-sigs/mcs-api pkg/apis/v1beta1/serviceexport.go).
 */
import assert from "node:assert/strict";
import { type TestOptions, test } from "node:test";
import { HELLO, HELLO_PORTS, headlessService, helloService } from "../support/hello.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";

const { clusters } = openClusters();
const [first, second] = [clusters[0]!, clusters[1]!];

interface Difference {
  readonly reason: string;
  /** Name of the field in the message. */
  readonly field: string;
  readonly resource: "services" | "serviceexports";
  /** Patch for the spec of the younger export or of its Service. `undo` reverts it. */
  readonly change: object;
  readonly undo: object;
  readonly options?: TestOptions;
}

const DIFFERENCES: readonly Difference[] = [
  {
    reason: "PortConflict",
    field: "ports",
    resource: "services",
    change: { ports: [{ name: "tcp", port: 42, protocol: "TCP" }] },
    undo: { ports: HELLO_PORTS },
  },
  {
    reason: "SessionAffinityConflict",
    field: "sessionAffinity",
    resource: "services",
    change: { sessionAffinity: "None", sessionAffinityConfig: null },
    undo: { sessionAffinity: "ClientIP", sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } } },
  },
  {
    reason: "SessionAffinityConfigConflict",
    field: "sessionAffinityConfig",
    resource: "services",
    change: { sessionAffinityConfig: { clientIP: { timeoutSeconds: 20 } } },
    undo: { sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } } },
  },
  {
    reason: "InternalTrafficPolicyConflict",
    field: "internalTrafficPolicy",
    resource: "services",
    change: { internalTrafficPolicy: "Local" },
    undo: { internalTrafficPolicy: "Cluster" },
  },
  {
    reason: "TrafficDistributionConflict",
    field: "trafficDistribution",
    options: needsKubernetes("1.31"),
    resource: "services",
    change: { trafficDistribution: "PreferClose" },
    undo: { trafficDistribution: null },
  },
  {
    reason: "LabelsConflict",
    field: "exportedLabels",
    resource: "serviceexports",
    change: { exportedLabels: { team: "blue" } },
    undo: { exportedLabels: null },
  },
  {
    reason: "AnnotationsConflict",
    field: "exportedAnnotations",
    resource: "serviceexports",
    change: { exportedAnnotations: { "example.com/about": "greets" } },
    undo: { exportedAnnotations: null },
  },
];

/** Waits until the condition `Conflict` of both exports has this status and reason. */
function conflicts(scene: Scene, status: string, reason: string) {
  return Promise.all([first, second].map((cluster) => scene.condition(cluster, "Conflict", status, reason)));
}

async function exportFromBoth(scene: Scene, service = helloService()): Promise<void> {
  await Promise.all([scene.deploy(first), scene.deploy(second, { service })]);
  await scene.export(first);
  await scene.exportLater(second);
}

test("each conflict is reported to both exporters while it exists, and the import follows the older export", async (t) => {
  await using scene = await Scene.open(clusters);
  await exportFromBoth(scene);
  await conflicts(scene, "False", "NoConflicts");
  for (const { reason, field, resource, change, undo, options } of DIFFERENCES) {
    await t.test(reason, options, async () => {
      await second.api.merge(scene.path(resource, HELLO), { spec: change });
      for (const { message } of await conflicts(scene, "True", reason)) {
        assert.ok(message.startsWith(field), message);
        assert.match(message, new RegExp(`1/2 clusters disagree; .*"${first.id}", the oldest export`));
      }
      const { spec, metadata } = await scene.imported(second);
      assert.deepEqual(spec.sessionAffinityConfig, { clientIP: { timeoutSeconds: 10 } });
      assert.equal(spec.internalTrafficPolicy, "Cluster");
      assert.equal(spec.trafficDistribution, undefined);
      assert.equal(spec.ports.length, HELLO_PORTS.length);
      assert.equal(metadata.labels?.team, undefined);
      await second.api.merge(scene.path(resource, HELLO), { spec: undo });
      await conflicts(scene, "False", "NoConflicts");
    });
  }
  for (const cluster of [first, second]) {
    await scene.within(5_000, `the Events of ${cluster.id}`, async () => {
      const reasons = await scene.eventReasons(cluster, "ServiceExport");
      return (
        ["Exported", "Conflict", "ConflictResolved"].every((reason) => reasons.includes(reason)) || undefined
      );
    });
  }
});

test("several conflicts share one condition, which ends when the conflicting export is deleted", async () => {
  await using scene = await Scene.open(clusters);
  await exportFromBoth(scene, headlessService());
  const reason = "TypeConflict,SessionAffinityConflict";
  for (const { message } of await conflicts(scene, "True", reason))
    assert.equal(message.split("\n").length, 2);
  await scene.unexport(second);
  await scene.condition(first, "Conflict", "False", "NoConflicts");
});

test("the next oldest export wins after the oldest is deleted, and the ClusterSet IP does not change", async () => {
  await using scene = await Scene.open(clusters);
  await exportFromBoth(scene, helloService({ ports: [{ name: "web", port: 80, protocol: "TCP" }] }));
  await conflicts(scene, "True", "PortConflict");
  const { ips } = (await scene.imported(first, ({ spec }) => spec.ports.length === 3)).spec;
  await scene.unexport(first);
  const { spec } = await scene.imported(
    first,
    (found) => found.spec.ports.length === 1 && found.status?.clusters?.length === 1,
  );
  assert.equal(spec.ports[0]?.name, "web");
  assert.deepEqual(spec.ips, ips);
});
