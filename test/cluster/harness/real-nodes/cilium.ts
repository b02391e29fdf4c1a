/**
 * Cilium as the pod network of real nodes, and in place of kube-proxy. Its agent and operator run as programs of a node, with the
 * settings that its chart renders. cilium.sh starts them, and keeps them inside the node.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { findHelm } from "../../../clients/charts/helm.ts";
import { run } from "../../commands.ts";
import { HarnessError } from "../../errors.ts";
import { log } from "../../log.ts";
import { buildSystem, CILIUM_MODULE, downloadModule } from "../../programs/build.ts";
import { libraryPath, unpackDebian } from "../../programs/debian.ts";
import { type WaitOptions, waitFor } from "../../wait.ts";
import type { Site } from "../site.ts";
import type { NodePlan } from "../topology.ts";
import type { Machine } from "./machine.ts";

/** If the disk of a node has this folder, boot.sh starts Cilium. */
const FOLDER = "cilium";
/** The version of LLVM in Cilium's image (images/runtime/Dockerfile). The agent compiles its datapath when it starts. */
const LLVM = 19;
/** The settings of the whole machine that the agent tries to write: see cilium.sh. */
const MACHINE_SETTINGS = [
  "kernel/unprivileged_bpf_disabled",
  "kernel/timer_migration",
  "net/core/bpf_jit_enable",
  "net/core/fb_tunnels_only_for_init_net",
];

/** Folders of this machine. */
interface CiliumFiles {
  readonly programs: string;
  /** The Go module, which also has the chart and the sources of the datapath. */
  readonly sources: string;
  readonly packages: string;
  readonly helm: string;
}

interface ConfigMap {
  readonly data: Readonly<Record<string, string>>;
}

/** Builds and downloads what Cilium needs, unless it is in the cache. */
export async function findCilium(): Promise<CiliumFiles> {
  return {
    packages: await unpackDebian("cilium", [`clang-${LLVM}`, "ipset"], log),
    helm: await findHelm(4),
    sources: await downloadModule("github.com/cilium/cilium", CILIUM_MODULE),
    programs: await buildSystem("cilium", log),
  };
}

/** On disposal, throws a HarnessError if a setting of the machine has changed. */
export function watchMachineSettings(): Disposable {
  const read = () =>
    MACHINE_SETTINGS.map((name) => join("/proc/sys", name))
      .filter((file) => existsSync(file))
      .map((file) => `${file}=${readFileSync(file, "utf8").trim()}`);
  const before = read();
  return {
    [Symbol.dispose]: () => {
      const after = read();
      if (isDeepStrictEqual(after, before)) return;
      throw new HarnessError(
        `Settings of this machine changed while Cilium ran: from ${before.join(", ")} to ${after.join(", ")}.`,
      );
    },
  };
}

/** The Cilium of one cluster. */
export class Cilium {
  readonly #site: Site;
  readonly #files: CiliumFiles;
  readonly #configMap: ConfigMap;

  private constructor(site: Site, files: CiliumFiles, configMap: ConfigMap) {
    this.#site = site;
    this.#files = files;
    this.#configMap = configMap;
  }

  static async create(site: Site): Promise<Cilium> {
    const files = await findCilium();
    const template = [
      ["template", "cilium", join(files.sources, "install/kubernetes/cilium"), "--namespace=kube-system"],
      [`--kube-version=${site.programs.kubernetesVersion}`, "--values=-"],
      ["--show-only=templates/cilium-configmap.yaml"],
    ].flat();
    const rendered = await run(files.helm, template, { input: JSON.stringify(chartValues(site)) });
    return new Cilium(site, files, parse(rendered) as ConfigMap);
  }

  /** Returns the files of a node, by their paths on its disk. */
  nodeFiles(node: NodePlan): Readonly<Record<string, string>> {
    const { programs, sources, packages } = this.#files;
    const tools = [`usr/lib/llvm-${LLVM}/bin`, "usr/sbin", "sbin", "usr/bin", "bin"];
    const environment = {
      PROGRAMS: programs,
      SOURCES: sources,
      HAS_OPERATOR: node === this.#site.plan.nodes[0],
      K8S_NODE_NAME: node.name,
      CILIUM_K8S_NAMESPACE: "kube-system",
      HOME: "/run/cilium",
      // Packages that the machine has are not unpacked.
      PATH: [packages, "/"].flatMap((root) => tools.map((folder) => join(root, folder))).join(":"),
      LD_LIBRARY_PATH: libraryPath(packages),
    };
    const lines = Object.entries(environment).map(([name, value]) => `${name}='${value}'\n`);
    const settings = Object.entries(this.#configMap.data).map(([key, value]): [string, string] => [
      `${FOLDER}/config/${key}`,
      value,
    ]);
    return { [`${FOLDER}/environment`]: lines.join(""), ...Object.fromEntries(settings) };
  }

  /** Starts Cilium on a node that has joined, and waits for its pod range. The ranges are assigned in the order of the plan. */
  async start(machine: Machine, node: NodePlan, wait: WaitOptions): Promise<void> {
    const site = this.#site;
    await site.apply("cilium-config", [this.#configMap]);
    machine.write(`${FOLDER}/kubeconfig`, site.kubeconfigFor(site.tokenOf("admin")));
    const readRange = async () =>
      (await site.kubectl(["get", "ciliumnode", node.name, "-o=jsonpath={.spec.ipam.podCIDRs[0]}"])) ||
      undefined;
    const range = await waitFor(`Cilium on ${node.name}`, readRange, { ...wait, everyMs: 2_000 });
    if (range !== node.podCidrs[0])
      throw new HarnessError(`Cilium gave ${node.name} the pod range ${range}, and not ${node.podCidrs[0]}.`);
  }
}

/** All other values are the chart's defaults: VXLAN, masquerading by iptables, and load balancing at the socket. */
function chartValues({ plan }: Site): object {
  return {
    kubeProxyReplacement: true,
    // The modes for clouds would contact their metadata addresses.
    ipam: {
      mode: "cluster-pool",
      operator: { clusterPoolIPv4PodCIDRList: plan.nodes.map(({ podCidrs }) => podCidrs[0]) },
    },
    hubble: { enabled: false },
    envoy: { enabled: false },
    l7Proxy: false,
    // It needs one more program.
    endpointHealthChecking: { enabled: false },
  };
}
