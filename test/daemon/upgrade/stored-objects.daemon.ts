import assert from "node:assert/strict";
import { isIPv4 } from "node:net";
import { after, before, describe, test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { DEPLOYMENTS } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import type { KubeObject } from "../../../src/embedded-kubernetes/api/objects.ts";
import { CLOSED_PORT } from "../../../src/health/scopes.ts";
import { defined, fields, items } from "../../../src/text/json.ts";
import {
  DOCUMENT_PATHS,
  EARLY_RELEASES,
  LAST_RELEASE,
  lastInterface,
  RECORDED_OUTSIDE,
  RELEASES,
  RELEASES_WITH_HISTORY,
  RELEASES_WITH_NAMES,
  RELEASES_WITH_RETURNS,
  RELEASES_WITH_TRANSLATIONS,
  RELEASES_WITH_ZONES,
  RELEASES_WITHOUT_TERMS,
  releasedHistory,
  releasedObjects,
  releasedState,
  releasedStateAfter,
  typesByPath,
} from "../../released/released.ts";
import { eventually } from "../../support/eventually.ts";
import {
  crashAndRestart,
  type DemoClusters,
  dig,
  exportService,
  openDemoClusters,
  status,
} from "../demo-clusters.ts";
import { EXPORTS, IMPORTS, MEMBERS, type ServiceImport, SLICES } from "../kinds.ts";
import {
  addressesIn,
  addressesOf,
  allConnected,
  CART,
  CLUSTERS,
  endpointsIn,
  SERVICES,
  type Service,
} from "./observe.ts";

const POLICIES = "failoverpolicies.causeway.dev";

/** The clusters whose endpoints of an import are ready or serving. */
function exportersInUse({ api }: RunningCluster, name: string): readonly string[] {
  const sources = api.storage
    .list(SLICES, { labelSelector: `multicluster.kubernetes.io/service-name=${name}` })
    .filter(({ endpoints }) => endpoints?.some(({ conditions }) => conditions?.ready || conditions?.serving))
    .map(({ metadata }) => metadata.labels?.["multicluster.kubernetes.io/source-cluster"] ?? "");
  return [...new Set(sources)].sort();
}

/** With these settings, the path check finds the daemons of all peers closed. The kernel never assigns such a low port to a server. */
const CHECKS_OF_CLOSED_PORT = { listen: `${DEMO_HOST}:0`, advertise: [`${DEMO_HOST}:${CLOSED_PORT}`] };

/** Restarts a daemon without the stored results of its path to a peer. */
async function forgetPath(cluster: RunningCluster, peer: string): Promise<void> {
  await crashAndRestart(cluster, () => {
    const forgotten = { status: { health: null, conditions: null } };
    cluster.api.storage.patchStatus(MEMBERS, { name: peer }, forgotten);
  });
}

for (const release of RELEASES)
  describe(`objects that ${release} stored`, () => {
    const isEarly = EARLY_RELEASES.includes(release);
    const hasTerms = !RELEASES_WITHOUT_TERMS.includes(release);
    let clusters: DemoClusters;

    before(async () => {
      const settings = {
        ...(!isEarly && { checks: CHECKS_OF_CLOSED_PORT }),
        ...(RELEASES_WITH_ZONES.includes(release) && { outside: RECORDED_OUTSIDE }),
      };
      clusters = await openDemoClusters([], settings, {
        stateOf: (cluster) =>
          RELEASES_WITH_RETURNS.includes(release)
            ? releasedStateAfter(release, cluster, 60_000)
            : releasedState(release, cluster),
      });
      await allConnected(clusters);
    });
    after(() => clusters[Symbol.asyncDispose]());

    test("keep their uids and ClusterSet IPs, to which the names resolve", async () => {
      for (const id of CLUSTERS) {
        const stored = releasedObjects(release, id, IMPORTS) as readonly ServiceImport[];
        const derived = (releasedObjects(release, id, SERVICES) as readonly Service[]).filter(
          ({ metadata }) => metadata.labels?.["causeway.dev/managed-by"] === "causeway",
        );
        assert.equal(stored.length, RELEASES_WITH_RETURNS.includes(release) ? 11 : hasTerms ? 8 : 5);
        for (const { metadata, spec } of stored)
          if (spec?.type === "ClusterSetIP")
            await eventually(
              `${id} answers ${metadata.name} with its address`,
              async () =>
                (await dig(clusters.of(id), `${metadata.name}.shop.svc.clusterset.local`)) === spec.ips?.[0],
            );
        assert.deepEqual(addressesIn(clusters.of(id)), addressesOf(stored, derived));
      }
    });

    test("leave no slice that has lost its Service label to a selector", async () => {
      for (const id of CLUSTERS) {
        const { storage } = clusters.of(id).api;
        const isRelabelled = ({ metadata }: KubeObject) =>
          /^causeway-\w+-\d+$/.test(metadata.name) &&
          metadata.ownerReferences?.[0]?.kind === "Service" &&
          !metadata.labels?.["kubernetes.io/service-name"]?.startsWith("derived-");
        const slices = "endpointslices.discovery.k8s.io";
        const stored = releasedObjects(release, id, slices).filter(isRelabelled);
        const uids = new Set(stored.map(({ metadata }) => metadata.uid));
        await eventually(`${id} has replaced ${uids.size} slices`, () =>
          storage.list(slices).every((slice) => !uids.has(slice.metadata.uid) && !isRelabelled(slice)),
        );
      }
    });

    test("keep the specs that an administrator wrote", () => {
      for (const id of CLUSTERS)
        for (const resource of [MEMBERS, POLICIES] as const) {
          const specs = (objects: readonly KubeObject[]) =>
            new Map(objects.map((each) => [each.metadata.name, "spec" in each ? each.spec : undefined]));
          const today = clusters.of(id).api.storage.list(resource);
          assert.deepEqual(specs(today), specs(releasedObjects(release, id, resource)));
        }
    });

    if (RELEASES_WITH_HISTORY.includes(release))
      test("keep every entry of the history", async () => {
        for (const id of CLUSTERS) {
          // A replica that was recording may fill a gap.
          const entries = releasedHistory(release, id)
            .filter(({ kind }) => kind !== "gap")
            .map(({ kind, level, message, services, from, to, ports, causes, faults }) =>
              defined({ kind, level, message, services, from, to, ports, causes, faults }),
            );
          assert.ok(entries.length > 15);
          await eventually(`${id} reports ${entries.length} stored entries`, async () => {
            const response = await fetch(`http://${DEMO_HOST}:${clusters.of(id).ports.http}/history`);
            assert.partialDeepStrictEqual(await response.json(), { entries });
            return true;
          });
        }
      });

    if (RELEASES_WITH_NAMES.includes(release))
      test("keep the slices and host names of attached headless Services, which follow the pods again", async () => {
        const { storage } = clusters.of("north").api;
        const firstPods = (slices: readonly KubeObject[]) =>
          new Map(
            slices
              .filter(({ metadata }) => metadata.labels?.["causeway.dev/attached-cluster"])
              .map((slice) => [slice.metadata.uid, items(fields(slice).endpoints).slice(0, 2)]),
          );
        const stored = firstPods(releasedObjects(release, "north", SLICES));
        assert.match(JSON.stringify([...stored]), /"hostname":"db-1"/);
        clusters
          .of("east")
          .api.storage.patch(
            "statefulsets.apps",
            { namespace: "shop", name: "db" },
            { spec: { replicas: 3 } },
          );
        for (const name of ["db-all-pods", "db-local-first"])
          await eventually(
            `${name} has the third pod`,
            () => endpointsIn(clusters.of("north"), `kubernetes.io/service-name=${name}`).length === 3,
          );
        assert.deepEqual(firstPods(storage.list(SLICES)), stored);
      });

    if (release === LAST_RELEASE)
      test("appear with the same fields and metrics over HTTP", async () => {
        // This field exists only for a path that is not verified. One that has worked is reported as broken after seconds.
        await forgetPath(clusters.of("north"), "east");
        const get = async (id: string, path: string) =>
          fetch(`http://${DEMO_HOST}:${clusters.of(id).ports.http}${path}`);
        for (const [document, released] of Object.entries(lastInterface().documents))
          await eventually(`/${document} has all fields`, async () => {
            const all = [];
            const route = DOCUMENT_PATHS[document as "status"];
            // Traffic that stays on a lost cluster has no endpoints. On a drained one, it has a last resort.
            const urls = document === "whatif" ? [route, `${route}&drain=true`] : [route];
            for (const id of CLUSTERS) for (const url of urls) all.push(await (await get(id, url)).json());
            const today = typesByPath({ all });
            for (const [path, types] of Object.entries(released)) {
              const found = [...(today.get(`all[].${path}`) ?? [])];
              assert(
                found.some((type) => types.split("|").includes(type)),
                `${path} was ${types}, and is ${found.join() || "gone"}`,
              );
            }
            return true;
          });
        exportService(clusters.of("west"), "db"); // Some metrics have labels only after a change.
        await eventually("/metrics has all metrics and labels", async () => {
          const text = (
            await Promise.all(CLUSTERS.map(async (id) => (await get(id, "/metrics")).text()))
          ).join("");
          for (const [name, { type, labels }] of Object.entries(lastInterface().metrics)) {
            assert(text.includes(`# TYPE ${name} ${type}\n`), name);
            for (const label of labels) assert.match(text, new RegExp(`^${name}\\w*\\{.*\\b${label}="`, "m"));
          }
          return true;
        });
      });

    if (isEarly) return;

    if (RELEASES_WITH_TRANSLATIONS.includes(release)) {
      test("keep a translated range", async () => {
        const name = "db-0.east.db.shop.svc.clusterset.local";
        const translated = (await dig(clusters.of("east"), name)).replace(/^10\.10\./, "10.201.");
        assert.match(translated, /^10\.201\./);
        assert.equal(await dig(clusters.of("north"), name), translated);
        assert.ok(
          endpointsIn(clusters.of("north"), "multicluster.kubernetes.io/service-name=db").includes(
            translated,
          ),
        );
      });

      test("keep the installation that each promotion names", () => {
        for (const name of CLUSTERS) {
          const stored = releasedObjects(release, name, MEMBERS).find(
            ({ metadata }) => metadata.name === name,
          );
          const { terms } = fields(fields(stored).status);
          assert.match(JSON.stringify(terms), /"instanceUid"/);
          assert.partialDeepStrictEqual(clusters.of(name).api.storage.get(MEMBERS, { name }), {
            status: { terms },
          });
        }
      });
    }

    if (hasTerms)
      test("keep a primary, a cleared term and a consent", async () => {
        const expectUse = (name: string, exporters: readonly string[]) =>
          eventually(`clients of ${name} use ${exporters.join(" and ")}`, () => {
            for (const id of ["east", "west"])
              assert.deepEqual(exportersInUse(clusters.of(id), name), exporters);
            return true;
          });
        await expectUse("ledger", ["west"]);
        await expectUse("queue", ["east", "west"]);
        await expectUse("mail", ["east", "west"]);
        clusters
          .of("west")
          .api.storage.patch(
            EXPORTS,
            { namespace: "shop", name: "mail" },
            { metadata: { annotations: { "causeway.dev/term": "1" } } },
          );
        await expectUse("mail", ["west"]);
      });

    test("show that a path has worked before, so that its failure is reported as such", async () => {
      // Both paths had worked. Version 0.2.0 stored only the last result, and that of west was "not verified".
      const west = release === "fda27c6c" ? "notVerified" : "broken";
      await eventually(async () => {
        const { peers } = await status(clusters.of("east"));
        const states = Object.fromEntries(peers.map(({ cluster, path }) => [cluster, path?.state]));
        assert.deepEqual(
          states,
          { north: "broken", west },
          peers.map(({ path }) => path?.message).join("\n"),
        );
      });
    });

    test("keep the slices of an attached Service, which follow the import again", async () => {
      const [east, west] = [clusters.of("east"), clusters.of("west")];
      const labelSelector = "causeway.dev/attached-cluster=west";
      const uids = (slices: readonly KubeObject[]) =>
        slices
          .flatMap(({ metadata }) => (metadata.labels?.["causeway.dev/attached-cluster"] ? metadata.uid : []))
          .sort();
      const stored = uids(releasedObjects(release, "east", SLICES));
      assert.deepEqual([stored.length, endpointsIn(east, labelSelector).length], [2, 2]);
      west.api.storage.patch(DEPLOYMENTS, CART, { spec: { replicas: 3 } });
      await eventually(
        "cart has the three pods of west",
        () => endpointsIn(east, labelSelector).length === 3,
      );
      assert.deepEqual(uids(east.api.storage.list(SLICES)), stored);
    });

    test("send no traffic to a dead cluster under a policy with panicPercent: 50", async () => {
      const [east, west, north] = [clusters.of("east"), clusters.of("west"), clusters.of("north")];
      const policy = releasedObjects(release, "north", POLICIES).find(
        ({ metadata }) => metadata.name === "cart",
      );
      assert.partialDeepStrictEqual(policy, {
        spec: { panicPercent: 50, tiers: [{ clusters: ["east", "west"] }] },
      });
      north.api.storage.patch(MEMBERS, { name: "west" }, { spec: { drain: null } });
      north.api.storage.patch(MEMBERS, { name: "east" }, { spec: { weight: null } });
      west.api.storage.patch(DEPLOYMENTS, CART, { spec: { replicas: 3 } });
      const readyFrom = (source: string) =>
        north.api.storage
          .list(SLICES, {
            labelSelector: `multicluster.kubernetes.io/service-name=cart,multicluster.kubernetes.io/source-cluster=${source}`,
          })
          .flatMap(({ endpoints }) => endpoints ?? [])
          .filter(({ addresses, conditions }) => isIPv4(addresses[0]!) && conditions?.ready).length;
      await eventually(async () => assert.deepEqual([readyFrom(east.id), readyFrom(west.id)], [2, 3]));
      west.daemon.kill("SIGKILL");
      await eventually(async () => assert.deepEqual([readyFrom(east.id), readyFrom(west.id)], [2, 0]));
    });
  });
