import { after } from "node:test";
import { Kubectl } from "../../clients/kubectl.ts";
import { run } from "../commands.ts";
import { type ClusterFacts, readFacts } from "../harness/facts.ts";
import { waitFor } from "../wait.ts";
import { ApiClient, type KubeObject } from "./api-client.ts";
import { type Lookup, parseNslookup } from "./nslookup.ts";
import type { EndpointSlice, PodObject, Service, ServiceExport, ServiceImport } from "./objects.ts";
import { Program } from "./program.ts";

/** API path of the group of each resource. */
const GROUPS = {
  pods: "/api/v1",
  services: "/api/v1",
  endpoints: "/api/v1",
  events: "/api/v1",
  configmaps: "/api/v1",
  resourcequotas: "/api/v1",
  deployments: "/apis/apps/v1",
  statefulsets: "/apis/apps/v1",
  endpointslices: "/apis/discovery.k8s.io/v1",
  serviceexports: "/apis/multicluster.x-k8s.io/v1beta1",
  serviceimports: "/apis/multicluster.x-k8s.io/v1beta1",
  failoverpolicies: "/apis/causeway.dev/v1alpha1",
} as const;
export type Resource = keyof typeof GROUPS;

/** API path of a resource in a namespace, or of one object. */
export function resourcePath(resource: Resource, namespace: string, name?: string): string {
  const all = `${GROUPS[resource]}/namespaces/${namespace}/${resource}`;
  return name === undefined ? all : `${all}/${name}`;
}

/** The fields of `/status` that the tests read. */
interface DaemonStatus {
  readonly problems: readonly { readonly code: string; readonly object: string; readonly message: string }[];
}

interface Member extends KubeObject {
  readonly status?: { readonly verdict?: string };
}

/** Time limit for the restart of a daemon, even on a busy machine. */
const BACK_WITHIN_MS = 60_000;

/** A running cluster, with the operations that tests use. */
export class TestCluster implements Disposable {
  readonly facts: ClusterFacts;
  readonly kubectl: Kubectl;
  readonly api: ApiClient;
  readonly daemon: Program;
  readonly apiServer: Program;

  constructor(facts: ClusterFacts, kubectl: string) {
    this.facts = facts;
    this.kubectl = new Kubectl(kubectl, facts.kubeconfig, facts.folder);
    this.api = new ApiClient(facts.api);
    this.daemon = new Program(facts.pidFiles.daemon);
    this.apiServer = new Program(facts.pidFiles.apiServer);
  }

  [Symbol.dispose](): void {
    this.api[Symbol.dispose]();
  }

  get id(): string {
    return this.facts.id;
  }

  service(namespace: string, name: string): Promise<Service | undefined> {
    return this.api.find<Service>(resourcePath("services", namespace, name));
  }

  pods(namespace: string, labelSelector: string): Promise<readonly PodObject[]> {
    return this.api.list<PodObject>(
      resourcePath("pods", namespace),
      `labelSelector=${encodeURIComponent(labelSelector)}`,
    );
  }

  serviceExport(namespace: string, name: string): Promise<ServiceExport | undefined> {
    return this.api.find<ServiceExport>(resourcePath("serviceexports", namespace, name));
  }

  serviceImport(namespace: string, name: string): Promise<ServiceImport | undefined> {
    return this.api.find<ServiceImport>(resourcePath("serviceimports", namespace, name));
  }

  /** Slices of an imported service, from one cluster or from all. */
  importedSlices(namespace: string, service: string, from?: string): Promise<readonly EndpointSlice[]> {
    const selector = [
      `multicluster.kubernetes.io/service-name=${service}`,
      ...(from === undefined ? [] : [`multicluster.kubernetes.io/source-cluster=${from}`]),
    ];
    return this.api.list<EndpointSlice>(
      resourcePath("endpointslices", namespace),
      `labelSelector=${encodeURIComponent(selector.join(","))}`,
    );
  }

  /** Waits until the namespaces of earlier tests are gone. Their deletion frees ClusterIPs and causes writes of the daemon. */
  async waitForNamespaceCleanup(): Promise<void> {
    const allGone = async () => {
      const namespaces = await this.api.list("/api/v1/namespaces");
      return namespaces.every(({ metadata }) => metadata.deletionTimestamp === undefined) || undefined;
    };
    await waitFor(`deleted namespaces of ${this.id} to be gone`, allGone, { timeoutMs: 120_000 });
  }

