import assert from "node:assert/strict";
import { test } from "node:test";
import { useKubectl } from "../cluster.ts";

const kubectl = await useKubectl(async (kubectl) => {
  await kubectl.ok("apply -f deploy/examples/namespace.yaml");
});

function configMap(name: string, data: Record<string, string>, namespace = "shop"): string {
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace }, data });
}

function service(name: string, ports: readonly { name: string; port: number }[]): string {
  const metadata = { name, namespace: "shop" };
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec: { selector: { app: name }, ports },
  });
}

const dataOf = (name: string) => kubectl.ok(`get configmap ${name} -n shop -o jsonpath={.data}`);

test("kubectl apply creates, leaves unchanged, configures and removes a field", async () => {
  const apply = (data: Record<string, string>) =>
    kubectl.ok("apply -f -", [], { input: configMap("plain", data) });
  assert.equal(await apply({ a: "1", b: "2" }), "configmap/plain created\n");
  assert.equal(await apply({ a: "1", b: "2" }), "configmap/plain unchanged\n");
  await kubectl.ok("patch configmap plain -n shop --type=merge -p", ['{"data":{"mine":"kept"}}']);
  assert.equal(await apply({ a: "3" }), "configmap/plain configured\n");
  assert.deepEqual(JSON.parse(await dataOf("plain")), { a: "3", mine: "kept" });
});

test("kubectl apply merges lists of built-in kinds by key", async () => {
  const http = { name: "http", port: 80 };
  await kubectl.ok("apply -f -", [], { input: service("merged", [http]) });
  await kubectl.ok("patch service merged -n shop -p", ['{"spec":{"ports":[{"name":"admin","port":81}]}}']);
  await kubectl.ok("apply -f -", [], {
    input: service("merged", [
      { ...http, port: 8080 },
      { name: "more", port: 82 },
    ]),
  });
  const ports = await kubectl.ok("get service merged -n shop -o", [
    "jsonpath={range .spec.ports[*]}{.name}={.port} {end}",
  ]);
  assert.deepEqual(ports.trim().split(" ").toSorted(), ["admin=81", "http=8080", "more=82"]);
});

test("kubectl apply of the examples is unchanged the second time", async () => {
  for (const file of ["cart", "orders", "db", "cart-export", "orders-export", "db-export"]) {
    assert.match(await kubectl.ok(`apply -f deploy/examples/${file}.yaml`), /created/);
    assert.doesNotMatch(await kubectl.ok(`apply -f deploy/examples/${file}.yaml`), /created|configured/);
  }
});

test("kubectl apply changes an object of a custom kind", async () => {
  const policy = (spec: object) => {
    const metadata = { namespace: "shop", name: "changed" };
    return JSON.stringify({ apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata, spec });
  };
  const targetRef = { name: "cart" };
  await kubectl.ok("apply -f -", [], { input: policy({ targetRef }) });
  const input = policy({ targetRef, mode: "ActivePassive" });
  assert.match(await kubectl.ok("apply -f -", [], { input }), /changed configured/);
});

test("kubectl apply --server-side tells a conflict with its manager and field, and --force-conflicts wins", async () => {
  const apply = (value: string, more: string) =>
    kubectl.run(`apply --server-side ${more} -f -`, [], { input: configMap("shared", { key: value }) });
  assert.equal((await apply("one", "--field-manager=first")).stdout, "configmap/shared serverside-applied\n");
  const refused = await apply("two", "--field-manager=second");
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /Apply failed with 1 conflict: conflict with "first": \.data\.key/);
  assert.equal(await dataOf("shared"), '{"key":"one"}');
  const forced = await apply("two", "--field-manager=second --force-conflicts");
  assert.equal(forced.stdout, "configmap/shared serverside-applied\n");
  assert.equal(await dataOf("shared"), '{"key":"two"}');
});

test("kubectl apply --server-side removes what it no longer says, and nothing of others", async () => {
  const apply = (manager: string, data: Record<string, string>) =>
    kubectl.ok(`apply --server-side --field-manager=${manager} -f -`, [], {
      input: configMap("owned", data),
    });
  await apply("first", { a: "1", b: "2" });
  await apply("second", { c: "3" });
  await apply("first", { a: "1" });
  assert.deepEqual(JSON.parse(await dataOf("owned")), { a: "1", c: "3" });
  const managers = await kubectl.ok(
    "get configmap owned -n shop --show-managed-fields -o jsonpath={.metadata.managedFields[*].manager}",
  );
  assert.deepEqual(managers.split(" ").sort(), ["first", "second"]);
});

