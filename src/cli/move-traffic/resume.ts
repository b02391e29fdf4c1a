import { type Command, defineCommand } from "../common/command.ts";
import { setPause } from "./member-pause.ts";

const HELP = `Ends the pause in each context, so that health checks, probes and node checks move traffic again.
It first lists the endpoints that would get or lose traffic.

Usage: causeway resume [OPTION …]

  --dry-run                only predict`;

export const command: Command = defineCommand({
  help: HELP,
  options: { "dry-run": { type: "boolean", default: false } },
  run: (session, values) => setPause(session, undefined, values["dry-run"]),
});
