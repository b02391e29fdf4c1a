/**
 * `node test/support/bundle-daemon.ts NAME` bundles the daemon into `.causeway/NAME`, for a suite that starts it hundreds of times.
 * A bundle needs less CPU time for each start. Suites run side by side, so each needs its own folder.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { writeBundle } from "../../deploy/release/bundle.ts";
import { PROJECT } from "../../deploy/release/project.ts";

const name = process.argv[2];
assert.ok(name, "Name a folder for the bundle");
const folder = `${PROJECT}.causeway/${name}`;
rmSync(folder, { recursive: true, force: true });
await writeBundle(folder, "package");
