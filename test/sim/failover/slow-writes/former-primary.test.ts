/** West is the primary, and north is promoted. The tests read what clients in east reach, at the import and at an attached Service. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { ClusterId } from "../../../../src/model/names.ts";
import type { Port } from "../../../../src/model/record.ts";
import {
  ATTACH_ANNOTATION,
  ATTACHED_CLUSTER_LABEL,
  SERVICE_NAME_LABEL,
  SOURCE_CLUSTER_LABEL,
} from "../../../../src/model/well-known-labels.ts";
import { fields, items, text } from "../../../../src/text/json.ts";
import { status } from "../../../kubernetes/memory-api.ts";
import { labelsOf, SLICES } from "../../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../../resolve/builders.ts";
import { logOf, memberRecord } from "../gossip.ts";
import { CART, placeOf, Scene, SECOND_MS, SETTLE_MS } from "../scene.ts";

const [WEST_POD, NORTH_POD] = ["10.2.0.1", "10.3.0.1"];
const ADMIN: Port = { ...HTTP, name: "admin", port: 81 };
/** Failed and refused writes are repeated within this time. */
const RETRIED_MS = 70 * SECOND_MS;
const TIMEOUT = status(504, "Timeout", "request timed out");
const DENIED = status(403, "Forbidden", "denied by policy");

class PromotionScene extends Scene {
  constructor(hasPrimary = true) {
    super("promotion", [{ ...HTTP, targetPort: 8080 }]);
    this.cluster.annotate("basket", { [ATTACH_ANNOTATION]: "cart" });
    if (hasPrimary) this.exportWest([WEST_POD]);
    else this.setExport(makeState(WEST, {}, [makeEndpoint(WEST_POD)]));
    const terms = hasPrimary ? { followed: { term: 1, cluster: WEST } } : {};
    this.setExport(makeState(NORTH, terms, [makeEndpoint(NORTH_POD)]));
  }

  /** The derived and the attached Service. */
  get services(): readonly string[] {
    return [text(fields(this.cluster.derivedOf(CART)?.metadata).name), "basket"];
  }

  async begin(): Promise<void> {
    await this.start();
    await this.passTime(40 * SECOND_MS);
  }

  exportWest(pods: readonly string[], ports: readonly Port[] = [HTTP]): void {
    const terms = { claim: { term: 1 }, followed: { term: 1, cluster: WEST } };
    const endpoints = pods.map((address) => makeEndpoint(address, { ports }));
    this.setExport(makeState(WEST, { ports, exportedAtMs: 1, ...terms }, endpoints));
  }

  promoteNorth(pods: readonly string[] = [NORTH_POD]): void {
    const terms = { claim: { term: 2 }, followed: { term: 2, cluster: NORTH } };
    const endpoints = pods.map((address) => makeEndpoint(address));
    this.setExport(makeState(NORTH, terms, endpoints));
  }

  failSlicesOf(cluster: ClusterId, response: typeof DENIED): void {
    this.cluster.api.fault = ({ resource, body }) => {
      const labels = labelsOf(body);
      const source = labels[SOURCE_CLUSTER_LABEL] ?? labels[ATTACHED_CLUSTER_LABEL];
      return resource === SLICES && source === cluster ? response : undefined;
    };
  }

  expectReached(addresses: readonly string[]): void {
    for (const name of this.services)
      assert.deepEqual(this.cluster.reachedAt(name, HTTP.name), addresses, name);
  }

  /** Models HAProxy's ingress controller, which updates the servers of a port only while some slice lists that port. */
  watchServers(service: string, port: string): () => readonly string[] {
    const { api } = this.cluster;
    const isListed = () =>
      api
        .keys(SLICES)
        .map((key) => api.get(SLICES, key)!)
        .filter((slice) => labelsOf(slice)[SERVICE_NAME_LABEL] === service)
        .some(({ ports }) => items(ports).some((each) => fields(each).name === port));
    const before = this.cluster.reachedAt(service, port);
    return () => (isListed() ? this.cluster.reachedAt(service, port) : before);
  }
}

const CHANGES_OF_WEST: Readonly<Record<string, (scene: PromotionScene) => void>> = {
  "is unchanged": () => {},
  // Pods that lack a port of their Service have a slice of their own.
  "moves to another slice": (scene) => {
    const { record, endpoints } = scene.exportOf(CART, WEST)!;
    scene.setExport(makeState(WEST, { ...record, ports: [ADMIN, HTTP] }, endpoints));
  },
  ends: ({ daemon }) => daemon!.gossip.receive(logOf(memberRecord(WEST, placeOf(WEST)), [])),
};

