import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { runTool } from "../../../deploy/release/project.ts";
import { RELEASES } from "../../released/released.ts";
import { cached } from "../programs/cache.ts";

/** Returns a layer whose folder `causeway` has the released version with its dependencies, as its Dockerfile installs them. */
export function findReleasedLayer(): Promise<string> {
  return cached(`released-${RELEASES[0]}`, async (layer) => {
    const folder = join(layer, "causeway");
    mkdirSync(folder);
    await runTool("git", ["archive", `--output=${folder}/source.tar`, RELEASES[0]]);
    await runTool("tar", ["-xf", "source.tar"], folder);
    await runTool("npm", ["ci", "--omit=dev", "--ignore-scripts", "--prefer-offline", "--no-audit"], folder);
  });
}