test("kubectl apply --server-side takes over what client-side apply wrote", async () => {
  await kubectl.ok("apply -f -", [], { input: configMap("moved", { a: "1", b: "2" }) });
  await kubectl.ok("apply --server-side -f -", [], { input: configMap("moved", { a: "3" }) });
  assert.deepEqual(JSON.parse(await dataOf("moved")), { a: "3" });
});

test("kubectl apply --server-side works for custom kinds", async () => {
  const input = JSON.stringify({
    apiVersion: "multicluster.x-k8s.io/v1beta1",
    kind: "ServiceExport",
    metadata: { name: "applied", namespace: "shop" },
    spec: { exportedLabels: { team: "shop" } },
  });
  for (let round = 0; round < 2; round += 1) {
    const output = await kubectl.ok("apply --server-side -f -", [], { input });
    assert.equal(output, "serviceexport.multicluster.x-k8s.io/applied serverside-applied\n");
  }
  assert.equal(await kubectl.ok("get svcex applied -n shop -o jsonpath={.spec.exportedLabels.team}"), "shop");
});

test("kubectl diff shows what apply would change, and changes nothing", async () => {
  await kubectl.ok("apply -f -", [], { input: configMap("compared", { a: "1" }) });
  for (const more of ["", " --server-side"]) {
    const changed = await kubectl.run(`diff${more} -f -`, [], { input: configMap("compared", { a: "2" }) });
    assert.equal(changed.code, 1, changed.stderr);
    assert.match(changed.stdout, /^- {2}a: "1"$/m);
    assert.match(changed.stdout, /^\+ {2}a: "2"$/m);
  }
  const same = await kubectl.run("diff -f -", [], { input: configMap("compared", { a: "1" }) });
  assert.deepEqual([same.code, same.stdout], [0, ""]);
});

test("kubectl apply takes a List", async () => {
  const items = ["one", "two"].map((name) => JSON.parse(configMap(`of-list-${name}`, { a: "1" })) as object);
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  assert.equal(
    await kubectl.ok("apply -f -", [], { input }),
    "configmap/of-list-one created\nconfigmap/of-list-two created\n",
  );
});

test("kubectl create takes generateName, --dry-run=server stores nothing", async () => {
  const input = JSON.stringify({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { generateName: "made-", namespace: "shop" },
  });
  assert.match(await kubectl.ok("create -f -", [], { input }), /^configmap\/made-[a-z0-9]{5} created\n$/);
  const dry = await kubectl.ok("create --dry-run=server -f -", [], { input: configMap("dry", {}) });
  assert.equal(dry, "configmap/dry created (server dry run)\n");
  assert.match(await kubectl.fails("get configmap dry -n shop"), /configmaps "dry" not found/);
});

const PATCHES = [
  {
    type: "json",
    patch: '[{"op":"test","path":"/data/a","value":"1"},{"op":"replace","path":"/data/a","value":"2"}]',
  },
  { type: "merge", patch: '{"data":{"a":"2"}}' },
  { type: "strategic", patch: '{"data":{"a":"2"}}' },
];

for (const { type, patch } of PATCHES) {
  test(`kubectl patch --type=${type} changes an object and tells when it did not`, async () => {
    const name = `patched-${type}`;
    await kubectl.ok("apply -f -", [], { input: configMap(name, { a: "1" }) });
    assert.equal(
      await kubectl.ok(`patch configmap ${name} -n shop --type=${type} -p`, [patch]),
      `configmap/${name} patched\n`,
    );
    assert.equal(await dataOf(name), '{"a":"2"}');
    if (type === "json") return;
    assert.equal(
      await kubectl.ok(`patch configmap ${name} -n shop --type=${type} -p`, [patch]),
      `configmap/${name} patched (no change)\n`,
    );
  });
}

test("kubectl patch merges containers by name", async () => {
  await kubectl.ok("apply -f deploy/examples/orders.yaml");
  const patch =
    '{"spec":{"template":{"spec":{"containers":[{"name":"orders","env":[{"name":"A","value":"1"}]}]}}}}';
  await kubectl.ok("patch deployment orders -n shop -p", [patch]);
  const output = await kubectl.ok("get deployment orders -n shop -o", [
    "jsonpath={.spec.template.spec.containers[*].image} {.spec.template.spec.containers[0].env[0].name}",
  ]);
  assert.match(output, /^traefik\/whoami:\S+ A$/);
});

