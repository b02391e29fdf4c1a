import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter } from "node:path";
import { DaemonError, messageOf } from "../model/errors.ts";
import { FIELD_MANAGER, ObjectApi } from "../setup/object-api.ts";
import type { KubeObject } from "../setup/object-types.ts";
import { unknownContextText } from "./common/context-patterns.ts";
import { KubectlProcess } from "./kubectl-process.ts";
import { KubectlProxy } from "./kubectl-proxy.ts";
import { hasTerminal } from "./output.ts";

export interface KubectlOptions {
  /** Time limit of each call. */
  readonly timeoutMs?: number;
  readonly kubeconfig?: string | undefined;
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
const LOGIN_FAILED = /getting credentials|interactive mode|You must be logged in/;

/** Calls that read from the terminal run one after the other, so that the user's input reaches the login that asked for it. */
let terminalQueue: Promise<unknown> = Promise.resolve();

/** Runs kubectl for one context, with the logins, proxies and permissions of the user. */
export class Kubectl implements AsyncDisposable {
  readonly context: string;
  /** Reads and writes objects by their paths. Its first request starts a process, which ends with the disposal of this object. */
  readonly api: ObjectApi;
  readonly #timeoutMs: number;
  readonly #flags: readonly string[];
  /** Set once a login has failed without the terminal. */
  #needsTerminal = false;
  #rawPrefix: Promise<string> | undefined;
  #server: Promise<string> | undefined;

  /** With an empty `context`, kubectl uses the current one. */
  constructor(context: string, { timeoutMs = DEFAULT_TIMEOUT_MS, kubeconfig }: KubectlOptions = {}) {
    this.context = context;
    this.#timeoutMs = timeoutMs;
    this.#flags = [
      ...(context === "" ? [] : [`--context=${context}`]),
      // The flag takes precedence over a wrapper's own default. A list of files works only in KUBECONFIG, which Session sets.
      ...(kubeconfig === undefined || kubeconfig.includes(delimiter) ? [] : [`--kubeconfig=${kubeconfig}`]),
    ];
    this.api = new ObjectApi(new KubectlProxy(this, timeoutMs));
  }

