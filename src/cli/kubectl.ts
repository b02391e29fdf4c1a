import { existsSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter } from "node:path";
import { kubeconfigFiles } from "../kubernetes/client/kubeconfig.ts";
import { DaemonError, messageOf } from "../model/errors.ts";
import { hasLoginFailed } from "../setup/api-error.ts";
import { FIELD_MANAGER, ObjectApi } from "../setup/object-api.ts";
import type { KubeObject } from "../setup/object-types.ts";
import { unknownContextText } from "./common/context-patterns.ts";
import { hasTerminal } from "./output.ts";
import { kubectlError } from "./transport/kubectl-errors.ts";
import { KubectlProcess, TimeoutError, withTerminal } from "./transport/kubectl-process.ts";
import { KubectlTransport } from "./transport/kubectl-transport.ts";

export interface KubectlOptions {
  /** Time limit of each call. */
  readonly timeoutMs?: number;
  readonly kubeconfig?: string | undefined;
  /** Fires when the user interrupts the command. */
  readonly signal?: AbortSignal;
  /** Receives a line for each failed read that the command tolerates. */
  readonly onSkipped?: (notice: string) => void;
}

interface ServeOptions {
  /** Cancels only the start. */
  readonly signal?: AbortSignal;
  /** A temporary folder of the server, to remove if the command is killed. */
  readonly folder?: string;
}

/** A process of kubectl that listens at `address` until it is disposed of. */
export interface KubectlServer {
  readonly process: KubectlProcess;
  readonly address: string;
}

/** Minor version of the oldest supported Kubernetes release. */
export const MIN_KUBERNETES_MINOR = 25;
const DEFAULT_TIMEOUT_MS = 120_000;

const MANAGER_FLAG = `--field-manager=${FIELD_MANAGER}`;
const STDIN_FLAG = "--filename=-";
const UNKNOWN_CONTEXT =
  /context ".+" does not exist|cannot locate context|context was not found for specified context/;

/**
 * Returns an error message if no kubeconfig file exists, because `kubectl config` treats a missing file as an empty one. This also covers
 * `--kubeconfig`, because the command has already copied that flag to the variable KUBECONFIG.
 */
export function missingKubeconfigText(): string | undefined {
  const files = kubeconfigFiles(process.env);
  return files.some(existsSync) ? undefined : `The kubeconfig ${files.join(delimiter)} does not exist`;
}

/** Runs kubectl for one context, with the logins, proxies and permissions of the user. */
export class Kubectl implements AsyncDisposable {
  readonly context: string;
  /** Reads and writes objects. Its first request starts a process, which ends with the disposal of this object. */
  readonly api: ObjectApi;
  readonly #timeoutMs: number;
  readonly #flags: readonly string[];
  /** Set once a login has failed without the terminal. */
  #needsTerminal = false;
  #server: string | undefined;

