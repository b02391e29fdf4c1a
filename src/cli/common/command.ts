import { existsSync } from "node:fs";
import { delimiter } from "node:path";
import { kubeconfigFiles } from "../../kubernetes/client/kubeconfig.ts";
import { ApiError } from "../../setup/api-error.ts";
import { CommandError, usageError } from "../../setup/usage-error.ts";
import { fields, textOrNone } from "../../text/json.ts";
import { type Options, parseArguments, type Values } from "../arguments.ts";
import {
  type CommandKind,
  EXIT_STATUS,
  EXIT_STATUS_HELP,
  exitStatusOfError,
  exitStatusOfSignal,
} from "../exit-status.ts";
import { Kubectl, missingKubeconfigText } from "../kubectl.ts";
import { parseChoice, parseSeconds } from "../options.ts";
import { mayHavePassword, quoteArgument } from "./client-name.ts";
import { expandContexts, isPattern } from "./context-patterns.ts";
import { findServiceNamespace, parseDurationMs, parseNames, parseNamespace, parsePort } from "./flags.ts";
import type { Health } from "./health.ts";
import { FORMATS, Printer } from "./printer.ts";
import { DEFAULT_STATUS_PORT, oneLine, Session, type SessionOptions } from "./session.ts";
import { MARKS, noEffectLine } from "./text.ts";

export interface Command {
  readonly help: string;
  /** Includes the common options. */
  readonly options: Options;
  readonly operand: Operand | undefined;
  /** Checks the options and operands, and does nothing else. @throws DaemonError for wrong use */
  readonly parse: (args: readonly string[]) => unknown;
  /** @returns the exit status */
  readonly run: (args: readonly string[]) => Promise<number>;
}

/** The positional argument of a command. */
export interface Operand {
  readonly name: string;
  readonly isOptional?: true;
  /** Whether any number may be given, also none. */
  readonly isList?: true;
  readonly completion?: readonly string[] | "clusters" | "services" | "files";
}

/** Options that have no effect in one situation. They stay accepted, because scripts may pass them. */
interface UnusedOptions<Declared extends Options> {
  readonly names: readonly ((keyof Declared & string) | keyof typeof COMMON_OPTIONS)[];
  /** The end of the sentence "--NAME has no effect …". */
  readonly when: string;
  /** Default: in every run of the command. */
  readonly applies?: (values: Values<Declared>) => boolean;
}

interface CommandSpec<Declared extends Options> {
  /** Selects the exit statuses. Default: `report`. */
  readonly kind?: CommandKind;
  /** Describes the command and its own options. */
  readonly help: string;
  /** A command about services declares `namespace`. In all others, that option names the daemon's namespace. */
  readonly options: Declared;
  /** For a command in which `namespace` can have both meanings: whether it is that of a service with these values. */
  readonly hasServiceNamespace?: (values: Values<Declared>) => boolean;
  readonly operand?: Operand;
  /** Whether the command changes something in the clusters. Default: whether it has the option `--dry-run`. */
  readonly isChanging?: (values: Values<Declared>) => boolean;
  /** The user gets a notice for each of these options that is given. */
  readonly unused?: readonly UnusedOptions<Declared>[];
  /** The message after Ctrl-C. A command that changes something says here how to go on. */
  readonly interrupted?: string;
  /** Default of `--timeout`. */
  readonly timeout?: string;
  readonly run: (
    session: Session,
    values: Values<Declared>,
    ...operands: [string, ...string[]]
  ) => Promise<Health>;
}

export const COMMON_OPTIONS = {
  context: { type: "string", completion: "contexts" },
  contexts: { type: "list", completion: "contexts" },
  "all-contexts": { type: "boolean" },
  kubeconfig: { type: "string", completion: "files" },
  namespace: { type: "string", short: "n", completion: "namespaces" },
  "daemon-namespace": { type: "string", completion: "namespaces" },
  output: { type: "string", short: "o", completion: FORMATS },
  timeout: { type: "string" },
  "request-timeout": { type: "string" },
  "status-port": { type: "string" },
} as const satisfies Options;

const DEFAULT_TIMEOUT = "2m";
/** A task waits longer than a report, because admission webhooks can delay its writes. */
const DEFAULT_REQUEST_TIMEOUT = { report: "10s", task: "2m" } as const;
const DAEMON_TIMEOUT_MS = 10_000;

