import { extname } from "node:path";

/** Extension of this program's files, for paths that are built at run time: `.ts` in a Git clone, `.js` once compiled. */
export const MODULE_EXTENSION = extname(import.meta.url);
