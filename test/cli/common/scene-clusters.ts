/** East and west with two replicas each, whose listeners report many services. Each service is in a scene of the real resolver. */
import { writeFileSync } from "node:fs";
import type { TestContext } from "node:test";
import type { HttpSources } from "../../../src/http/server.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { type ClusterId, parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import type { ExportFacts, ImportFacts, StatusFacts } from "../../../src/problems/facts.ts";
import type { OutsideFacts } from "../../../src/problems/outside-problems.ts";
import { attachedObject } from "../../../src/resolve/report/attachment-report.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { change, documentOf } from "../../history/builders.ts";
import { NOW_MS } from "../../http/facts.ts";
import { serveSources } from "../../http/sources.ts";
import { type Scene, SceneDaemon } from "../../resolve/report/scenes.ts";
import { factsOf, NO_CHANGE, twoClusters } from "../failed-reads/two-clusters.ts";
import type { FakeCluster } from "./fake-cluster.ts";

/** What a daemon reports about a service, in addition to the results of its scene. */
export const TRAITS = [
  "farPeers",
  "noNamespace",
  "notImported",
  "drainedExport",
  "sidecars",
  "outsideName",
] as const;

export interface SceneService {
  readonly name: string;
  readonly scene: Scene;
  readonly traits?: readonly (typeof TRAITS)[number][];
  /** The history of east has a failback of it from west. */
  readonly hasReturned?: boolean;
}

type Reported = Required<Pick<StatusFacts, "imports" | "exports" | "attached" | "clusterWarnings">>;

const OUTSIDE: OutsideFacts = {
  zone: "global.example.com",
  nameServers: ["a.example.com"],
  listening: [],
  synced: true,
  complete: true,
  names: 1,
  queries: {},
  dropped: {},
  selfCheck: { ok: true, message: "" },
};

export class SceneClusters {
  api!: FakeCluster;
  readonly #reported = new Map<string, Reported>();
  #returned: readonly string[] = [];

  /** @param serve starts the listeners; default: today's */
  static async open(t: Pick<TestContext, "after" | "mock">, serve = serveSources): Promise<SceneClusters> {
    const clusters = new SceneClusters();
    clusters.api = await twoClusters(t);
    for (const [cluster, peer] of [
      ["east", "west"],
      ["west", "east"],
    ] as const)
      for (const pod of [`${cluster}-0`, `${cluster}-1`]) {
        const daemon = await serve(clusters.#sourcesOf(factsOf(cluster, peer, pod)));
        t.after(() => daemon[Symbol.asyncDispose]());
        writeFileSync(
          `${clusters.api.folder}/${pod}.forward`,
          `Forwarding from ${new URL(daemon.url).host} -> 8310\n`,
        );
      }
    return clusters;
  }

  setServices(cluster: ClusterId, services: readonly SceneService[]): void {
    const daemons = new Map<Scene, SceneDaemon>();
    const all = services.map((each) =>
      report(
        each,
        daemons.getOrInsertComputed(each.scene, () => new SceneDaemon(each.scene, cluster)),
      ),
    );
    this.#reported.set(cluster, {
      imports: all.flatMap(({ imports }) => imports),
      exports: all.flatMap(({ exports }) => exports),
      attached: all.flatMap(({ attached }) => attached),
      clusterWarnings: all.flatMap(({ clusterWarnings }) => clusterWarnings),
    });
    if (cluster === "east") this.#returned = services.flatMap((each) => (each.hasReturned ? each.name : []));
  }

  #sourcesOf(healthy: StatusFacts): Partial<HttpSources> {
    const { cluster } = healthy.self;
    const reported = () => this.#reported.get(cluster)!;
    return {
      status: () => ({ ...healthy, ...reported(), outside: OUTSIDE }),
      explain: (service) => {
        const { imports } = reported();
        const found = imports.find(({ imported }) => imported.service === service);
        return found && explain(found.imported);
      },
      history: async (query) => {
        const failbacks = (cluster === "east" ? this.#returned : []).map((service) => ({
          ...change(service, NOW_MS - 60_000, "ok"),
          from: ["west"],
          to: ["east"],
        }));
        return { ...documentOf(failbacks, NOW_MS, query), cluster };
      },
      whatIfPromoted: (promote) => ({ ...NO_CHANGE, promote }),
    };
  }
}

/** Copies the results of a scene to a service, so that 10,000 services need only a few runs of the resolver. */
function report({ name, traits = [] }: SceneService, daemon: SceneDaemon): Reported {
  const service = parseServiceName(name);
  const attached = daemon.attachment ? [{ ...daemon.attachment, service, import: service }] : [];
  const imported: ImportFacts = {
    ...daemon.facts().imports[0]!,
    imported: withTraits({ ...daemon.imported, service }, traits),
    ...(traits.includes("sidecars") && { sidecarsMayStay: true }),
  };
  return {
    imports: [imported],
    exports: daemon.imported.clusters.some(({ own }) => own) ? [exportOf(service, traits)] : [],
    attached,
    clusterWarnings: attached.flatMap(({ problems }) =>
      problems.map((problem) => ({ ...problem, object: attachedObject(service), service })),
    ),
  };
}

function withTraits(imported: ImportedService, traits: readonly string[]): ImportedService {
  const clusters = imported.clusters.map((each) => ({
    ...each,
    ...(traits.includes("farPeers") && !each.own && { regionMatch: "other" as const }),
    ...(traits.includes("drainedExport") &&
      each.cluster === "west" && {
        record: { ...each.record, drain: { kind: "draining", reason: "" } as const },
      }),
  }));
  const outside = {
    name: "cart.shop.global.example.com",
    exists: true,
    stale: false,
    clusters: clusters.map(({ cluster }) => ({ cluster, addresses: ["192.0.2.1"], because: "" })),
  };
  return {
    ...imported,
    clusters,
    namespaceExists: !traits.includes("noNamespace"),
    ...(traits.includes("outsideName") && { outside }),
  };
}

function exportOf(service: ServiceName, traits: readonly string[]): ExportFacts {
  const imported = traits.includes("notImported")
    ? { status: "False", reason: "NamespaceMissing", message: "north lacks the namespace" }
    : { status: "True", reason: "Imported", message: "All clusters import it" };
  const state = { valid: true, conflict: false, held: false, published: true };
  return { service, ...state, reason: "", message: "", ackedBy: 1, peers: 1, imported };
}
