import { extname } from "node:path";

/** Extension of this program's files, for paths that are built at run time: `.ts` in a Git clone, `.js` once compiled. */
export const MODULE_EXTENSION = extname(import.meta.url);

const isClone = MODULE_EXTENSION === ".ts";

/** What users type before the options of the demo. */
export const DEMO_COMMAND = isClone ? "npm start --" : "causeway demo";
/** What users type before the name of any other command. */
export const CLI_COMMAND = isClone ? "src/cli/causeway" : "causeway";
export const DAEMON_COMMAND = isClone ? "npm run daemon --" : "causeway daemon";