for (const [result, response] of Object.entries({ fail: TIMEOUT, "are refused": DENIED }))
  for (const [change, apply] of Object.entries(CHANGES_OF_WEST))
    test(`a former primary whose export ${change} loses its traffic while the writes for the new one ${result}`, async () => {
      await using scene = new PromotionScene();
      await scene.begin();
      scene.expectReached([WEST_POD]);
      scene.failSlicesOf(NORTH, response);
      scene.promoteNorth();
      apply(scene);
      await scene.passTime(SECOND_MS);
      scene.expectReached([]);
      const { kubernetes, table } = scene.daemon!;
      assert.equal(kubernetes.reports.termProgress(table.get(CART)!).applied, false);
      scene.cluster.api.fault = () => undefined;
      await scene.passTime(RETRIED_MS);
      scene.expectReached([NORTH_POD]);
    });

test("the new primary gets traffic while the slice of the former one cannot be written", async () => {
  await using scene = new PromotionScene();
  await scene.begin();
  scene.failSlicesOf(WEST, TIMEOUT);
  scene.promoteNorth();
  await scene.passTime(SECOND_MS);
  scene.expectReached([WEST_POD, NORTH_POD]);
});

test("without a primary, a cluster that a policy excludes keeps its traffic until its replacement is written", async () => {
  await using scene = new PromotionScene(false);
  const only = (cluster: ClusterId) =>
    scene.cluster.setRules(CART, {
      ...DEFAULT_RULES,
      tiers: [{ kind: "clusters", clusters: [cluster] }],
      after: "nothing",
    });
  only(WEST);
  await scene.begin();
  scene.failSlicesOf(NORTH, TIMEOUT);
  only(NORTH);
  await scene.passTime(SETTLE_MS);
  scene.expectReached([WEST_POD]);
});

test("a promotion leaves no gap if all writes succeed", async () => {
  await using scene = new PromotionScene();
  await scene.begin();
  scene.cluster.onWrite = () => () => {
    for (const name of scene.services) assert.notDeepEqual(scene.cluster.reachedAt(name, HTTP.name), []);
  };
  scene.promoteNorth();
  await scene.passTime(SETTLE_MS);
  assert.ifError(scene.cluster.failure);
  scene.expectReached([NORTH_POD]);
});

test("a gateway that ignores unlisted ports leaves the former primary although the new one has no pod", async () => {
  await using scene = new PromotionScene();
  await scene.begin();
  const gateways = scene.services.map((name) => scene.watchServers(name, HTTP.name));
  scene.promoteNorth([]);
  await scene.passTime(SETTLE_MS);
  for (const servers of gateways) assert.deepEqual(servers(), []);
  const { writes } = scene.cluster;
  await scene.stop();
  await scene.begin();
  assert.equal(scene.cluster.writes, writes, "a restart writes nothing");
  scene.promoteNorth();
  await scene.passTime(SETTLE_MS);
  for (const servers of gateways) assert.deepEqual(servers(), [NORTH_POD]);
});

test("a gateway that ignores unlisted ports leaves the former primary at a port that the new one lacks", async () => {
  await using scene = new PromotionScene();
  scene.exportWest([WEST_POD], [ADMIN, HTTP]);
  await scene.begin();
  const servers = scene.watchServers(scene.services[0]!, ADMIN.name);
  assert.deepEqual(servers(), [WEST_POD]);
  scene.promoteNorth();
  await scene.passTime(SETTLE_MS);
  assert.deepEqual(servers(), []);
  scene.expectReached([NORTH_POD]);
});

test("a restarted daemon restores the ports of a standby's pods as they were exported", async () => {
  await using scene = new PromotionScene();
  // The import takes the name of the port from west, so north's slices have another name than its export.
  const ports = [{ ...HTTP, name: "web" }];
  const followed = { term: 1, cluster: WEST };
  const standby = makeState(NORTH, { ports, followed }, [makeEndpoint(NORTH_POD, { ports })]);
  scene.setExport(standby);
  await scene.begin();
  await scene.stop();
  await scene.start(({ pipeline }) => {
    const restored = pipeline.store.stateOf(NORTH, CART);
    assert.deepEqual(restored?.endpoints[0]?.ports, ports);
  });
});
