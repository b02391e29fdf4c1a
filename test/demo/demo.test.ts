import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { parseAllDocuments } from "yaml";
import type { Demo, DemoOptions } from "../../src/demo/demo.ts";
import { shownPath, walkthrough } from "../../src/demo/walkthrough.ts";
import {
  CONFIG_MAPS,
  NAMESPACES,
  PODS,
  SERVICES,
} from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import { CRDS } from "../daemon/kinds.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "causeway-demo-"));
after(() => rmSync(folder, { recursive: true }));

const start = (options: Pick<DemoOptions, "keepState">) =>
  startDemoOnFreePorts(26_300, { folder, ...options });

/** Credentials and objects of a cluster that a restart with --keep-state must not change. */
function facts({ clusters, kubeconfig }: Demo) {
  return {
    users: readFileSync(kubeconfig, "utf8").match(/(token|certificate-authority-data): .*/g),
    clusters: clusters.map(({ api: { storage } }) => ({
      uid: storage.get(NAMESPACES, { name: "kube-system" })?.metadata.uid,
      addresses: storage.list(SERVICES).map(({ spec }) => spec.clusterIPs),
      pods: storage.list(PODS).map(({ metadata }) => metadata.uid),
      note: storage.get(CONFIG_MAPS, { namespace: "shop", name: "note" })?.metadata,
    })),
  };
}

test("startDemo creates the examples so that kubectl apply does not change them", async () => {
  await using demo = await start({});
  const banner = walkthrough(demo, 1).split("\n");
  assert.ok(banner.length < 24);
  const tooLong = banner.filter((line) => line.length > 80 && !line.includes(basename(folder)));
  assert.deepEqual(tooLong, [], "the demo's output fits into a terminal, except for the user's paths");
  const storage = demo.clusters[0]?.api.storage;
  const { annotations } = storage?.get(SERVICES, { namespace: "shop", name: "cart" })?.metadata ?? {};
  const text = annotations?.["kubectl.kubernetes.io/last-applied-configuration"] ?? "{}";
  assert.match(text, /^{"apiVersion":"v1","kind":"Service","metadata":{"annotations":{},"labels":.*}\n$/);
  const applied: unknown = JSON.parse(text);
  const file = readFileSync(new URL("../../deploy/examples/cart.yaml", import.meta.url), "utf8");
  const [, service] = parseAllDocuments(file).map((document): unknown => document.toJS());
  assert.partialDeepStrictEqual(applied, service);
});

test("shownPath returns the shorter of the relative and the absolute path", () => {
  assert.equal(shownPath(join(process.cwd(), "demo", "kubeconfig")), join("demo", "kubeconfig"));
  assert.equal(shownPath("/etc/kubeconfig"), "/etc/kubeconfig");
});

test("shownPath quotes a path with a space, so that the printed rm deletes no other file", () => {
  assert.equal(shownPath("/my demo/power"), "'/my demo/power'");
});

test("startDemo brings the CRDs of a kept state up to date", async () => {
  const key = { name: "clustersetmembers.causeway.dev" };
  const first = await start({ keepState: true });
  const { storage } = first.clusters[0]!.api;
  const current = storage.get(CRDS, key)!;
  storage.update(
    CRDS,
    JSON.parse(
      JSON.stringify(current, (name, value: unknown) => (name === "maxServices" ? undefined : value)),
    ),
  );
  await first[Symbol.asyncDispose]();
  const second = await start({ keepState: true });
  const updated = second.clusters[0]!.api.storage.get(CRDS, key)!;
  await second[Symbol.asyncDispose]();
  for (const { id } of second.clusters) rmSync(join(folder, id), { recursive: true });
  assert.deepEqual([updated.metadata.uid, updated.spec], [current.metadata.uid, current.spec]);
});

test("startDemo restores the state with keepState, and deletes it without", async () => {
  const first = await start({ keepState: true });
  for (const { api } of first.clusters) {
    api.storage.create(CONFIG_MAPS, { metadata: { namespace: "shop", name: "note" }, data: { a: "1" } });
  }
  const hasPods = () => first.clusters.every(({ api }) => api.storage.list(PODS).length > 0);
  await until("there are pods in every cluster", hasPods);
  await first[Symbol.asyncDispose]();
  const before = facts(first);
  const second = await start({ keepState: true });
  const after = facts(second);
  await second[Symbol.asyncDispose]();
  assert.deepEqual(after, before);
  assert.ok(before.clusters.every(({ pods, note }) => pods.length > 0 && note !== undefined));

  const third = await start({});
  const fresh = facts(third);
  await third[Symbol.asyncDispose]();
  assert.notDeepEqual(fresh.users, before.users);
  assert.ok(
    fresh.clusters.every(({ uid, note }, at) => uid !== before.clusters[at]?.uid && note === undefined),
  );
  assert.ok(!existsSync(join(folder, "east", "state.json")));

  const file = join(folder, "west", "state.json");
  writeFileSync(file, "{");
  await assert.rejects(start({ keepState: true }), {
    code: "CONFIG_INVALID",
    message: new RegExp(`from ${file}: `),
  });
});
