import { parseHostPort } from "../../model/host-port.ts";
import { type ServiceName, serviceName } from "../../model/names.ts";
import type { KubeObject } from "../kubectl.ts";
import { readApi } from "../kubectl.ts";
import type { Cluster } from "../operate/clusterset.ts";
import { DaemonClient } from "../operate/daemon-client.ts";
import { findReplicas, type Pod, replicaOf } from "../operate/replicas.ts";
import { oneLine, type Session } from "../operate/session.ts";
import { demoClient, type ProbeClient, podClient } from "./probe-clients.ts";
import { PROBE_KINDS, type ProbeSpec, probeObjects, RUN_LABEL, SERVING_LABEL } from "./probe-objects.ts";

type ProbeOptions = Omit<ProbeSpec, "cluster" | "image"> & {
  /** Default: the image of the cluster's daemon. */
  readonly image: string | undefined;
};

/** The test pod and test Services that one run of `causeway verify` creates in one cluster. */
export class Probe {
  readonly cluster: Cluster;
  readonly ownService: ServiceName;
  readonly sharedService: ServiceName;
  readonly #session: Session;
  readonly #options: ProbeOptions;
  readonly #pods: DaemonClient;
  #hasObjects = false;

  constructor(session: Session, cluster: Cluster, options: ProbeOptions) {
    const { namespace, ownService, run } = options;
    this.cluster = cluster;
    this.ownService = serviceName(namespace, ownService);
    this.sharedService = serviceName(namespace, run);
    this.#session = session;
    this.#options = options;
    this.#pods = new DaemonClient(cluster.daemon.kubectl, {
      ...session.options,
      namespace,
      timeoutMs: session.options.requestTimeoutMs,
    });
  }

  /** Whether the probe creates and deletes the namespace. A namespace from `--namespace` is left alone. */
  get #ownsNamespace(): boolean {
    return this.#options.namespace === this.#options.run;
  }

  /** Creates the objects, and waits until the pod is ready. */
  async start(): Promise<ProbeClient> {
    const { id, daemon } = this.cluster;
    const { kubectl } = daemon;
    const { namespace, run } = this.#options;
    const [replica] = await findReplicas(kubectl, daemon.namespace);
    const {
      zones: [zone = ""],
      listening: [address = ""],
    } = (await daemon.status()).dns;
    const isDemo = replica?.origin !== undefined;
    this.#hasObjects = true;
    if (this.#ownsNamespace) {
      await this.#create([
        { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace, labels: { [RUN_LABEL]: run } } },
      ]);
      // Kubernetes refuses pods until its controller has created this account.
      if (!isDemo)
        await this.#session.poll(() => kubectl.get("serviceaccount", "default", namespace), Boolean);
    }
    await this.#create(
      probeObjects({
        ...this.#options,
        cluster: id,
        image: this.#options.image ?? replica?.image ?? "causeway",
      }),
    );
    if (isDemo) return demoClient(daemon, parseHostPort(address)?.port ?? 0, zone);
    const pod = await this.#session.poll(
      async () => replicaOf(await readApi<Pod>(kubectl, `/api/v1/namespaces/${namespace}/pods/${run}`)),
      ({ notReady }) => notReady === undefined,
    );
    if (pod.notReady === undefined) return podClient(this.#pods, pod, zone);
    throw new Error(
      `The probe pod in ${id} did not start: ${pod.notReady}. If ${pod.image} needs a pull secret, use --namespace or --image`,
    );
  }

  /** Adds the pod to the shared Service, or removes it. */
  async setServing(isServing: boolean): Promise<void> {
    const { namespace, run } = this.#options;
    await this.#pods.kubectl.run([
      "label",
      "pod",
      run,
      `--namespace=${namespace}`,
      "--overwrite",
      `${SERVING_LABEL}=${isServing}`,
    ]);
  }

  /** @returns what the user must do if the objects could not be deleted */
  async remove(): Promise<string | undefined> {
    await this.#pods[Symbol.asyncDispose]();
    if (!this.#hasObjects) return undefined;
    const { kubectl } = this.#pods;
    const { namespace, run } = this.#options;
    const objects = ["delete", PROBE_KINDS, `--namespace=${namespace}`, `--selector=${RUN_LABEL}=${run}`];
    const command = this.#ownsNamespace ? ["delete", "namespace", namespace, "--ignore-not-found"] : objects;
    try {
      await kubectl.run([...command, "--wait=false"]);
      return undefined;
    } catch (error) {
      return `${oneLine(error)}. Remove the probe with: ${this.#session.suggestKubectl(kubectl.context, ...command)}`;
    }
  }

  async #create(items: readonly KubeObject[]): Promise<void> {
    this.#session.signal.throwIfAborted();
    await this.#pods.kubectl.run(
      ["create", "--validate=false", "--filename=-"],
      JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    );
  }
}