  /**
   * Creates an object.
   * @param path API path of the collection, such as `/api/v1/namespaces/x/services`
   */
  create<T extends KubeObject>(path: string, object: T): Promise<T> {
    return this.api.create(path, object);
  }

  async export(namespace: string, name: string, more: Partial<ServiceExport> = {}): Promise<void> {
    await this.api.create(resourcePath("serviceexports", namespace), {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceExport",
      ...more,
      metadata: { name, ...more.metadata },
    });
  }

  async unexport(namespace: string, name: string): Promise<void> {
    await this.api.delete(resourcePath("serviceexports", namespace, name));
  }

  /** Runs a shell command in a pod. The output includes standard error. */
  async exec(namespace: string, pod: string, command: string): Promise<string> {
    const { stdout } = await this.kubectl.run(`exec -n ${namespace} ${pod} -- sh -c`, [`${command} 2>&1`]);
    return stdout;
  }

  /** Runs a program on the first node, where the daemon and the API server are. @returns its output */
  inside(command: readonly string[]): Promise<string> {
    return run("ip", ["netns", "exec", this.facts.nodes[0]!.namespace, ...command]);
  }

  /** Whether the daemon is ready. */
  async isReady(): Promise<boolean> {
    return (await fetch(`${this.facts.httpUrl}/readyz`)).ok;
  }

  /** Ends the daemon, and waits until the next one is ready. */
  async restart(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const before = this.daemon.pid;
    process.kill(before, signal);
    await this.waitUntilReady(before);
  }

  /** Waits until a daemon is ready. @param before id of the previous process, which is ignored */
  async waitUntilReady(before = 0): Promise<void> {
    await waitFor(
      `the next daemon of ${this.id} to be ready`,
      async () => (this.daemon.pid !== before && (await this.isReady())) || undefined,
      { timeoutMs: BACK_WITHIN_MS },
    );
  }

  /** The daemon's `/status`. */
  async status(): Promise<DaemonStatus> {
    return (await (await fetch(`${this.facts.httpUrl}/status`)).json()) as DaemonStatus;
  }

  /** Waits until the status of the daemon contains this problem. */
  async waitForProblem(code: string): Promise<void> {
    const isListed = async () => (await this.status()).problems.some((each) => each.code === code);
    await waitFor(`problem ${code}`, isListed, { timeoutMs: 20_000 });
  }

  /** Waits until the ClusterSetMember of a peer shows this state. */
  async waitForPeerState(peer: TestCluster, wanted: string, timeoutMs: number): Promise<void> {
    const check = async () => {
      const member = await this.api.find<Member>(`/apis/causeway.dev/v1alpha1/clustersetmembers/${peer.id}`);
      if (member?.status?.verdict !== wanted) throw new Error(`it is ${member?.status?.verdict}`);
      return true;
    };
    await waitFor(`${peer.id} to be ${wanted} in ${this.id}`, check, { timeoutMs, everyMs: 100 });
  }

  async waitUntilApiIsReady(): Promise<void> {
    const isReady = async () => (await this.kubectl.run("get --raw=/readyz")).code === 0;
    await waitFor(`the API server of ${this.id}`, isReady, { timeoutMs: 60_000 });
  }

  async nslookup(namespace: string, pod: string, type: string, name: string): Promise<Lookup> {
    return parseNslookup(await this.exec(namespace, pod, `nslookup -type=${type} ${name}`));
  }
}

/**
 * Connects to the clusters of the harness, and disconnects after the tests of this file. Tests export from the first cluster.
 */
export function openClusters(): { readonly clusters: readonly TestCluster[]; readonly isDualStack: boolean } {
  const facts = readFacts();
  const clusters = facts.clusters.map((each) => new TestCluster(each, facts.kubectl));
  after(() => {
    for (const cluster of clusters) cluster[Symbol.dispose]();
  });
  return {
    clusters,
    isDualStack: facts.families.length > 1,
  };
}
