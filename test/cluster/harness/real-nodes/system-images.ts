import { cpSync, existsSync, globSync, mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { run } from "../../commands.ts";
import { libraryPath } from "../../programs/debian.ts";
import type { Programs } from "../../programs/programs.ts";
import { addImage, OTHER_IMAGES } from "../images.ts";
import { findPackages } from "./machine.ts";

const PATH = "/usr/local/bin:/bin";
const LIBRARY_INDEX = "/etc/ld.so.cache";
const TEST_TOOLS = [
  "sh",
  "awk",
  "cat",
  "cut",
  "dig",
  "echo",
  "grep",
  "hostname",
  "nc",
  "nslookup",
  "sleep",
  "socat",
  "tail",
  "timeout",
  "tr",
];
const PROXY_TOOLS = [
  "nft",
  ...["iptables", "ip6tables"].flatMap((name) => [name, `${name}-save`, `${name}-restore`]),
];
/** Responds with the pod's address, as a container without a command does on the stand-in. It ignores the container's arguments. */
const SERVE = [
  // Only root, which owns the root folder, may listen at the low ports.
  "[ -O / ] && LOW_PORTS='42/TCP 42/UDP 80/TCP'",
  "POD_IPS=$(echo $(hostname -I) | tr ' ' ,) exec stand-in serve $LOW_PORTS 8080/TCP",
].join("; ");

/** Adds the images that kubeadm needs, and one for the pods of the tests. They consist of this machine's programs. */
export async function addSystemImages(folder: string, programs: Programs): Promise<void> {
  const packages = await findPackages();
  const find = (name: string): string =>
    ["/usr/bin", "/usr/sbin"].map((each) => join(each, name)).find(existsSync) ??
    join(packages, "usr/sbin", name);
  const add = async (name: string, files: Files, Entrypoint: readonly string[] = [], User = "0:0") => {
    const layer = join(folder, name);
    await copyWithLibraries(layer, files, packages);
    addImage(folder, name, { Layers: [layer], User, Env: [`PATH=${PATH}`], Entrypoint });
  };
  const tools = (names: readonly string[]): Files => names.map((name) => [find(name), `/bin/${name}`]);
  const main = (path: string, name = basename(path)): Files => [[path, `/usr/local/bin/${name}`]];
  const extensions: Files = globSync("/usr/lib/*/xtables/*").map((file) => [file, file]);

  // Only the tests of a move need etcdctl.
  await add("etcd", [...main(programs.etcd), ...tools(["etcdctl"]).filter(([path]) => existsSync(path))]);
  for (const path of [programs.kubeApiserver, programs.kubeControllerManager, programs.kubeScheduler])
    await add(basename(path), main(path));
  await add("kube-proxy", [...main(programs.kubeProxy), ...tools(PROXY_TOOLS), ...extensions]);
  await add("pause", tools(["sleep"]), ["sleep", "infinity"], "65535:65535");
  const forTests = [...main(programs.node, "stand-in"), ...tools(TEST_TOOLS)];
  await add(OTHER_IMAGES, forTests, ["sh", "-c", SERVE]);
  // A client pod can mount the checkout, and run its Node.js.
  await copyLibraries(join(folder, OTHER_IMAGES), [process.execPath], packages);
}

/** Paths on this machine, each with its path in the image. */
type Files = readonly (readonly [string, string])[];

export async function copyWithLibraries(layer: string, files: Files, packages: string): Promise<void> {
  mkdirSync(join(layer, "tmp"), { recursive: true });
  for (const [from, to] of files) cpSync(from, join(layer, to), { dereference: true });
  await copyLibraries(
    layer,
    files.map(([from]) => from),
    packages,
  );
}

export async function copyLibraries(
  layer: string,
  programs: readonly string[],
  packages: string,
): Promise<void> {
  const environment = { PATH: process.env.PATH, LD_LIBRARY_PATH: libraryPath(packages) };
  // ldd fails for a static program, and omits the dynamic loader of a program without libraries. The shell brings that loader.
  const listed = await run("sh", ["-c", 'ldd /bin/sh "$@" || true', "sh", ...programs], { environment });
  for (const library of new Set(listed.match(/\/\S+(?= \(0x)/g)))
    cpSync(library, join(layer, library.replace(packages, "")), { dereference: true });
  // Without this index, the loader misses libraries outside its default folders, such as those of a GCC in /opt.
  cpSync(LIBRARY_INDEX, join(layer, LIBRARY_INDEX));
}
