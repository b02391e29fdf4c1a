import { MODULE_EXTENSION } from "../runtime/module-extension.ts";

const isClone = MODULE_EXTENSION === ".ts";

/** What users type before the options of the demo. */
export const DEMO_COMMAND = isClone ? "npm start --" : "causeway demo";
/** What users type before the name of any other command. */
export const CLI_COMMAND = isClone ? "src/cli/causeway" : "causeway";
export const DAEMON_COMMAND = isClone ? "npm run daemon --" : "causeway daemon";
