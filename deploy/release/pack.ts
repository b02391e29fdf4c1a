/**
 * `npm run package [FOLDER]` writes the npm package. With the file of `npm pack`, npm would also download the libraries that the
 * bundle already has, in versions that the lock file does not name.
 */
import { cpSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writePackage } from "./package.ts";
import { runScript } from "./project.ts";
import { FILES } from "./release-files.ts";

await runScript(async () => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "causeway-package-"));
  const file = join(process.argv[2] ?? ".", FILES.npmPackage);
  cpSync(await writePackage(scratch.path), file);
  console.log(file);
});