/** Builds a command. It adds the common options, the exit statuses, and the handling of errors and signals. */
export function defineCommand<const Declared extends Options>(spec: CommandSpec<Declared>): Command {
  const { kind = "report", operand } = spec;
  const options = { ...COMMON_OPTIONS, ...spec.options };
  const parse = (args: readonly string[]) => {
    const { values, operands } = parseArguments(args, options);
    checkOperands(operands, operand);
    const common = values as Values<typeof COMMON_OPTIONS>;
    const output = new Printer(parseChoice("--output", common.output ?? "table", FORMATS));
    const hasServiceNamespace = spec.hasServiceNamespace?.(values) ?? "namespace" in spec.options;
    return { values, operands, common, output, given: readSessionOptions(spec, common, hasServiceNamespace) };
  };
  const run = async (args: readonly string[]): Promise<number> => {
    using interruption = watchInterruptions(kind);
    const { signal } = interruption;
    let hasManyContexts = false;
    try {
      const { values, operands, common, output, given } = parse(args);
      const isChanging = spec.isChanging?.(values) ?? "dry-run" in options;
      output.error(...unusedOptionLines(spec, values));
      if (isChanging && common.kubeconfig === "") output.error(emptyKubeconfigLine());
      using _ = setKubeconfigVariable(given.kubeconfig);
      const contexts = await selectContexts(given, common["all-contexts"]);
      hasManyContexts = contexts.length > 1;
      if (given.patterns && isChanging)
        output.error(
          `Contexts that match ${given.patterns.join(",")}:`,
          ...contexts.map((each) => `  ${each}`),
        );
      const matched = contexts
        .filter((each) => each !== undefined)
        .filter((each) => !given.contexts.includes(each));
      const serviceNamespace = findServiceNamespace(
        textOrNone(fields(values).service) ?? operands[0] ?? "",
        common.namespace,
      );
      await using session = new Session({ ...given, contexts, matched, serviceNamespace, signal }, output);
      return EXIT_STATUS[kind][await spec.run(session, values, operands[0] ?? "", ...operands.slice(1))];
    } catch (error) {
      new Printer("table").error(
        ...(signal.aborted ? [spec.interrupted ?? "Interrupted"] : errorLines(error, hasManyContexts)),
      );
      return signal.aborted
        ? exitStatusOfSignal(kind, interruption.signalName)
        : exitStatusOfError(kind, error);
    }
  };
  const help = `${spec.help}\n\n${commonHelp(spec)}\n\n${EXIT_STATUS_HELP[kind]}`;
  return { help, options, operand, parse, run };
}

function unusedOptionLines<Declared extends Options>(
  { unused = [], options }: CommandSpec<Declared>,
  values: Values<Declared>,
): readonly string[] {
  const isGiven = (name: string) => values[name] !== false && values[name] !== options[name]?.default;
  return unused
    .filter(({ applies }) => applies?.(values) ?? true)
    .flatMap(({ names, when }) => names.filter(isGiven).map((name) => noEffectLine(name, when)));
}

/** As in kubectl, an empty `--kubeconfig` selects the default. Its usual cause is a variable that a script has not set. */
function emptyKubeconfigLine(): string {
  const files = kubeconfigFiles(process.env).filter(existsSync);
  const source = files.length === 0 ? "the default credentials" : files.join(delimiter);
  return `${MARKS.warning} --kubeconfig is empty, so this command uses ${source}`;
}

type Defaults = Pick<CommandSpec<Options>, "kind" | "timeout" | "options">;

function commonHelp({ kind = "report", timeout = DEFAULT_TIMEOUT, options }: Defaults): string {
  return `Common options (a list may be repeated):
  --context NAME           context of the kubeconfig (default: the current one)
  --contexts A,B           several contexts, or patterns such as '*prod*', in which * matches any text
  --all-contexts           all contexts of the kubeconfig, also those without Causeway
  --kubeconfig FILE        default: as in kubectl
  --daemon-namespace NAME  namespace of the daemon (default: found in each context)${"namespace" in options ? "" : "\n  -n, --namespace NAME     the same"}
  -o, --output FORMAT      ${FORMATS.join(", ")} (default table)
  --timeout TIME           limit of each wait, such as 90s or 1h30m (default ${timeout})
  --request-timeout TIME   limit of each request (default ${DEFAULT_REQUEST_TIMEOUT[kind]}${kind === "report" ? ", at most --timeout" : ""})
  --status-port PORT       port of the daemon's status.listen (default ${DEFAULT_STATUS_PORT})`;
}

function checkOperands(operands: readonly string[], operand: Operand | undefined): void {
  // The commands' own messages would repeat the whole text.
  const address = operand?.completion === "clusters" ? operands.find(mayHavePassword) : undefined;
  if (address !== undefined)
    throw usageError(
      `Expected a cluster id, which has no @ or =: got ${quoteArgument(address)} (see --help)`,
    );
  if (operand?.isList) return;
  if (operand === undefined) {
    if (operands.length > 0)
      throw usageError(`Unexpected argument: ${quoteArgument(operands[0]!)} (see --help)`);
  } else if (operands.length > 1 || (operands.length === 0 && !operand.isOptional))
    throw usageError(`Expected one ${operand.name}: got ${operands.length} arguments (see --help)`);
}

