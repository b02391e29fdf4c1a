import { rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../commands.ts";
import { HarnessError } from "../errors.ts";
import { cached } from "./cache.ts";
import { isOnPath } from "./requirements.ts";

const INSTALL_TIMEOUT_MS = 10 * 60_000;
/** The newest version in conda-forge when this was written. `--kubernetes` selects another one. */
const DEFAULT_VERSION = "1.34";
/** The versions of Kubernetes whose installation has failed in this process. Otherwise each of the five programs would try it again. */
const failedVersions = new Set<string>();

/**
 * Installs kube-apiserver, kube-controller-manager, kube-scheduler, kube-proxy and kubectl from conda-forge into the cache.
 * @returns their folder; undefined without `micromamba`, or when conda-forge does not have the version
 */
export async function installKubernetes(
  version = DEFAULT_VERSION,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (!isOnPath("micromamba") || failedVersions.has(version)) return undefined;
  try {
    const folder = await cached(`conda-kubernetes-${version}`, async (into) => {
      report(`Installing Kubernetes ${version} from conda-forge. This is done once.`);
      const packages = ["server", "client"].map((part) => `kubernetes-${part}=${version}`);
      await createEnvironment(into, packages, signal);
    });
    return join(folder, "bin");
  } catch (error) {
    if (!(error instanceof HarnessError)) throw error;
    failedVersions.add(version);
    report(`Kubernetes ${version} cannot be installed from conda-forge: ${error.message}`);
    return undefined;
  }
}

/**
 * Installs one package of conda-forge into the cache.
 * @returns the folder of its programs
 */
export async function installFromConda(name: string, version: string): Promise<string> {
  const folder = await cached(`conda-${name}-${version}`, async (into) => {
    if (!isOnPath("micromamba"))
      throw new HarnessError(`micromamba is missing; it installs ${name} ${version} from conda-forge.`);
    await createEnvironment(into, [`${name}=${version}`]);
  });
  return join(folder, "bin");
}

async function createEnvironment(
  into: string,
  packages: readonly string[],
  signal?: AbortSignal,
): Promise<void> {
  const create = [
    "create",
    "--yes",
    "--quiet",
    "--always-copy",
    "--override-channels",
    "--channel",
    "conda-forge",
  ];
  await run("micromamba", [...create, "--prefix", into, ...packages], {
    timeoutMs: INSTALL_TIMEOUT_MS,
    ...(signal && { signal }),
  });
  rmSync(join(into, "conda-meta"), { recursive: true, force: true }); // It contains the old path of the folder.
}
