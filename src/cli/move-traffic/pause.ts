import { MAX_REASON_LENGTH } from "../../model/member.ts";
import { usageError } from "../../setup/usage-error.ts";
import { type Command, defineCommand } from "../common/command.ts";
import { parseDurationMs } from "../common/flags.ts";
import { setPause } from "./member-pause.ts";

const HELP = `Stops health checks, probes and node checks from moving the traffic of the clients in each context. They still run and
report. Readiness, policies, drains, promotions and the detection of an unreachable cluster still apply.
It first lists the endpoints that would get or lose traffic.

Usage: causeway pause [--for TIME] [--reason TEXT] [OPTION …]

  --for TIME               end the pause by itself after this time, such as 2h (default: at causeway resume)
  --reason TEXT            shown to other administrators
  --dry-run                only predict`;

const MAX_PAUSE_SECONDS = 365 * 86_400;

export const command: Command = defineCommand({
  help: HELP,
  options: {
    for: { type: "string" },
    reason: { type: "string" },
    "dry-run": { type: "boolean", default: false },
  },
  run(session, { for: time, reason = "", "dry-run": isDryRun }) {
    const forMs = time === undefined ? undefined : parseDurationMs("--for", time, MAX_PAUSE_SECONDS);
    if (reason.length > MAX_REASON_LENGTH)
      throw usageError(`--reason must have at most ${MAX_REASON_LENGTH} characters: got ${reason.length}`);
    return setPause(session, { forMs, reason }, isDryRun);
  },
});