  /** With an empty `context`, kubectl uses the current one. */
  constructor(
    context: string,
    { timeoutMs = DEFAULT_TIMEOUT_MS, kubeconfig, signal, onSkipped }: KubectlOptions = {},
  ) {
    this.context = context;
    this.#timeoutMs = timeoutMs;
    this.#flags = [
      ...(context === "" ? [] : [`--context=${context}`]),
      // The flag takes precedence over a wrapper's own default. A list of files works only in KUBECONFIG, which Session sets.
      ...(kubeconfig === undefined || kubeconfig.includes(delimiter) ? [] : [`--kubeconfig=${kubeconfig}`]),
    ];
    this.api = new ObjectApi(new KubectlTransport(this, timeoutMs, signal), { context, onSkipped });
  }

  /** Opens the named context, or the current one. */
  static async open(context: string | undefined, options: KubectlOptions = {}): Promise<Kubectl> {
    return new Kubectl(context ?? (await new Kubectl("", options).#readCurrentContext()), options);
  }

  /**
   * Runs what {@link api} cannot do, such as `logs`.
   * If the login fails and the user has a terminal, the call is repeated with it: a login plugin may have to ask for a code.
   * @param input is read by `--filename=-`
   * @returns standard output
   * @throws ApiError with kubectl's message
   */
  async run(args: readonly string[], input?: string): Promise<string> {
    if (!this.#needsTerminal) {
      try {
        return await this.#execute(args, false, input);
      } catch (error) {
        if (!this.offerTerminal(error)) throw error;
      }
    }
    if (input === undefined) return withTerminal(() => this.#execute(args, true));
    // Standard input belongs to the login now, so the input must be in a file.
    using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-`);
    const file = `${folder.path}/input.json`;
    writeFileSync(file, input);
    const withFile = args.map((arg) => (arg === STDIN_FLAG ? `--filename=${file}` : arg));
    return await withTerminal(() => this.#execute(withFile, true));
  }

  /** After a failed login, later processes get the user's terminal. @returns whether the call should be repeated with it */
  offerTerminal(error: unknown): boolean {
    if (!hasTerminal() || !hasLoginFailed(error)) return false;
    this.#needsTerminal = true;
    return true;
  }

  /**
   * Starts `kubectl proxy` or `kubectl port-forward`.
   * @param listening matches the line that reports the start; its group is the address
   */
  serve(
    args: readonly string[],
    listening: RegExp,
    { signal, folder }: ServeOptions,
  ): Promise<KubectlServer> {
    return this.#withTimeLimit(async (timeout) => {
      const start = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
      start.throwIfAborted();
      const process = new KubectlProcess([...this.#flags, ...args], { readsTerminal: this.#needsTerminal });
      process.endWithCommand(folder);
      const stop = () => process[Symbol.dispose]();
      start.addEventListener("abort", stop);
      const address = await process
        .untilListening(listening)
        .finally(() => start.removeEventListener("abort", stop));
      if (address !== undefined) return { process, address };
      if (this.#isContextUnknown(process.stderr)) throw await this.#unknownContextError();
      const command = `kubectl ${args.find((arg) => !arg.startsWith("-"))}`;
      throw timeout.aborted
        ? new TimeoutError(command, this.#timeoutMs)
        : kubectlError(command, process.stderr, this.context);
    });
  }

  /** The URL of the API server. */
  async server(): Promise<string> {
    this.#server ??= await this.#readConfig("{.clusters[0].cluster.server}");
    return this.#server;
  }

  /** Creates or changes objects by server-side apply. Fields that an earlier call set and this call omits are removed. */
  async apply(objects: readonly KubeObject[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items: objects });
    await this.run(["apply", "--server-side", "--force-conflicts", MANAGER_FLAG, STDIN_FLAG], list);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.api[Symbol.asyncDispose]();
  }

  /** The namespace in which kubectl works without `--namespace`. */
  async defaultNamespace(): Promise<string> {
    return (await this.#readConfig("{.contexts[0].context.namespace}")) || "default";
  }

  /** The names of all contexts of the kubeconfig. */
  async listContexts(): Promise<readonly string[]> {
    const names = await this.#execute(["config", "get-contexts", "--output=name"], false);
    return names.split("\n").filter((name) => name !== "");
  }

  /** `kubectl config current-context` would ignore a `--context` that a wrapper adds, and so name another cluster. */
  async #readCurrentContext(): Promise<string> {
    try {
      return await this.#readConfig("{.current-context}");
    } catch (error) {
      if (!messageOf(error).includes("current-context must exist")) throw error;
      const message =
        missingKubeconfigText() ?? "The kubeconfig has no current context: name one with --context";
      throw new DaemonError("API_REFUSED", message);
    }
  }

  /** Reads a field from the part of the kubeconfig that kubectl uses. */
  async #readConfig(jsonPath: string): Promise<string> {
    return (
      await this.#execute(["config", "view", "--minify", `--output=jsonpath=${jsonPath}`], false)
    ).trim();
  }

  /** Runs work that can lead to a login. If the login needs the terminal, the work waits for its turn, and has no time limit. */
  #withTimeLimit<T>(work: (timeout: AbortSignal) => Promise<T>): Promise<T> {
    if (!this.#needsTerminal) return work(AbortSignal.timeout(this.#timeoutMs));
    return withTerminal(() => work(new AbortController().signal));
  }

  #isContextUnknown(stderr: string): boolean {
    return this.context !== "" && UNKNOWN_CONTEXT.test(stderr);
  }

  async #unknownContextError(): Promise<DaemonError> {
    const known = await this.listContexts();
    const missing = known.length === 0 ? missingKubeconfigText() : undefined;
    return new DaemonError("API_REFUSED", missing ?? unknownContextText(this.context, known));
  }

  async #execute(args: readonly string[], readsTerminal: boolean, input?: string): Promise<string> {
    const all = [...this.#flags, ...args];
    let hasTimedOut = false;
    using _ = setTimeout(() => {
      if (process.isPrompting) return;
      hasTimedOut = true;
      process[Symbol.dispose]();
    }, this.#timeoutMs);
    const process = new KubectlProcess(all, { readsTerminal, input });
    const status = await process.ended;
    // A wrapper can end with status 0 when the time limit stops its child. The output is incomplete then.
    if (status === 0 && !hasTimedOut) return process.stdout;
    if (this.#isContextUnknown(process.stderr) && args[1] !== "get-contexts")
      throw await this.#unknownContextError();
    // For a request of `api`, the error gets the name of the object instead of its path.
    const command = args[1]?.startsWith("--raw=") ? "kubectl" : `kubectl ${all.join(" ")}`;
    if (hasTimedOut) throw new TimeoutError(command, this.#timeoutMs);
    throw kubectlError(command, process.stderr || `exit status ${status}`, this.context);
  }
}
