import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fetchNode } from "./node-binary.ts";
import { runTool } from "./project.ts";

/** The keys are the names that both OCI and Debian use. */
export const ARCHITECTURES = {
  amd64: { nodePlatform: "linux-x64", strip: "x86_64-linux-gnu-strip" },
  arm64: { nodePlatform: "linux-arm64", strip: "aarch64-linux-gnu-strip" },
} as const;
export type Architecture = keyof typeof ARCHITECTURES;
export const HOST_ARCHITECTURE: Architecture = process.arch === "arm64" ? "arm64" : "amd64";

/** Scanners read the Debian packages of an image without dpkg from this folder. */
export const DEBIAN_STATUS = "var/lib/dpkg/status.d";
const DEBIAN_PACKAGES = ["base-files", "libc6", "libgcc-s1", "libstdc++6", "libatomic1"];
/**
 * The only version of nft that the image may have. Sets that a newer one creates crash the older nft of kube-proxy on the same node.
 * @see https://github.com/kubernetes/kubernetes/issues/136786
 */
export const NFT_VERSION = "1.0.6";
const AGENT_PROGRAMS = ["nft", "conntrack"];
/** The packages of those programs, and of their libraries. */
const AGENT_PACKAGES = [
  "conntrack",
  "libbsd0",
  "libedit2",
  "libgmp10",
  "libjansson4",
  "libmd0",
  "libmnl0",
  "libnetfilter-conntrack3",
  "libnfnetlink0",
  "libnftables1",
  "libnftnl11",
  "libtinfo6",
  "libxtables12",
  "nftables",
];
const UNUSED_FILES = [
  "etc/nftables.conf",
  "lib/systemd",
  "usr/lib/*/gconv",
  "usr/share/{gcc,gdb,lintian,man}",
  "usr/share/doc/*/{*.gz,examples}",
  "var/{run,lock}",
];

/** Writes Node.js, the node agent's programs, and their libraries. The layer has no shell and no package manager. */
export async function writeBaseLayer(root: string, architecture: Architecture): Promise<void> {
  using downloads = mkdtempDisposableSync(join(tmpdir(), "causeway-base-"));
  mkdirSync(join(root, DEBIAN_STATUS), { recursive: true });
  await addDebianPackages(root, architecture, downloads.path);
  await addNode(root, architecture, downloads.path);
  for (const file of globSync(UNUSED_FILES, { cwd: root }))
    rmSync(join(root, file), { recursive: true, force: true });
  writeFileSync(join(root, "etc/passwd"), "causeway:x:65532:65532::/nonexistent:/sbin/nologin\n");
  writeFileSync(join(root, "etc/group"), "causeway:x:65532:\n");
  writeFileSync(join(root, "etc/nsswitch.conf"), "hosts: files dns\n");
}

/** Whether the layer has the node agent's programs. It lacks them if the package sources have another version of nft. */
export function canRunNodeAgent(root: string): boolean {
  return AGENT_PROGRAMS.every((name) => existsSync(join(root, "usr/local/bin", name)));
}

/** @param policy the output of `apt-cache policy nftables` */
export function offersSafeNft(policy: string): boolean {
  return /Candidate: ([\d.]+)-/.exec(policy)?.[1] === NFT_VERSION;
}

/** Uses the package sources of this machine with separate package lists, which needs no root and works for any architecture. */
async function addDebianPackages(root: string, architecture: Architecture, downloads: string): Promise<void> {
  mkdirSync(join(downloads, "lists/partial"), { recursive: true });
  const options = [
    `APT::Architecture=${architecture}`,
    `APT::Architectures=${architecture}`,
    `Dir::State::lists=${downloads}/lists`,
    "Dir::State::status=/dev/null",
    `Dir::Cache=${downloads}`,
    "Dir::Cache::pkgcache=pkgcache.bin",
    "Acquire::Languages=none",
  ].flatMap((option) => ["-o", option]);
  await runTool("apt-get", [...options, "update"]);
  // This package has the licence of GCC's libraries, and its name depends on the release of Debian.
  const gccBase = /gcc-\d+-base/.exec(await runTool("apt-cache", [...options, "depends", "libgcc-s1"])) ?? [];
  const hasAgent = offersSafeNft(
    await runTool("env", ["LC_ALL=C", "apt-cache", ...options, "policy", "nftables"]),
  );
  const packages = [...DEBIAN_PACKAGES, ...gccBase, ...(hasAgent ? AGENT_PACKAGES : [])];
  await runTool("apt-get", [...options, "download", ...packages], downloads);
  for (const file of globSync("*.deb", { cwd: downloads }).toSorted()) {
    await runTool("dpkg-deb", ["--extract", file, root], downloads);
    const control = await runTool("dpkg-deb", ["--field", file], downloads);
    writeFileSync(join(root, DEBIAN_STATUS, file.split("_")[0]!), control);
  }
  if (!hasAgent) return;
  mkdirSync(join(root, "usr/local/bin"), { recursive: true });
  for (const name of AGENT_PROGRAMS) symlinkSync(`../../sbin/${name}`, join(root, "usr/local/bin", name));
}

async function addNode(root: string, architecture: Architecture, downloads: string): Promise<void> {
  const { nodePlatform, strip } = ARCHITECTURES[architecture];
  const { folder } = await fetchNode(nodePlatform, downloads);
  await runTool(strip, ["bin/node"], folder);
  cpSync(join(folder, "bin/node"), join(root, "usr/local/bin/node"));
  cpSync(join(folder, "LICENSE"), join(root, "usr/share/doc/node/LICENSE"));
}
