import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { run } from "../commands.ts";
import { cached } from "./cache.ts";

/**
 * Unpacks Debian packages, and those of their dependencies that are not installed, into the user's cache. So no service starts.
 * @returns the folder that takes the place of `/`
 */
export async function unpackDebian(
  name: string,
  packages: readonly string[],
  log: (text: string) => void,
): Promise<string> {
  const policy = await run("apt-cache", ["policy", ...packages]);
  const versions = policy.split("\n").filter((line) => /^\S|Candidate/.test(line));
  const key = createHash("sha256").update(versions.join("\n")).digest("hex");
  return cached(`debian-${name}-${key.slice(0, 16)}`, async (into) => {
    log(`Downloading ${packages.join(", ")}. This is done once.`);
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
      ...packages,
    ]);
    for (const file of readdirSync(archives).filter((each) => each.endsWith(".deb"))) {
      await run("dpkg-deb", ["-x", join(archives, file), into]);
    }
  });
}

/** Arguments of `env` with which it finds the programs in a folder of {@link unpackDebian}, and their libraries. */
export function variablesFor(root: string): readonly string[] {
  // Packages that are already installed are not unpacked.
  const path = [root, ""].flatMap((prefix) => [`${prefix}/usr/sbin`, `${prefix}/usr/bin`]);
  return [`PATH=${path.join(":")}`, `LD_LIBRARY_PATH=${libraryPath(root)}`];
}

/** The value of `LD_LIBRARY_PATH` for the programs in a folder of {@link unpackDebian}. */
export function libraryPath(root: string): string {
  const lib = join(root, "usr/lib");
  if (!existsSync(lib)) return "";
  return readdirSync(lib, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name.endsWith("-linux-gnu"))
    .map((entry) => join(lib, entry.name))
    .join(":");
}