function readSessionOptions(
  { kind = "report", timeout = DEFAULT_TIMEOUT }: Defaults,
  values: Values<typeof COMMON_OPTIONS>,
  hasServiceNamespace: boolean,
): Omit<SessionOptions, "signal"> {
  const { context, contexts } = values;
  if (context !== undefined && contexts !== undefined)
    throw usageError("--context cannot be combined with --contexts");
  if (values["all-contexts"] && (context ?? contexts) !== undefined)
    throw usageError("--all-contexts cannot be combined with --context or --contexts");
  if (context === "") throw usageError("--context must not be empty");
  const namespace = parseNamespace("--daemon-namespace", values["daemon-namespace"]);
  const alias = hasServiceNamespace ? undefined : parseNamespace("--namespace", values.namespace);
  if (namespace !== undefined && alias !== undefined && namespace !== alias)
    throw usageError(
      "--namespace and --daemon-namespace must not differ: in this command, both name the daemon's namespace",
    );
  const waitTimeoutMs =
    kind === "report"
      ? parseDurationMs("--timeout", values.timeout ?? timeout)
      : parseSeconds("--timeout", values.timeout ?? timeout) * 1_000;
  const requestMs = parseDurationMs(
    "--request-timeout",
    values["request-timeout"] ?? DEFAULT_REQUEST_TIMEOUT[kind],
  );
  const requestTimeoutMs = kind === "report" ? Math.min(requestMs, waitTimeoutMs) : requestMs;
  return {
    contexts: contexts === undefined ? [context] : parseNames("--contexts", contexts),
    patterns: contexts?.some(isPattern) ? contexts : undefined,
    namespace: namespace ?? alias,
    statusPort: parsePort("--status-port", values["status-port"] ?? String(DEFAULT_STATUS_PORT)),
    requestTimeoutMs,
    daemonTimeoutMs:
      values["request-timeout"] === undefined
        ? Math.min(requestTimeoutMs, DAEMON_TIMEOUT_MS)
        : requestTimeoutMs,
    kubeconfig: values.kubeconfig || undefined,
    waitTimeoutMs,
  };
}

/** Reads the kubeconfig only if necessary, because a command that runs in a pod has no kubectl. */
async function selectContexts(
  { contexts, patterns, kubeconfig, requestTimeoutMs }: Omit<SessionOptions, "signal">,
  wantsAll = false,
): Promise<SessionOptions["contexts"]> {
  if (!wantsAll && patterns === undefined) return contexts;
  const known = await new Kubectl("", { kubeconfig, timeoutMs: requestTimeoutMs }).listContexts();
  if (known.length === 0) throw usageError(missingKubeconfigText() ?? "The kubeconfig has no contexts");
  return patterns === undefined ? known : expandContexts(patterns, known);
}

/** Makes child processes, such as the program of `game-day --faults`, use the file of `--kubeconfig`. */
function setKubeconfigVariable(kubeconfig: string | undefined): Disposable | undefined {
  if (kubeconfig === undefined) return undefined;
  const before = process.env.KUBECONFIG;
  process.env.KUBECONFIG = kubeconfig;
  return {
    [Symbol.dispose]() {
      if (before === undefined) delete process.env.KUBECONFIG;
      else process.env.KUBECONFIG = before;
    },
  };
}

/** An error of the language, such as a TypeError, is a bug: its stack belongs in the bug report. */
function errorLines(error: unknown, namesContext: boolean): readonly string[] {
  if (error instanceof TypeError || error instanceof ReferenceError) return String(error.stack).split("\n");
  if (namesContext && error instanceof ApiError && error.context)
    return [`${error.context}: ${oneLine(error)}`];
  return [oneLine(error), ...(error instanceof CommandError ? error.details : [])];
}

/**
 * Returns an AbortSignal that fires on SIGINT, SIGTERM and SIGHUP, so that the command can clean up. If the same signal arrives a
 * second time, it ends the process. A report also ends when its output is closed. A task continues, so that it is not left half done.
 */
function watchInterruptions(
  kind: CommandKind,
): Disposable & { readonly signal: AbortSignal; readonly signalName: NodeJS.Signals } {
  const interrupted = new AbortController();
  let signalName: NodeJS.Signals = "SIGPIPE";
  const abort = () => interrupted.abort();
  const onSignal = (name: NodeJS.Signals) => {
    signalName = name;
    abort();
  };
  const names = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  for (const name of names) process.once(name, onSignal);
  if (kind === "report") process.stdout.on("error", abort);
  return {
    signal: interrupted.signal,
    get signalName() {
      return signalName;
    },
    [Symbol.dispose]() {
      for (const name of names) process.off(name, onSignal);
      process.stdout.off("error", abort);
    },
  };
}
