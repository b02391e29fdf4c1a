import { mkdirSync, readFileSync } from "node:fs";
import { runTool } from "../../../deploy/release/project.ts";
import { OLDEST_SUPPORTED } from "../../../src/model/supported-versions.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage, configOf } from "../harness/images.ts";
import { cached } from "../programs/cache.ts";

/** The image of the last release, without a registry. */
export const RELEASED_IMAGE = `causeway:${OLDEST_SUPPORTED}`;

/** Builds {@link RELEASED_IMAGE} as its Dockerfile does, and gives it to the clusters. @returns the folder with its source */
export async function addReleasedImage(): Promise<string> {
  const folder = await cached(`checkout-and-image-${LAST_RELEASE}`, async (into) => {
    mkdirSync(`${into}/source`);
    await runTool("git", ["archive", `--output=${into}/source.tar`, LAST_RELEASE]);
    const build = `tar -xf ../source.tar
      npm ci --ignore-scripts --prefer-offline --no-audit
      node_modules/node-linux-${process.arch}/bin/node deploy/release/root-files.ts ../image`;
    await runTool("sh", ["-ec", build], `${into}/source`);
  });
  const dockerfile = readFileSync(`${folder}/source/deploy/Dockerfile`, "utf8");
  addImage(readFacts().images, RELEASED_IMAGE, { ...configOf(dockerfile), Layers: [`${folder}/image`] });
  return `${folder}/source`;
}