  /** Opens the named context, or the current one. */
  static async open(context: string | undefined, options: KubectlOptions = {}): Promise<Kubectl> {
    return new Kubectl(context ?? (await new Kubectl("", options).#readCurrentContext()), options);
  }

  /**
   * If the login fails and the user has a terminal, the call is repeated with it: a login plugin may have to ask for a code.
   * @param input is read by `--filename=-`
   * @returns standard output
   * @throws DaemonError API_REFUSED with kubectl's message
   */
  async run(args: readonly string[], input?: string): Promise<string> {
    if (!this.#needsTerminal) {
      try {
        return await this.#execute(args, false, input);
      } catch (error) {
        if (!hasTerminal() || !hasLoginFailed(error)) throw error;
        this.#needsTerminal = true;
      }
    }
    // Standard input belongs to the login now, so the input must be in a file.
    using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-`);
    const file = `${folder.path}/input.json`;
    writeFileSync(file, input ?? "");
    const withFile = args.map((arg) => (arg === STDIN_FLAG ? `--filename=${file}` : arg));
    return await withTerminal(() => this.#execute(withFile, true));
  }

  /**
   * Starts `kubectl proxy` or `kubectl port-forward`.
   * @param listening matches the line that reports the start; its group is the address
   * @param signal cancels only the start
   */
  serve(args: readonly string[], listening: RegExp, signal?: AbortSignal): Promise<KubectlServer> {
    return this.withTimeLimit(this.#timeoutMs, async (timeout) => {
      const start = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
      start.throwIfAborted();
      const process = new KubectlProcess([...this.#flags, ...args], { readsTerminal: this.#needsTerminal });
      const stop = () => process[Symbol.dispose]();
      start.addEventListener("abort", stop);
      const address = await process
        .untilListening(listening)
        .finally(() => start.removeEventListener("abort", stop));
      if (address !== undefined) return { process, address };
      if (this.#isContextUnknown(process.stderr)) throw await this.#unknownContextError();
      const name = args.find((arg) => !arg.startsWith("-"));
      throw new DaemonError(
        "API_REFUSED",
        `kubectl ${name}: ${timeout.aborted ? `no response within ${this.#timeoutMs / 1_000}s` : process.stderr}`,
      );
    });
  }

  /** Runs work that can lead to a login. If the login needs the terminal, the work waits for its turn, and has no time limit. */
  withTimeLimit<T>(timeoutMs: number, work: (timeout: AbortSignal) => Promise<T>): Promise<T> {
    if (!this.#needsTerminal) return work(AbortSignal.timeout(timeoutMs));
    return withTerminal(() => work(new AbortController().signal));
  }

  async getRaw(path: string): Promise<string> {
    this.#rawPrefix ??= this.#findRawPrefix();
    return this.run(["get", `--raw=${await this.#rawPrefix}${path}`]);
  }

  /**
   * Returns the path in the server's URL if `kubectl get --raw` ignores it, as it does before 1.34
   * (https://github.com/kubernetes/kubernetes/pull/131165). With Rancher, it would then read the management cluster.
   */
  async #findRawPrefix(): Promise<string> {
    const server = await this.server();
    // kubectl also accepts `HOST:PORT`, in which a URL parser would take the port for the path.
    const prefix = server.includes("://") ? (URL.parse(server)?.pathname.replace(/\/$/, "") ?? "") : "";
    if (prefix === "") return "";
    const [, minor] = /\bv1\.(\d+)\./.exec(await this.run(["version", "--client"])) ?? [];
    return Number(minor) < 34 ? prefix : "";
  }

  /** The URL of the API server; empty if the kubeconfig has none for this context. */
  server(): Promise<string> {
    this.#server ??= this.#readConfig("{.clusters[0].cluster.server}").catch(() => "");
    return this.#server;
  }

  /** @returns undefined if the object, or its kind, does not exist */
  async get<T extends KubeObject>(
    resource: string,
    name: string,
    namespace?: string,
  ): Promise<T | undefined> {
    const scope = namespace === undefined ? [] : [`--namespace=${namespace}`];
    try {
      const text = await this.run(["get", resource, name, ...scope, "--ignore-not-found", "--output=json"]);
      return text === "" ? undefined : (JSON.parse(text) as T);
    } catch (error) {
      if (isUnknownKind(error)) return undefined;
      throw error;
    }
  }

  async list<T extends KubeObject>(
    resource: string,
    namespace?: string,
    selector?: string,
  ): Promise<readonly T[]> {
    const scope = [
      ...(namespace === undefined ? [] : [`--namespace=${namespace}`]),
      ...(selector === undefined ? [] : [`--selector=${selector}`]),
    ];
    const { items } = JSON.parse(await this.run(["get", resource, ...scope, "--output=json"])) as {
      readonly items: readonly T[];
    };
    return items;
  }

  /**
   * Returns the named objects with their field managers, and omits missing ones.
   * @param names two or more, such as `configmap/coredns`
   */
  async getAll<T extends KubeObject>(names: readonly string[], namespace: string): Promise<readonly T[]> {
    const text = await this.run([
      "get",
      ...names,
      `--namespace=${namespace}`,
      "--show-managed-fields",
      "--ignore-not-found",
      "--output=json",
    ]);
    return text === "" ? [] : (JSON.parse(text) as { readonly items: readonly T[] }).items;
  }

  async merge(resource: string, name: string, patch: object): Promise<void> {
    await this.run([
      "patch",
      resource,
      name,
      "--type=merge",
      `--patch=${JSON.stringify(patch)}`,
      MANAGER_FLAG,
    ]);
  }

  /** @param change `KEY=VALUE`, or `KEY-` to remove the annotation */
  async annotate(resource: string, name: string, namespace: string, change: string): Promise<void> {
    await this.run([
      "annotate",
      "--overwrite",
      resource,
      name,
      `--namespace=${namespace}`,
      change,
      MANAGER_FLAG,
    ]);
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
      throw new DaemonError("API_REFUSED", "The kubeconfig has no current context: name one with --context");
    }
  }

  /** Reads a field from the part of the kubeconfig that kubectl uses. */
  async #readConfig(jsonPath: string): Promise<string> {
    return (
      await this.#execute(["config", "view", "--minify", `--output=jsonpath=${jsonPath}`], false)
    ).trim();
  }

