import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority } from "../../../src/certificates/authority.ts";
import type { Programs } from "../programs/programs.ts";
import { startCluster } from "./cluster.ts";
import type { ClusterFacts, Facts } from "./facts.ts";
import { buildImages } from "./images.ts";
import { mergeKubeconfigs } from "./kubeconfig.ts";
import { createNetwork } from "./network.ts";
import { findPolicyController } from "./overlay.ts";
import { ManagedProcess } from "./processes.ts";
import { findCilium, watchMachineSettings } from "./real-nodes/cilium.ts";
import { addSystemImages } from "./real-nodes/system-images.ts";
import type { Run } from "./runs.ts";
import { createSites } from "./sites.ts";
import { type ClusterPlan, planClusters, type TopologyOptions } from "./topology.ts";

export interface Clusters {
  readonly facts: Facts;
  /** Path of the file with the {@link Facts}. */
  readonly factsFile: string;
}

export interface ClustersOptions extends TopologyOptions {
  /** Whether each cluster with one node is in zone `0`, as on AKS without availability zones. */
  readonly hasZoneZero?: boolean;
  readonly withDaemons: boolean;
  /** The file that starts the daemons, such as that of a release's bundle. Default: `src/main.ts`. */
  readonly daemonMain?: string;
  /**
   * Whether the clusters start without Causeway. Such clusters can run its image, have load balancers, and run CoreDNS in a
   * pod.
   */
  readonly isBare: boolean;
  /** Whether bare clusters have kubeadm, kubelet and containerd, instead of the stand-in of node/main.go. */
  readonly hasRealNodes?: boolean;
  /** Whether a replica of the daemon runs on every node. */
  readonly isReplicated: boolean;
}

/**
 * Starts all clusters. The started programs run until the disposal of the run, also after an error.
 * @param onUnexpectedExit called with a message if a program of a cluster ends by itself
 */
export async function startClusters(
  { prefix, folder, parts }: Run,
  options: ClustersOptions,
  programs: Programs,
  onUnexpectedExit: (text: string) => void,
  signal: AbortSignal,
): Promise<Clusters> {
  const plans = planClusters(options).map((plan): typeof plan =>
    options.hasZoneZero && plan.nodes.length === 1
      ? { ...plan, nodes: [{ ...plan.nodes[0], zone: "0" }] }
      : plan,
  );
  const images = join(folder, "images");
  if (options.isBare) await buildImages(images, programs);
  if (options.hasOverlay) await findPolicyController(signal);
  if (options.hasCilium) {
    await findCilium();
    parts.use(watchMachineSettings());
  }
  const { hasRealNodes = false } = options;
  const network = parts.use(
    await (options.hasSites
      ? createSites(prefix, plans, hasRealNodes)
      : createNetwork(prefix, plans, { hasRealNodes })),
  );
  for (const namespace of hasRealNodes ? network.bridges : []) {
    const upstream = {
      name: "the registry",
      program: process.execPath,
      args: [join(import.meta.dirname, "real-nodes/upstream-process.ts"), images],
      namespace,
      logFile: join(folder, "registry.log"),
    };
    parts.use(new ManagedProcess(upstream, ({ text }) => onUnexpectedExit(text)));
  }
  if (hasRealNodes) await addSystemImages(images, programs);
  const clusterset = await createAuthority("Causeway cluster tests");
  const clusters = await startAll(
    plans,
    (plan, own, failed) =>
      startCluster(
        {
          plan,
          clusters: options.hasSites ? [plan] : plans,
          clusterset,
          programs,
          folder: join(folder, plan.id),
          namespaceOf: network.namespaceOf,
          images,
          isBare: options.isBare,
          hasRealNodes,
          withDaemon: options.withDaemons,
          daemonMain: options.daemonMain,
          isReplicated: options.isReplicated,
          onUnexpectedExit,
          parts: own,
        },
        AbortSignal.any([signal, failed]),
      ),
    parts,
  );
  const facts: Facts = {
    clusters,
    families: options.families,
    kubernetes: programs.kubernetesVersion,
    kubectl: programs.kubectl,
    etcd: programs.etcd,
    images,
    kubeconfig: join(folder, "kubeconfig"),
  };
  writeFileSync(facts.kubeconfig, mergeKubeconfigs(facts.clusters.map(({ kubeconfig }) => kubeconfig)), {
    mode: 0o600,
  });
  const factsFile = join(folder, "facts.json");
  writeFileSync(factsFile, JSON.stringify(facts));
  return { facts, factsFile };
}

/** Starts all clusters in parallel. If one fails, the others stop starting. Disposal of `parts` ends all of them in parallel. */
async function startAll(
  plans: readonly ClusterPlan[],
  start: (plan: ClusterPlan, parts: AsyncDisposableStack, failed: AbortSignal) => Promise<ClusterFacts>,
  parts: AsyncDisposableStack,
): Promise<readonly ClusterFacts[]> {
  const clusters = plans.map((plan) => ({ plan, own: new AsyncDisposableStack() }));
  parts.defer(async () => {
    await Promise.all(clusters.map(({ own }) => own.disposeAsync()));
  });
  const failure = new AbortController();
  const outcomes = await Promise.all(
    clusters.map(({ plan, own }) =>
      start(plan, own, failure.signal).catch((error: unknown) => {
        failure.abort(error);
      }),
    ),
  );
  failure.signal.throwIfAborted();
  return outcomes.filter((outcome) => outcome !== undefined);
}
