import { existsSync } from "node:fs";
import { join } from "node:path";
import { HarnessError } from "../../cluster/errors.ts";
import { buildCoreDns } from "../../cluster/programs/build.ts";
import { libraryPath, unpackDebian } from "../../cluster/programs/debian.ts";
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
  const root = await unpackDebian("dns", PACKAGES, log);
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
    environment: { ...process.env, LD_LIBRARY_PATH: libraryPath(root) },
  };
}
