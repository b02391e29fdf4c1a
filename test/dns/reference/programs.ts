import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../cluster/commands.ts";
import { HarnessError } from "../../cluster/errors.ts";
import { buildCoreDns } from "../../cluster/programs/build.ts";
import { cached } from "../../cluster/programs/cache.ts";
import { isOnPath } from "../../cluster/programs/requirements.ts";

/** Debian packages of the reference servers. They are unpacked and not installed, so that no service starts. */
const PACKAGES = ["bind9", "knot", "nsd", "unbound"];

/** Programs that must be installed, with their Debian packages. */
const INSTALLED = { dnsperf: "dnsperf", taskset: "util-linux" } as const;

/** @throws HarnessError that names all missing programs */
export function requireInstalled(...names: readonly (keyof typeof INSTALLED)[]): void {
  const missing = names.filter((name) => !isOnPath(name));
  if (missing.length === 0) return;
  throw new HarnessError(
    missing
      .map((name) => `${name} is missing: install it (Debian: apt-get install ${INSTALLED[name]}).`)
      .join("\n"),
    { isUsageError: true },
  );
}

export interface DebianPrograms {
  readonly named: string;
  readonly knotd: string;
  readonly nsd: string;
  readonly unbound: string;
  /** Environment variables for these programs, with the folders of their libraries. */
  readonly environment: NodeJS.ProcessEnv;
}

export interface ReferencePrograms extends DebianPrograms {
  readonly coredns: string;
}

/** Returns {@link debianPrograms}, and builds CoreDNS from its Go module, once for each version. Also needs Go. */
export async function referencePrograms(log: (text: string) => void): Promise<ReferencePrograms> {
  return { ...(await debianPrograms(log)), coredns: await buildCoreDns(log, new AbortController().signal) };
}

/**
 * Unpacks BIND, Knot, NSD and Unbound from Debian's packages into the user's cache, once for each version. Needs `apt-get` with
 * a package list (`apt-get update`), and `dpkg-deb`.
 * @param log called with a message before each long step
 */
export async function debianPrograms(log: (text: string) => void): Promise<DebianPrograms> {
  const root = await unpackDebian(log);
  const at = (name: string) => {
    const own = join(root, "usr/sbin", name);
    // `apt-get` does not download packages that are already installed.
    return existsSync(own) ? own : join("/usr/sbin", name);
  };
  return {
    named: at("named"),
    knotd: at("knotd"),
    nsd: at("nsd"),
    unbound: at("unbound"),
    environment: { ...process.env, LD_LIBRARY_PATH: libraryFolders(root).join(":") },
  };
}

async function unpackDebian(log: (text: string) => void): Promise<string> {
  const policy = await run("apt-cache", ["policy", ...PACKAGES]);
  const versions = policy.split("\n").filter((line) => /^\S|Candidate/.test(line));
  const key = createHash("sha256").update(versions.join("\n")).digest("hex");
  return cached(`debian-dns-${key.slice(0, 16)}`, async (into) => {
    log(`Downloading ${PACKAGES.join(", ")}. This is done once.`);
    const archives = join(into, "archives");
    mkdirSync(join(archives, "partial"), { recursive: true });
    const options = ["Debug::NoLocking=1", `Dir::Cache::archives=${archives}`].flatMap((each) => [
      "-o",
      each,
    ]);
    await run("apt-get", [
      "install",
      "--download-only",
      "--no-install-recommends",
      "-qq",
      "-y",
      ...options,
      ...PACKAGES,
    ]);
    for (const file of readdirSync(archives).filter((name) => name.endsWith(".deb"))) {
      await run("dpkg-deb", ["-x", join(archives, file), into]);
    }
  });
}

function libraryFolders(root: string): string[] {
  const lib = join(root, "usr/lib");
  if (!existsSync(lib)) return [];
  return readdirSync(lib, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name.endsWith("-linux-gnu"))
    .map((entry) => join(lib, entry.name));
}
