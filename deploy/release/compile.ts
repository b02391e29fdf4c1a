/** `npm run build`: writes the content of the npm package to `dist/`. Node.js does not run TypeScript inside `node_modules`. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { writeBundle } from "./bundle.ts";
import { PROJECT } from "./project.ts";

const dist = join(PROJECT, "dist");
rmSync(dist, { recursive: true, force: true });
await writeBundle(dist, "package");
