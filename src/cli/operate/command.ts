import { type ParseArgsOptionsConfig, parseArgs } from "node:util";
import { NAMESPACE } from "../kubectl.ts";
import { parseChoice, usageError } from "../options.ts";
import { parseDurationMs, parseNames, parseNamespace, parsePort } from "./flags.ts";
import { EXIT_STATUS, type Health } from "./health.ts";
import { FORMATS, Printer } from "./printer.ts";
import { DEFAULT_STATUS_PORT, oneLine, Session, type SessionOptions } from "./session.ts";

/** @returns the exit status */
export type Run = (args: readonly string[]) => Promise<number>;

type Values<Options extends ParseArgsOptionsConfig> = ReturnType<
  typeof parseArgs<{ options: Options }>
>["values"];

interface CommandSpec<Options extends ParseArgsOptionsConfig> {
  readonly options: Options;
  /** Name of the command's only positional argument, if it has one. */
  readonly operand?: string;
  readonly run: (session: Session, values: Values<Options>, operand: string) => Promise<Health>;
}

const COMMON_OPTIONS = {
  context: { type: "string" },
  contexts: { type: "string" },
  kubeconfig: { type: "string" },
  output: { type: "string", short: "o", default: "table" },
  timeout: { type: "string", default: "2m" },
  "request-timeout": { type: "string", default: "10s" },
  "daemon-namespace": { type: "string", default: NAMESPACE },
  "status-port": { type: "string", default: String(DEFAULT_STATUS_PORT) },
} as const;

export const COMMON_HELP = `Common options:
  --context NAME           context of the kubeconfig (default: the current one)
  --contexts A,B           several contexts
  --kubeconfig FILE        default: as in kubectl
  -o, --output FORMAT      ${FORMATS.join(", ")} (default table)
  --timeout TIME           limit of each wait (default ${COMMON_OPTIONS.timeout.default})
  --request-timeout TIME   limit of each request (default ${COMMON_OPTIONS["request-timeout"].default}, at most --timeout)
  --daemon-namespace NAME  default ${NAMESPACE}
  --status-port PORT       port of the daemon's status.listen (default ${COMMON_OPTIONS["status-port"].default})

Exit status: 0 healthy, 1 something needs a look, 2 clients are affected, 3 no answer or wrong use.`;

/** Adds the common options, the exit statuses and the handling of errors and signals to a command. */
export function defineCommand<const Options extends ParseArgsOptionsConfig>(spec: CommandSpec<Options>): Run {
  return async (args) => {
    using interruption = watchInterruptions();
    try {
      const options: ParseArgsOptionsConfig = { ...COMMON_OPTIONS, ...spec.options };
      const { values, positionals } = parseArgs({
        args: [...args],
        options,
        allowPositionals: spec.operand !== undefined,
      });
      const common = values as Values<typeof COMMON_OPTIONS>;
      if (spec.operand !== undefined && positionals.length !== 1)
        throw usageError(`Expected one ${spec.operand}: got ${positionals.length} arguments (see --help)`);
      if (common.kubeconfig !== undefined) process.env.KUBECONFIG = common.kubeconfig;
      const output = new Printer(parseChoice("--output", common.output, FORMATS));
      await using session = new Session(readSessionOptions(common, interruption.signal), output);
      return EXIT_STATUS[await spec.run(session, values as Values<Options>, positionals[0] ?? "")];
    } catch (error) {
      // Scripts must not mistake an error of the command, even a wrong option, for a state of the clusterset.
      new Printer("table").error(interruption.signal.aborted ? "Interrupted" : oneLine(error));
      return EXIT_STATUS.unknown;
    }
  };
}

function readSessionOptions(values: Values<typeof COMMON_OPTIONS>, signal: AbortSignal): SessionOptions {
  const { context, contexts } = values;
  if (context !== undefined && contexts !== undefined)
    throw usageError("--context cannot be combined with --contexts");
  if (context === "") throw usageError("--context must not be empty");
  const waitTimeoutMs = parseDurationMs("--timeout", values.timeout);
  return {
    contexts: contexts === undefined ? [context] : parseNames("--contexts", contexts),
    namespace: parseNamespace("--daemon-namespace", values["daemon-namespace"]),
    statusPort: parsePort("--status-port", values["status-port"]),
    requestTimeoutMs: Math.min(
      parseDurationMs("--request-timeout", values["request-timeout"]),
      waitTimeoutMs,
    ),
    kubeconfig: values.kubeconfig,
    waitTimeoutMs,
    signal,
  };
}

/**
 * Returns an AbortSignal that fires on SIGINT, SIGTERM, SIGHUP or an error of standard output, so that the command can clean up.
 * If the same signal arrives a second time, it ends the process.
 */
function watchInterruptions(): Disposable & { readonly signal: AbortSignal } {
  const interrupted = new AbortController();
  const abort = () => interrupted.abort();
  const names = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  for (const name of names) process.once(name, abort);
  process.stdout.on("error", abort);
  return {
    signal: interrupted.signal,
    [Symbol.dispose]() {
      for (const name of names) process.off(name, abort);
      process.stdout.off("error", abort);
    },
  };
}
