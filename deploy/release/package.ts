import { cpSync, globSync, lstatSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { writeBundle } from "./bundle.ts";
import { PROJECT, runTool } from "./project.ts";
import { FILES } from "./release-files.ts";

/**
 * Builds the npm package. The libraries are bundled in the versions of package-lock.json, because npm ignores the lock file of a tarball.
 * @param folder receives the tarball, and its content as `package/`
 * @param registry is written into the manifests and charts, so that `causeway install` needs no `--image`
 * @returns the path of the tarball
 */
export async function writePackage(folder: string, registry?: string, repository?: string): Promise<string> {
  const root = join(folder, "package");
  await writeBundle(join(root, "dist"), "package");
  if (registry !== undefined) setRegistry(join(root, "dist/deploy"), registry);
  for (const file of [...Object.values(manifest.bin), "src/cli/run-node", "README.md", "LICENSE"])
    cpSync(join(PROJECT, file), join(root, file));
  const { scripts: _scripts, dependencies: _bundled, devDependencies: _tools, ...published } = manifest;
  const origin = repository && { repository: { type: "git", url: `git+${repository}.git` } };
  writeFileSync(join(root, "package.json"), `${JSON.stringify({ ...published, ...origin }, undefined, 2)}\n`);
  // Like npm, write no entries for folders.
  const files = globSync("package/**/{*,.*}", { cwd: folder }).filter((file) =>
    lstatSync(join(folder, file)).isFile(),
  );
  const owner = ["--owner=0", "--group=0", "--numeric-owner"];
  await runTool("tar", ["-czf", FILES.npmPackage, ...owner, ...files.toSorted()], folder);
  return join(folder, FILES.npmPackage);
}

/** Replaces the placeholder in a copy of `deploy/`. */
export function setRegistry(folder: string, registry: string): void {
  for (const name of globSync("**/*.yaml", { cwd: folder })) {
    const file = join(folder, name);
    writeFileSync(file, readFileSync(file, "utf8").replaceAll(/\bREGISTRY\//g, `${registry}/`));
  }
}
