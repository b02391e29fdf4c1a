import { createHash } from "node:crypto";
import {
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../commands.ts";
import { HarnessError } from "../errors.ts";
import { cached } from "./cache.ts";

/** Number of parallel compilers. It is low, because the machine may have little memory and other work. */
const PARALLELISM = 2;
const BUILD_TIMEOUT_MS = 60 * 60_000;

const OPTIMIZED_FLAGS: readonly string[] = ["-p", String(PARALLELISM), "-trimpath"];
/**
 * These flags shorten the build: no debug information, inlining only in the runtime and in cryptography, and no optimization of the
 * large Kubernetes libraries.
 */
export const GO_FLAGS: readonly string[] = [
  ...OPTIMIZED_FLAGS,
  "-gcflags=all=-l -dwarf=false",
  "-gcflags=k8s.io/...=-N -l -dwarf=false",
  "-gcflags=runtime=-dwarf=false",
  "-gcflags=internal/...=-dwarf=false",
  "-gcflags=crypto/...=-dwarf=false",
];
export const GO_ENVIRONMENT: NodeJS.ProcessEnv = {
  ...process.env,
  CGO_ENABLED: "0",
  GOWORK: "off",
  // A compiler needs the least CPU time with one thread and few garbage collections.
  GOMAXPROCS: "1",
  GOGC: "400",
  GOMEMLIMIT: "2GiB",
};

const KUBERNETES = [
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kube-proxy",
  "kubectl",
] as const;
export type Buildable = (typeof KUBERNETES)[number] | Exclude<keyof typeof GROUPS, "kubernetes" | System>;
/** Groups of several programs that a test runs together. */
type System = "karmada" | "fleet" | "flux" | "cilium";

/** Programs that are built together, from one Go module. */
interface Group {
  readonly name: string;
  readonly module: string;
  readonly packages: readonly string[];
  /** Build tags. */
  readonly tags?: readonly string[];
  /** New names for programs that the compiler names after their folders. */
  readonly rename?: Readonly<Record<string, string>>;
  /** Whether the speed of the programs matters more than the time to build them. */
  readonly isOptimized?: true;
}

const PROGRAMS_MODULE = fileURLToPath(new URL("./", import.meta.url));
export const NODE_MODULE = fileURLToPath(new URL("../node/", import.meta.url));
export const ISTIOD_MODULE = fileURLToPath(new URL("istiod/", import.meta.url));
export const ENVOY_GATEWAY_MODULE = fileURLToPath(new URL("envoy-gateway/", import.meta.url));
export const CLUSTER_API_MODULE = fileURLToPath(new URL("cluster-api/", import.meta.url));
export const CERT_MANAGER_MODULE = fileURLToPath(new URL("cert-manager/", import.meta.url));
export const KARMADA_FLEET_MODULE = fileURLToPath(new URL("karmada-fleet/", import.meta.url));
export const FLUX_MODULE = fileURLToPath(new URL("flux/", import.meta.url));
export const CILIUM_MODULE = fileURLToPath(new URL("cilium/", import.meta.url));
const KUBE_ROUTER_MODULE = fileURLToPath(new URL("kube-router/", import.meta.url));
const POOLS_MODULE = fileURLToPath(new URL("../pools/programs/go/", import.meta.url));
const GROUPS = {
  kubernetes: {
    name: "kubernetes",
    module: PROGRAMS_MODULE,
    packages: KUBERNETES.map((name) => `k8s.io/kubernetes/cmd/${name}`),
    isOptimized: true,
  },
  etcd: {
    name: "etcd",
    module: PROGRAMS_MODULE,
    packages: ["go.etcd.io/etcd/server/v3"],
    rename: { server: "etcd" },
  },
  coredns: { name: "coredns", module: NODE_MODULE, packages: ["./coredns"] },
  "coredns-optimized": {
    name: "coredns-optimized",
    module: NODE_MODULE,
    packages: ["./coredns"],
    rename: { coredns: "coredns-optimized" },
    isOptimized: true,
  },
  node: { name: "node", module: NODE_MODULE, packages: ["."] },
  pools: { name: "pools", module: POOLS_MODULE, packages: ["."] },
  "kube-router": { name: "kube-router", module: KUBE_ROUTER_MODULE, packages: ["."] },
  "cert-manager": { name: "cert-manager", module: CERT_MANAGER_MODULE, packages: ["."] },
  "cluster-api": {
    name: "cluster-api",
    module: CLUSTER_API_MODULE,
    packages: ["sigs.k8s.io/cluster-api/core"],
    rename: { core: "cluster-api" },
  },
  istiod: {
    name: "istiod",
    module: ISTIOD_MODULE,
    packages: ["istio.io/istio/pilot/cmd/pilot-discovery"],
    rename: { "pilot-discovery": "istiod" },
  },
  "envoy-gateway": {
    name: "envoy-gateway",
    module: ENVOY_GATEWAY_MODULE,
    packages: ["github.com/envoyproxy/gateway/cmd/envoy-gateway"],
  },
  karmada: {
    name: "karmada",
    module: KARMADA_FLEET_MODULE,
    packages: [
      "agent",
      "aggregated-apiserver",
      "controller-manager",
      "karmadactl",
      "scheduler",
      "webhook",
    ].map((name) => `github.com/karmada-io/karmada/cmd/${name}`),
  },
  fleet: {
    name: "fleet",
    module: KARMADA_FLEET_MODULE,
    packages: ["fleetagent", "fleetcli", "fleetcontroller"].map(
      (name) => `github.com/rancher/fleet/cmd/${name}`,
    ),
    rename: { fleetcli: "fleet" },
  },
  flux: {
    name: "flux",
    module: FLUX_MODULE,
    packages: ["github.com/fluxcd/kustomize-controller", "github.com/fluxcd/source-controller"],
  },
  cilium: {
    name: "cilium",
    module: CILIUM_MODULE,
    packages: ["daemon", "operator", "plugins/cilium-cni"].map((name) => `github.com/cilium/cilium/${name}`),
    // The operator assigns pod ranges itself, and has no code for the clouds.
    tags: ["ipam_provider_operator"],
    rename: { daemon: "cilium-agent", operator: "cilium-operator" },
  },
} satisfies Readonly<Record<string, Group>>;

/**
 * Builds a program from its Go module unless it is in the cache. The cache is keyed by the module's content, so a new version is
 * built once.
 * @param kubernetes version of Kubernetes, such as `1.33.4`; undefined: the one that go.mod pins
 * @returns its path
 * @throws HarnessError
 */
export async function buildProgram(
  file: Buildable,
  kubernetes: string | undefined,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<string> {
  const group = Object.values(GROUPS).find(({ name }) => name === file) ?? GROUPS.kubernetes;
  const version = group === GROUPS.kubernetes ? kubernetes : undefined;
  return join(await buildGroup(group, version, report, signal), file);
}

/** Builds the programs of Karmada, Fleet, Flux or Cilium unless they are in the cache. @returns their folder */
export function buildSystem(system: System, report: (text: string) => void): Promise<string> {
  return buildGroup(GROUPS[system], undefined, report, new AbortController().signal);
}

function buildGroup(
  group: Group,
  version: string | undefined,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<string> {
  const sources = sourcesOf(group);
  const key = createHash("sha256")
    .update(JSON.stringify([sources, group.packages, version, ...(group.tags ?? [])]))
    .digest("hex");
  return cached(`${group.name}-${key.slice(0, 16)}`, async (into) => {
    report(
      `Building ${group.name}${version === undefined ? "" : ` ${version}`} from Go modules. This is done once.`,
    );
    if (version === undefined) await compile(group, group.module, into, signal);
    else await compileKubernetes(version, into, signal);
  });
}

/**
 * Locates the Go module of a program that the tests build, for the CRDs in it.
 * @param folder has the go.mod that selects the version
 * @returns the folder with its files
 */
export async function downloadModule(module: string, folder: string): Promise<string> {
  const output = await run("go", ["mod", "download", "-json", module], {
    folder,
    timeoutMs: BUILD_TIMEOUT_MS,
  });
  return (JSON.parse(output) as { readonly Dir: string }).Dir;
}

/** Builds CoreDNS for the comparisons of answers and speed. @returns its path */
export function buildCoreDns(report: (text: string) => void, signal: AbortSignal): Promise<string> {
  return buildProgram("coredns-optimized", undefined, report, signal);
}

/** Contents of the files that determine the result of the build. */
function sourcesOf({ module, packages }: Group): readonly string[] {
  const folders = packages.filter((name) => name.startsWith("."));
  const files = folders.flatMap((name) =>
    readdirSync(join(module, name))
      .filter((file) => file.endsWith(".go"))
      .map((file) => join(name, file)),
  );
  return ["go.mod", "go.sum", ...files].map((file) => readFileSync(join(module, file), "utf8"));
}

/** Builds another version than the pinned one. All modules of Kubernetes get this version. */
async function compileKubernetes(version: string, into: string, signal: AbortSignal): Promise<void> {
  if (!/^\d+\.\d+\.\d+$/.test(version))
    throw new HarnessError(`Kubernetes ${version} can be built only as a whole version, such as 1.33.4.`);
  const module = mkdtempSync(join(tmpdir(), "causeway-kubernetes-"));
  try {
    // Kubernetes requires its staging modules as v0.0.0, and each version can have others.
    const source = await downloadModule(`k8s.io/kubernetes@v${version}`, module);
    const goMod = readFileSync(join(source, "go.mod"), "utf8");
    const replaced = [...goMod.matchAll(/^\t(k8s\.io\/\S+) => /gm)].map(([, name]) => name);
    const staging = `v0.${version.split(".").slice(1).join(".")}`;
    writeFileSync(
      join(module, "go.mod"),
      [
        "module causeway.dev/test/cluster/kubernetes",
        "go 1.27.0",
        `require k8s.io/kubernetes v${version}`,
        ...replaced.map((name) => `replace ${name} => ${name} ${staging}`),
        "",
      ].join("\n"),
    );
    copyFileSync(join(PROGRAMS_MODULE, "go.sum"), join(module, "go.sum"));
    await compile(GROUPS.kubernetes, module, into, signal, ["-mod=mod"]);
  } finally {
    rmSync(module, { recursive: true, force: true });
  }
}

async function compile(
  { packages, tags = [], rename = {}, isOptimized }: Group,
  module: string,
  into: string,
  signal: AbortSignal,
  flags: readonly string[] = [],
): Promise<void> {
  const goMod = readFileSync(join(module, "go.mod"), "utf8");
  const kubernetes = /\bk8s\.io\/kubernetes (v\S+)/.exec(goMod)?.[1];
  const version = kubernetes && ` -X k8s.io/component-base/version.gitVersion=${kubernetes}`;
  const linkerFlags = `-s -w${version ?? ""}`;
  const compilerFlags = [`-tags=${tags.join()}`, ...(isOptimized ? OPTIMIZED_FLAGS : GO_FLAGS)];
  const build = ["build", ...flags, ...compilerFlags, "-ldflags", linkerFlags];
  try {
    await run("nice", ["-n", "10", "go", ...build, "-o", `${into}/`, ...packages], {
      folder: module,
      timeoutMs: BUILD_TIMEOUT_MS,
      environment: GO_ENVIRONMENT,
      signal,
    });
  } catch (cause) {
    if (!(cause instanceof HarnessError)) throw cause;
    throw new HarnessError(`Cannot build the programs of ${module}: ${cause.message}`, { cause });
  }
  for (const [from, to] of Object.entries(rename)) renameSync(join(into, from), join(into, to));
}
