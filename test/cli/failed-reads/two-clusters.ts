import { readFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { Session } from "../../../src/cli/common/session.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { VERSION } from "../../../src/daemon/process/version.ts";
import type { HttpSources } from "../../../src/http/server.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { CRD_FILES, readManifests } from "../../../src/setup/deploy-files.ts";
import { documentOf } from "../../history/builders.ts";
import { facts, imported, member, NOW_MS } from "../../http/facts.ts";
import { ALLOWED } from "../common/fake-api.ts";
import { type FakeCluster, fakeCluster, podWith, readyPod } from "../common/fake-cluster.ts";
import { NEW_CA, OLD_CA, secretWith } from "../install/authorities.ts";
import { ROLLED_OUT } from "../install/memory-cluster.ts";
import { ALIVE, endpointSlice, serveInstructions, serviceImport } from "../verify/fake-test-pods.ts";

const CRDS = CRD_FILES.flatMap((file) => readManifests(file));
const COREFILE =
  ".:53 {\n kubernetes cluster.local\n reload\n}\nclusterset.local:53 {\n forward . 192.0.2.53\n}\n";
const CLUSTERS = [
  { id: "east", peer: "west", ca: OLD_CA },
  { id: "west", peer: "east", ca: NEW_CA },
];

export const NO_CHANGE = {
  without: [],
  services: 1,
  nothing: [],
  lastResort: [],
  moved: [],
  promote: "shop/cart",
  hasReadyEndpoint: true,
  keepingOwnPods: [],
  cutOff: [],
};

export type StatusChanges = (healthy: StatusFacts) => Partial<StatusFacts>;

/**
 * The healthy clusters east and west, each with two replicas. They ignore writes, so a command can be repeated. It starts no
 * process, and each of its waits makes one attempt.
 * @param changes lets the daemons report the state for which the command waits
 */
export async function twoClusters(
  t: Pick<TestContext, "after" | "mock">,
  changes?: StatusChanges,
  sourcesOf?: (cluster: string) => Partial<HttpSources>,
): Promise<FakeCluster> {
  const parts = new AsyncDisposableStack();
  t.after(() => parts.disposeAsync());
  const daemons = CLUSTERS.flatMap(({ id, peer }) =>
    [`${id}-0`, `${id}-1`].map((name) => {
      const healthy = factsOf(id, peer, name);
      return [
        name,
        {
          status: () => ({ ...healthy, ...changes?.(healthy) }),
          trace: () => ({ cluster: id, changes: [] }),
          history: async () => documentOf([], NOW_MS, {}),
          whatIfPromoted: () => NO_CHANGE,
          ...sourcesOf?.(id),
        },
      ];
    }),
  );
  const cluster = parts.use(await fakeCluster(Object.fromEntries(daemons)));
  await serveInstructions(parts, cluster, "probe", async (instruction) =>
    instruction.startsWith("/dial/80/") ? "" : Promise.reject(new Error("connect ECONNREFUSED")),
  );
  addCommonObjects(cluster);
  for (const each of CLUSTERS) addIdentity(cluster, each);
  const process = { isRunning: true, [Symbol.dispose]: () => {} };
  t.mock.method(Kubectl.prototype, "serve", async (args: readonly string[]) => {
    const pod = args.find((arg) => arg.startsWith("pod/"))!.slice("pod/".length);
    return { process, address: readFileSync(`${cluster.folder}/${pod}.forward`, "utf8").split(" ")[2] };
  });
  t.mock.method(Kubectl.prototype, "run", async () => "");
  t.mock.method(Kubectl.prototype, "listContexts", async () => ["east", "west"]);
  t.mock.method(Kubectl.prototype, "defaultNamespace", async () => "default");
  t.mock.method(Session.prototype, "poll", (read: () => Promise<unknown>) => read());
  return cluster;
}

export function factsOf(cluster: string, peer: string, name: string): StatusFacts {
  const { self } = facts();
  return facts({
    self: {
      ...self,
      cluster,
      version: VERSION,
      caNotAfterMs: 2 * NOW_MS,
      replica: { ...self.replica, name },
    },
    members: [member(cluster, { self: true }), member(peer)],
    seeds: [{ address: `${peer}.example:7300`, cluster: peer }],
    imports: [{ imported: imported("shop/cart") }],
  });
}

function addCommonObjects(cluster: FakeCluster): void {
  const template = { spec: { containers: [{ image: "causeway:1" }] } };
  const cart = { metadata: { namespace: "shop", name: "cart" }, spec: { selector: { app: "cart" } } };
  const conditions = [{ type: "Ready", status: "True" }];
  for (const crd of CRDS) cluster.answer(`/customresourcedefinitions/${crd.metadata.name}`, crd);
  const replies = {
    "/customresourcedefinitions ": {
      kind: "Table",
      rows: CRDS.map(({ metadata }) => ({ cells: [metadata.name] })),
    },
    "/admissionregistration.k8s.io/v1 ": { resources: [{ name: "validatingadmissionpolicybindings" }] },
    "/selfsubjectaccessreviews": ALLOWED,
    "/deployments/causeway": { spec: { replicas: 2, template }, status: ROLLED_OUT },
    "name=causeway-certificate": { items: [podWith({ ready: true }, "certificate")] },
    "/causeway-system/pods limit": {
      items: [{ status: { phase: "Running", podIPs: [{ ip: "10.1.0.1" }] } }],
    },
    "/nodes limit=500": { items: [{ metadata: { labels: { "topology.kubernetes.io/zone": "eu-a" } } }] },
    "/services/causeway-dns": { spec: { clusterIP: "192.0.2.53" } },
    "/configmaps/coredns ": {
      metadata: { namespace: "kube-system", name: "coredns" },
      data: { Corefile: COREFILE },
    },
    "/clustersetmembers/": { spec: { drain: {}, pause: {} } },
    "/shop/services ": { items: [cart] },
    "/shop/serviceexports/cart": cart,
    "/serviceimports ": {
      items: [{ ...serviceImport("cart"), status: { conditions, clusters: [{ cluster: "east" }] } }],
    },
    "/shop/endpointslices": { items: [endpointSlice(80, { addresses: [ALIVE] })] },
    "/shop/networkpolicies": {
      items: [{ metadata: { name: "other" }, spec: { podSelector: { matchLabels: { app: "other" } } } }],
    },
    "/pods/causeway-verify-": readyPod("probe"),
  };
  for (const [words, reply] of Object.entries(replies)) cluster.answer(words, reply);
}

function addIdentity(cluster: FakeCluster, { id, peer, ca }: (typeof CLUSTERS)[number]): void {
  const own = { metadata: { name: id }, status: { trustBundle: ca.pem, addresses: [`${id}.example:7300`] } };
  const other = {
    metadata: { name: peer },
    spec: { grants: { namespaces: ["shop"] } },
    status: { verdict: "connected" },
  };
  const replies = {
    "/namespaces/kube-system ": { metadata: { uid: id } },
    "name=causeway ": { items: [readyPod(`${id}-0`), readyPod(`${id}-1`)] },
    "/clustersetmembers ": { items: [own, other] },
    "/secrets/\\S+ $": secretWith({ cluster: id, fingerprint: ca.hash }),
  };
  for (const [words, reply] of Object.entries(replies))
    cluster.answer(new RegExp(`^${id} .*${words}`), reply);
}
