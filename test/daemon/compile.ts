/** Bundles the daemon for `npm run test:daemon`, which starts it hundreds of times. A bundle needs less CPU time for each start. */
import { rmSync } from "node:fs";
import { writeBundle } from "../../deploy/release/bundle.ts";
import { PROJECT } from "../../deploy/release/project.ts";

// The tests of the npm package may replace `dist/` at the same time, so this bundle has its own folder.
const folder = `${PROJECT}.causeway/test-daemon`;
rmSync(folder, { recursive: true, force: true });
await writeBundle(folder, "package");
