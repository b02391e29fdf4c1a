import assert from "node:assert/strict";
import { test } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { reportNamespace, reportService } from "../../../src/cli/inspect/namespace-report.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import type { Overview } from "../../../src/http/page/overview.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { useDemo } from "./demo.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east] = demo.clusters as [RunningCluster];
const IN_SHOP = "--context east -n shop";

async function createService(name: string, metadata: object, spec: object = {}): Promise<void> {
  const ports = [{ name: "http", port: 80 }];
  const service = {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, ...metadata },
    spec: { ports, ...spec },
  };
  await kubectl.ok(`${IN_SHOP} create -f -`, [], { input: JSON.stringify(service) });
}

async function rowsOf(search: string): Promise<readonly string[]> {
  const response = await fetch(`http://127.0.0.1:${east.ports.http}/page/overview?search=${search}`);
  const { services } = (await response.json()) as Overview;
  return services.map(({ service, state, because }) => `${service}: ${state}, ${because}`);
}

test("status, explain, whatif, the page and the Service's Events describe attached Services", async () => {
  await kubectl.ok(`${IN_SHOP} annotate service cart causeway.dev/attach=cart`);
  await createService("cart-west", {
    annotations: { "causeway.dev/attach": "cart", "causeway.dev/attach-clusters": "west" },
  });
  await awaitCommand(
    `status ${IN_SHOP}`,
    0,
    /shop\/cart +cart +traffic goes to east, with west in reserve/,
    /cart-west +cart +traffic goes to west$/m,
  );
  await expectCommand(
    `explain cart ${IN_SHOP}`,
    0,
    /Service shop\/cart is attached to cart: .*\n +it uses its local pods, then/,
    /Service shop\/cart-west is/,
  );
  await expectCommand(
    `explain cart-west ${IN_SHOP}`,
    0,
    /shop\/cart-west \(ClusterIP 10\./,
    /rule: only west/,
    /chosen: west reports/,
  );
  await expectCommand("whatif --context east --without east", 0, /moves +Service shop\/cart: east -> west/);
  await expectCommand(
    "whatif --context east --without west",
    2,
    /NO ENDPOINTS +Service shop\/cart-west: now west/,
  );
  assert.deepEqual(await rowsOf("attached"), [
    "shop/cart: Normal, west in reserve; clusterset name: east 50 %, west 50 %",
    "shop/cart-west: Normal, ",
  ]);
  await eventually(async () =>
    assert.match(
      await kubectl.ok(`${IN_SHOP} get events`),
      /Attached +service\/cart +Attached to import cart/,
    ),
  );
});

test("the objects of a namespace show its attached Services without the daemon", async () => {
  await using client = new Kubectl("east");
  await eventually(async () => {
    const { health, attachedServices = [] } = await reportNamespace(client, "shop");
    const states = attachedServices.map(({ endpoints }) => [
      ...new Set(endpoints.map(({ cluster, state }) => `${cluster} ${state}`)),
    ]);
    assert.deepEqual([health, states], ["ok", [[" ready", "west reserve"], ["west ready"]]]);
  });
  assert.equal((await reportService(client, parseServiceName("shop/cart-west"))).health, "ok");
});

test("status and explain warn of ignored annotations, also without the daemon", async () => {
  await using client = new Kubectl("east");
  const annotate = (change: string) =>
    kubectl.ok(`${IN_SHOP} annotate service/cart serviceexport/cart ${change}`);
  await annotate("causeway.dev/handshakes=rarely");
  await awaitCommand(`explain cart ${IN_SHOP}`, 1, /AnnotationIgnored: .*got "rarely".*move it/);
  await expectCommand(`status ${IN_SHOP}`, 1, /AnnotationIgnored/);
  await eventually(async () => {
    const { problems } = await reportService(client, parseServiceName("shop/cart"));
    assert.deepEqual(
      problems.map(({ code, kind }) => `${code} ${kind}`),
      ["AnnotationIgnored ServiceExport", "AnnotationIgnored Service"],
    );
  });
  await annotate("causeway.dev/handshakes-");
  await awaitCommand(`status ${IN_SHOP}`, 0);
});

test("drain refuses to leave an attached Service without a cluster, and says that own pods keep their traffic", async () => {
  await expectCommand(
    "drain west --contexts east,west",
    2,
    /LAST RESORT +Service shop\/cart-west: west -> west, but west is drained/,
    /west was not drained/,
  );
  await expectCommand(
    "drain east --service shop/cart --context east --dry-run",
    0,
    /STAYS +Service shop\/cart:/,
  );
  await expectCommand(
    "drain east --context east",
    0,
    /STAYS +Service shop\/cart: its local pods keep their traffic/,
  );
  await awaitCommand(
    `status ${IN_SHOP}`,
    1,
    /OwnPodsStay Service shop\/cart: .* although this cluster is drained/,
    /traffic goes to east, with west in reserve/,
  );
  await expectCommand("undrain east --context east", 0);
  await awaitCommand(`status ${IN_SHOP}`, 0);
});

test("game-day does not predict that a drain moves the traffic of own pods", async () => {
  const printed = await awaitCommand(
    "game-day --contexts east,west,north --cluster east --only drain",
    0,
    /STAYS +Service shop\/cart: /,
  );
  assert.doesNotMatch(printed, /moves +Service shop\/cart:/);
});

test("uninstall names the attached Services, and what they lose", async () => {
  await expectCommand(
    "uninstall --context east --dry-run",
    0,
    /keep only their local pods: shop\/cart$/m,
    /lose all imported endpoints: shop\/cart-west$/m,
  );
});

test("a Service whose import is missing is critical in its own namespace only", async () => {
  await createService("kart", { annotations: { "causeway.dev/attach": "kart" } });
  await awaitCommand(
    `status ${IN_SHOP}`,
    2,
    /AttachedServiceDown Service shop\/kart: There is no import kart/,
    /explain shop\/kart/,
  );
  await expectCommand(`explain kart ${IN_SHOP}`, 2, /AttachedServiceDown: There is no import kart/);
  await awaitCommand("status --context east -n default", 0);
  assert.match((await rowsOf("kart")).join(), /^shop\/kart: No endpoints, There is no import/);
  await kubectl.ok(`${IN_SHOP} delete service kart`);
});

test("the page shows that an attached Service has failed over", async () => {
  await kubectl.ok(`${IN_SHOP} scale deployment cart --replicas=0`);
  await eventually(async () => assert.match((await rowsOf("attached"))[0]!, /^shop\/cart: Moved, /));
});

test("export prints and creates ServiceExports by name, label and namespace", async () => {
  await createService("mail", { labels: { tier: "shared" } }, { selector: { app: "mail" } });
  await createService(
    "outside",
    { labels: { tier: "shared" } },
    { type: "ExternalName", externalName: "example.com" },
  );
  // Patroni keeps its state in the Endpoints of such a Service.
  await createService("db-config", {}, { clusterIP: "None", ports: [] });
  const printed = await expectCommand(
    `export --all ${IN_SHOP} --dry-run`,
    0,
    /skipped shop\/cart-west, because it only/,
    /skipped shop\/outside/,
    /skipped shop\/db-config, because it has neither ports nor a selector/,
  );
  const names = parseAllDocuments(printed).map((document) => document.getIn(["metadata", "name"]));
  assert.deepEqual(names, ["cart", "db", "mail", "orders"]);
  await kubectl.ok(`${IN_SHOP} apply --dry-run=server -f -`, [], { input: printed });
  await kubectl.fails(`${IN_SHOP} get serviceexport mail`);
  await expectCommand("export -l tier=shared -A --context east", 0, /east: exported shop\/mail/);
  await expectCommand(
    `export cart mail orders ${IN_SHOP}`,
    0,
    /shop\/mail is already exported/,
    /east: exported shop\/orders/,
  );
  await awaitCommand("explain shop/orders --context north", 0, /chosen: east/);
});

test("export prints an existing ServiceExport with its settings, so that applying the output keeps them", async () => {
  const metadata = { name: "mail", namespace: "shop", labels: { team: "a" }, annotations: { note: "b" } };
  const apiVersion = "multicluster.x-k8s.io/v1beta1";
  const object = { apiVersion, kind: "ServiceExport", metadata, spec: { exportedLabels: { tier: "gold" } } };
  await kubectl.ok(`${IN_SHOP} apply -f -`, [], { input: JSON.stringify(object) });
  assert.deepEqual(parse(await expectCommand(`export mail ${IN_SHOP} --dry-run`, 0)), object);
});

test("export --dry-run takes several contexts, and prints no settings of one cluster for another", async () => {
  const printed = await expectCommand(
    "export --all -n shop --contexts east,west --dry-run",
    0,
    /- east: would export shop\/db\n.*- west: would export shop\/db\n/s,
    /- east: shop\/mail is already exported/,
  );
  const namesIn = (text: string) =>
    parseAllDocuments(text).map((document) => document.getIn(["metadata", "name"]));
  assert.deepEqual(namesIn(printed), ["cart", "db", "mail", "orders"]);
  await kubectl.fails("--context west -n shop get serviceexport db");
  await kubectl.ok(`${IN_SHOP} label serviceexport cart team=a`);
  const line = "export cart db -n shop --contexts east,west --dry-run";
  assert.deepEqual(
    namesIn(await expectCommand(line, 0, /shop\/cart is left out, because its settings differ/)),
    ["db"],
  );
});

test("export changes nothing after a mistake", async () => {
  await expectCommand(
    `export db kart ${IN_SHOP}`,
    2,
    /There is no Service kart in namespace shop of context east/,
  );
  await expectCommand(
    "export db mail -n shop --contexts east,west",
    2,
    /no Service .*mail in namespace shop of context west/,
  );
  await expectCommand(
    `export db outside ${IN_SHOP}`,
    2,
    /shop\/outside cannot be exported: it has type ExternalName/,
  );
  await expectCommand(`export --selector= ${IN_SHOP}`, 2, /must not be empty/);
  await expectCommand(`export -l tier=none ${IN_SHOP}`, 2, /No Service matches/);
  await expectCommand(`export db --all ${IN_SHOP}`, 2, /in one way/);
  await expectCommand(`export ${IN_SHOP}`, 2, /in one way/);
  await expectCommand("export --all -A", 2, /needs --selector/);
  await kubectl.fails(`${IN_SHOP} get serviceexport db`);
});

test("explain, whatif, drain and promote say what happens to the names of pods with all-pods", async () => {
  const ALL = "--contexts east,west,north";
  const NAME = "db.shop.svc.cluster.local";
  // The demo has no `ordinals`, so west runs db-0 and db-1, and east a pod without a name, at the same port.
  await kubectl.ok(`${IN_SHOP} scale statefulset db --replicas=0`);
  await kubectl.ok(`${IN_SHOP} patch service db -p`, [
    '{"spec":{"selector":{"app.kubernetes.io/name":"orders"},"ports":[{"port":6379,"targetPort":6379}]}}',
  ]);
  await kubectl.ok(`${IN_SHOP} annotate service db causeway.dev/attach=db causeway.dev/attach-mode=all-pods`);
  await expectCommand("export db -n shop --contexts east,west", 0);
  await awaitCommand(
    `explain db-1.${NAME} --context east`,
    0,
    /EndpointSlices list db-1.db.shop.svc.cluster.local at 10\.20\.[\d.]+ in west.* DNS was not queried/,
    /it uses all pods of every cluster/,
    /Names from west: db-0, db-1/,
  );
  await expectCommand(`explain db-2.${NAME} --context east`, 2, /lists no ready pod db-2, only .*db-0, db-1/);
  await expectCommand(
    "verify -n shop --context east --only connect",
    1,
    /- east to shop\/db in west +pods of the demo/,
  );
  await expectCommand(
    "uninstall --context west --dry-run",
    0,
    /no longer find these pods of shop\/db: db-0, db-1$/m,
  );
  assert.doesNotMatch(await expectCommand("uninstall --context east --dry-run", 0), /no longer find/);
  const whatIf = await expectCommand(
    "whatif --context east --without west",
    2,
    /NAMES +Service shop\/db: it would keep listing the failed pods of west \(db-0, db-1\)/,
  );
  assert.doesNotMatch(whatIf, /(moves|NO ENDPOINTS) +Service shop\/db/);
  await expectCommand(
    `promote shop/db --to east --dry-run ${ALL}`,
    0,
    /NAMES +Service shop\/db: db-0, db-1 of west would no longer resolve/,
  );
  await expectCommand(
    `drain west --service shop/db --yes ${ALL}`,
    0,
    /NAMES +Service shop\/db: it would keep listing the drained pods of west \(db-0, db-1\)/,
    /shop\/db: new connections still go to the drained pods/,
  );
  await awaitCommand(`explain db-1.${NAME} --context east`, 0, /cluster\.local at 10\.20\..* in west: ready/);
  await awaitCommand(
    `explain ${NAME} --context east`,
    0,
    /left out: west is drained.*; Service shop\/db still lists it, with its name/,
  );
  await expectCommand(`undrain west --service shop/db ${ALL}`, 0);
  await expectCommand(`promote shop/db --to east --yes ${ALL}`, 0);
  await awaitCommand(`explain db-1.${NAME} --context east`, 2, /lists no ready pod db-1/);
});