  #isContextUnknown(stderr: string): boolean {
    return this.context !== "" && UNKNOWN_CONTEXT.test(stderr);
  }

  async #unknownContextError(): Promise<DaemonError> {
    return new DaemonError("API_REFUSED", unknownContextText(this.context, await this.listContexts()));
  }

  async #execute(args: readonly string[], readsTerminal: boolean, input?: string): Promise<string> {
    const all = [...this.#flags, ...args];
    let hasTimedOut = false;
    using timer = setTimeout(() => {
      hasTimedOut = true;
      process[Symbol.dispose]();
    }, this.#timeoutMs);
    const process = new KubectlProcess(all, { readsTerminal, input, onPrompt: () => clearTimeout(timer) });
    const status = await process.ended;
    // A wrapper can end with status 0 when the time limit stops its child. The output is incomplete then.
    if (status === 0 && !hasTimedOut) return process.stdout;
    if (this.#isContextUnknown(process.stderr) && args[1] !== "get-contexts")
      throw await this.#unknownContextError();
    // If the server has not answered, it does not matter which path was requested.
    const isPathIrrelevant = args[1]?.startsWith("--raw=") && !process.stderr.includes("Error from server");
    const command = isPathIrrelevant ? "kubectl" : `kubectl ${all.join(" ")}`;
    if (hasTimedOut)
      throw new DaemonError("API_UNAVAILABLE", `${command}: no answer within ${this.#timeoutMs / 1_000} s`);
    throw new DaemonError("API_REFUSED", `${command}: ${process.stderr || `exit status ${status}`}`);
  }
}

/** Reads a path of the Kubernetes API. Unlike `kubectl get KIND`, this needs no discovery requests. */
export async function readApi<T>(kubectl: Kubectl, path: string): Promise<T> {
  return JSON.parse(await kubectl.getRaw(path)) as T;
}

/**
 * Like {@link readApi}. Other errors, such as a timeout, are thrown, because they do not show that the object is missing.
 * @returns undefined if the object does not exist, or the user may not read it
 */
export function readOptionalApi<T>(kubectl: Kubectl, path: string): Promise<T | undefined> {
  return readApi<T>(kubectl, path).catch((error: unknown) => {
    if (/Error from server \((NotFound|Forbidden)\)/.test(messageOf(error))) return undefined;
    throw error;
  });
}

/** Whether the user may create objects of a kind. `kubectl auth can-i` would not do: it has the same exit status for "no" and for an error. */
export async function mayCreate(kubectl: Kubectl, kind: string, namespace?: string): Promise<boolean> {
  const [name = "", subresource] = kind.split("/");
  const [resource, ...group] = name.split(".");
  const review = {
    apiVersion: "authorization.k8s.io/v1",
    kind: "SelfSubjectAccessReview",
    spec: {
      resourceAttributes: { verb: "create", group: group.join("."), resource, subresource, namespace },
    },
  };
  const args = ["create", "--validate=false", "--output=jsonpath={.status.allowed}", "--filename=-"];
  return (await kubectl.run(args, JSON.stringify(review))) === "true";
}

/** Whether RBAC has refused a request. */
export function isForbidden(error: unknown): boolean {
  return / is forbidden: User /.test(messageOf(error));
}

export function hasLoginFailed(error: unknown): boolean {
  return LOGIN_FAILED.test(messageOf(error));
}

export function isUnknownKind(error: unknown): boolean {
  return error instanceof DaemonError && error.message.includes("the server doesn't have a resource type");
}

function withTerminal<T>(work: () => Promise<T>): Promise<T> {
  const result = terminalQueue.then(work);
  terminalQueue = result.catch(() => undefined);
  return result;
}
