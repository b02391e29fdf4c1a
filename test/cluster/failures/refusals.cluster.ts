/**
 * If the API server refuses an object, a condition or an Event must contain the reason, and the daemon must write the object
 * once the cause is gone. The daemon retries refused writes only after 30 s or more, so these tests run in parallel.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { hostPort } from "../harness/topology.ts";
import { seconds } from "../log.ts";
import { auditEvents } from "../support/audit.ts";
import { HELLO, helloService } from "../support/hello.ts";
import type { Service, ServiceImport } from "../support/objects.ts";
import { CONTROLLERS_WITHIN_MS, Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { refuseServices, startWebhook } from "../support/webhook.ts";

const { clusters } = openClusters();
const [exporter, importer] = [clusters[0]!, clusters.at(-1)!];

/** Refused writes are retried after 30 to 60 s. */
const RETRIED_WITHIN_MS = 90_000;

async function exportHello(scene: Scene): Promise<void> {
  await scene.deploy(exporter);
  await scene.export(exporter);
}

describe("refusals", { concurrency: true }, () => {
  test("an exceeded quota is reported on the import, which becomes ready once the quota allows it", async (t) => {
    await using scene = await Scene.open(clusters);
    await importer.create(scene.path("resourcequotas"), {
      metadata: { name: "none" },
      spec: { hard: { services: "0" } },
    });
    const createdMs = performance.now();
    await scene.within(CONTROLLERS_WITHIN_MS, "the quota to take effect", async () => {
      const quota = await importer.api.find<Quota>(scene.path("resourcequotas", "none"));
      return quota?.status?.used;
    });
    t.diagnostic(`the quota took effect after ${seconds(createdMs)}`);
    await exportHello(scene);
    const { message } = await scene.ready(importer, "False", "Pending");
    assert.match(message, /exceeded quota: none/);
    await importer.api.delete(scene.path("resourcequotas", "none"));
    await scene.ready(importer, "True", "Ready", RETRIED_WITHIN_MS);
  });

  test("an import uses one Service of a quota, until the quota is raised as the manual says", async () => {
    await using scene = await Scene.open(clusters);
    const setQuota = async (services: string) => {
      await importer.api.merge(scene.path("resourcequotas", "team"), { spec: { hard: { services } } });
      await scene.within(CONTROLLERS_WITHIN_MS, "the quota to count the derived Service", async () => {
        const { status } = (await importer.api.find<Quota>(scene.path("resourcequotas", "team")))!;
        return (status?.hard?.services === services && status.used?.services === "1") || undefined;
      });
    };
    await exportHello(scene);
    await scene.ready(importer, "True", "Ready");
    await importer.create(scene.path("resourcequotas"), { metadata: { name: "team" }, spec: {} });
    await setQuota("1");
    await assert.rejects(importer.create(scene.path("services"), helloService()), /exceeded quota/);
    await setQuota("2");
    await importer.create(scene.path("services"), helloService());
  });

  test("a webhook's refusal is reported with the webhook's message", async () => {
    await using scene = await Scene.open(clusters);
    using webhook = await startWebhook(importer, "no Services on a Friday");
    {
      await using _webhook = await refuseServices(importer, scene.namespace, webhook.url, webhook.caPem);
      await exportHello(scene);
      const { message } = await scene.ready(importer, "False", "Pending");
      assert.match(message, /denied the request: no Services on a Friday/);
    }
    await scene.ready(importer, "True", "Ready", RETRIED_WITHIN_MS);
  });

  test("an unreachable webhook is reported, and the write is retried slowly", async () => {
    await using scene = await Scene.open(clusters);
    {
      const { caPem } = importer.facts.api;
      const closedPort = `https://${hostPort(importer.facts.coreDns, 1)}/`;
      await using _webhook = await refuseServices(importer, scene.namespace, closedPort, caPem);
      await exportHello(scene);
      const { message } = await scene.ready(importer, "False", "Pending");
      assert.match(message, /failed calling webhook/);
    }
    await scene.ready(importer, "True", "Ready", RETRIED_WITHIN_MS);
    const attempts = auditEvents(importer).filter(
      ({ verb, objectRef }) =>
        verb === "create" && objectRef?.resource === "services" && objectRef.namespace === scene.namespace,
    );
    assert.ok(attempts.length <= 3, `${attempts.length} attempts`);
  });

  test("a user's Service with the name of the derived Service is not changed, and the import succeeds after its deletion", async () => {
    await using scene = await Scene.open(clusters);
    // The name of the derived Service is always the same for this import, so it can be read in advance.
    await exportHello(scene);
    await scene.ready(importer, "True", "Ready");
    const { name } = (await scene.derived(importer))!.metadata;
    await scene.unexport(exporter);
    await scene.notImported();
    await importer.api.delete(scene.path("services", name));
    const users = await importer.create<Service>(scene.path("services"), {
      metadata: { name },
      spec: { ports: [{ port: 9 }] },
    });
    await scene.export(exporter);
    const { message } = await scene.ready(importer, "False", "NameConflict");
    assert.match(message, new RegExp(name));
    assert.deepEqual(await importer.service(scene.namespace, name), users);
    await importer.api.delete(scene.path("services", name));
    await scene.ready(importer, "True", "Ready");
  });

  test("a user's ServiceImport with an address is not changed, and Events on it and on the export report the conflict", async () => {
    await using scene = await Scene.open(clusters);
    const users = await exporter.create<ServiceImport>(scene.path("serviceimports"), {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceImport",
      metadata: { name: HELLO },
      spec: { type: "ClusterSetIP", ports: [], ips: ["192.0.2.1"] },
    });
    await exportHello(scene);
    for (const kind of ["ServiceImport", "ServiceExport"] as const) {
      await scene.within(
        20_000,
        `the Event on the ${kind}`,
        async () => (await scene.eventReasons(exporter, kind)).includes("NameConflict") || undefined,
      );
    }
    assert.deepEqual(await scene.importOf(exporter), users);
    await scene.ready(importer, "True", "Ready");
    await exporter.api.delete(scene.path("serviceimports", HELLO));
    await scene.ready(exporter, "True", "Ready");
  });

  test("the daemon stops writing to a terminating namespace", async () => {
    await using scene = await Scene.open(clusters);
    await importer.create(scene.path("configmaps"), {
      metadata: { name: "held", finalizers: ["example.com/held"] },
    });
    await importer.api.delete(`/api/v1/namespaces/${scene.namespace}`);
    try {
      await exportHello(scene);
      await scene.ready(exporter, "True", "Ready");
      const refused = auditEvents(importer).filter(
        ({ objectRef }) => objectRef?.namespace === scene.namespace,
      );
      assert.deepEqual(
        refused.map(({ verb, requestURI }) => `${verb} ${requestURI}`),
        [],
      );
    } finally {
      await importer.api.merge(scene.path("configmaps", "held"), { metadata: { finalizers: null } });
    }
  });
});

interface Quota extends Service {
  readonly status?: Partial<Record<"hard" | "used", { readonly services?: string }>>;
}