test("kubectl patch --subresource=status changes the status alone", async () => {
  await kubectl.ok("apply -f deploy/examples/orders-export.yaml");
  const condition = {
    type: "Ready",
    status: "True",
    reason: "Ready",
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  const patch = JSON.stringify({
    spec: { exportedLabels: { no: "no" } },
    status: { conditions: [condition] },
  });
  await kubectl.ok("patch serviceexport orders -n shop --subresource=status --type=merge -p", [patch]);
  const output = await kubectl.ok("get serviceexport orders -n shop -o", [
    "jsonpath={.status.conditions[0].type} [{.spec}]",
  ]);
  assert.equal(output, "Ready []");
});

test("kubectl edit sends what the editor changed", async () => {
  await kubectl.ok("apply -f -", [], { input: configMap("edited", { a: "before" }) });
  const environment = { KUBE_EDITOR: "sed -i s/before/after/" };
  assert.equal(
    await kubectl.ok("edit configmap edited -n shop", [], { environment }),
    "configmap/edited edited\n",
  );
  assert.equal(await dataOf("edited"), '{"a":"after"}');
});

test("kubectl replace takes a whole object, and refuses an old version of it", async () => {
  await kubectl.ok("apply -f -", [], { input: configMap("replaced", { a: "1" }) });
  const input = await kubectl.ok("get configmap replaced -n shop -o json");
  await kubectl.ok("annotate configmap replaced -n shop note=x");
  assert.match(
    await kubectl.fails("replace -f -", [], { input }),
    /Operation cannot be fulfilled on configmaps "replaced": the object has been modified; please apply your changes to the latest version and try again/,
  );
  assert.equal(
    await kubectl.ok("replace -f -", [], { input: configMap("replaced", { b: "2" }) }),
    "configmap/replaced replaced\n",
  );
  assert.equal(await dataOf("replaced"), '{"b":"2"}');
});

test("kubectl label and annotate add, refuse to overwrite, overwrite and remove", async () => {
  await kubectl.ok("apply -f -", [], { input: configMap("marked", {}) });
  assert.equal(await kubectl.ok("label configmap marked -n shop tier=web"), "configmap/marked labeled\n");
  assert.match(
    await kubectl.fails("label configmap marked -n shop tier=db"),
    /'tier' already has a value \(web\), and --overwrite is false/,
  );
  assert.equal(
    await kubectl.ok("label configmap marked -n shop tier=db --overwrite"),
    "configmap/marked labeled\n",
  );
  assert.equal(await kubectl.ok("label configmap marked -n shop tier-"), "configmap/marked unlabeled\n");
  assert.equal(await kubectl.ok("annotate configmap marked -n shop note=x"), "configmap/marked annotated\n");
  assert.equal(await kubectl.ok("get configmap marked -n shop -o jsonpath={.metadata.labels}"), "");
});

test("kubectl delete -f takes what the file names", async () => {
  const input = configMap("filed", {});
  await kubectl.ok("apply -f -", [], { input });
  assert.match(await kubectl.ok("delete -f -", [], { input }), /^configmap "filed" deleted/);
  assert.match(
    await kubectl.fails("delete -f -", [], { input }),
    /Error from server \(NotFound\).*configmaps "filed" not found/s,
  );
  assert.equal(await kubectl.ok("delete --ignore-not-found -f -", [], { input }), "");
});

test("a Deployment may have one port under two names, except with server-side apply", async () => {
  const labels = { app: "ingress" };
  const ports = ["http", "tohttps"].map((name) => ({ name, containerPort: 80 }));
  const template = { metadata: { labels }, spec: { containers: [{ name: "nginx", image: "nginx", ports }] } };
  const input = JSON.stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace: "shop", name: "ingress" },
    spec: { selector: { matchLabels: labels }, template },
  });
  assert.match(await kubectl.fails("apply --server-side -f -", [], { input }), /[dD]uplicate/);
  await kubectl.ok("apply -f -", [], { input });
  await kubectl.ok("wait -n shop deployment/ingress --for=jsonpath={.status.readyReplicas}=1 --timeout=50s");
  assert.equal(
    await kubectl.ok("get pods -n shop -l app=ingress -o jsonpath={..ports[*].name}"),
    "http tohttps",
  );
});
