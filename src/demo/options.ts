import { parseArgs } from "node:util";
import { CLI_COMMAND, DEMO_COMMAND } from "../config/command-names.ts";
import { DaemonError } from "../model/errors.ts";
import { DEFAULT_PORT_BASE, MAX_PORT_BASE, MAX_REPLICAS } from "./clusters.ts";

export interface DemoOptions {
  readonly portBase: number;
  readonly keepState: boolean;
  /** Whether the clusters start without knowing each other. */
  readonly isSeparate: boolean;
  readonly replicas: number;
}

export const DEMO_HELP = `Runs three Kubernetes clusters on this machine, each with a daemon that shares services with the others.

Usage: ${DEMO_COMMAND} [--port-base N] [--replicas N] [--keep-state | --separate]

  --port-base N   DNS at N+1 to N+3, clients at N+501 on, APIs at N+1001 on, gossip at N+2001 on,
                  HTTP at N+3001 on (default ${DEFAULT_PORT_BASE})
  --replicas N    replicas of each daemon, 1 to ${MAX_REPLICAS}; the ports of each replica are 10 higher (default 1)
  --keep-state    restore the clusters from the last demo with --keep-state, and save them at the end. Without this option, the demo
                  starts with new clusters and deletes a saved state
  --separate      clusters that do not know each other yet, each with its own CA. Join them with:
                  ${CLI_COMMAND} join --contexts east,west,north
  --help          print this text
`;

/**
 * @returns undefined for --help
 * @throws DaemonError CONFIG_INVALID
 */
export function readDemoOptions(argv: readonly string[]): DemoOptions | undefined {
  const { values } = parse(argv);
  if (values.help === true) return undefined;
  if (values.separate === true && values["keep-state"] === true)
    throw new DaemonError("CONFIG_INVALID", "--separate cannot be combined with --keep-state");
  return {
    portBase: integer("port-base", values["port-base"], DEFAULT_PORT_BASE, 1_024, MAX_PORT_BASE),
    replicas: integer("replicas", values.replicas, 1, 1, MAX_REPLICAS),
    keepState: values["keep-state"] === true,
    isSeparate: values.separate === true,
  };
}

function integer(flag: string, text: string | undefined, fallback: number, min: number, max: number): number {
  if (text === undefined) return fallback;
  const value = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new DaemonError(
    "CONFIG_INVALID",
    `--${flag} must be an integer from ${min} to ${max}: got ${JSON.stringify(text)}`,
  );
}

function parse(argv: readonly string[]) {
  try {
    return parseArgs({
      args: [...argv],
      options: {
        "port-base": { type: "string" },
        replicas: { type: "string" },
        "keep-state": { type: "boolean" },
        separate: { type: "boolean" },
        help: { type: "boolean" },
      },
    });
  } catch (cause) {
    throw new DaemonError("CONFIG_INVALID", `${(cause as Error).message} (see ${DEMO_COMMAND} --help)`, {
      cause,
    });
  }
}
