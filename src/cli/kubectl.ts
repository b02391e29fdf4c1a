import { execFile } from "node:child_process";
import { DaemonError } from "../model/errors.ts";

export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly resourceVersion?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [field: string]: unknown;
}

export const NAMESPACE = "causeway-system";
/** Minor version of the oldest supported Kubernetes release. */
export const MIN_KUBERNETES_MINOR = 25;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;
const DEFAULT_TIMEOUT_MS = 120_000;
const FIELD_MANAGER = "causeway-cli";

/** Runs kubectl for one context, with the logins, proxies and permissions of the user. */
export class Kubectl {
  readonly context: string;
  readonly #timeoutMs: number;

  private constructor(context: string, timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
    this.context = context;
  }

  /** Opens the named context, or the current one. `timeoutMs` limits each call of kubectl. */
  static async open(context: string | undefined, { timeoutMs = DEFAULT_TIMEOUT_MS } = {}): Promise<Kubectl> {
    return new Kubectl(
      context ?? (await execute(["config", "current-context"], timeoutMs)).trim(),
      timeoutMs,
    );
  }

  /**
   * @returns standard output
   * @throws DaemonError API_REFUSED with kubectl's message
   */
  run(args: readonly string[], input?: string): Promise<string> {
    return execute([`--context=${this.context}`, ...args], this.#timeoutMs, input);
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

  async list<T extends KubeObject>(resource: string): Promise<readonly T[]> {
    const { items } = JSON.parse(await this.run(["get", resource, "--output=json"])) as {
      readonly items: readonly T[];
    };
    return items;
  }

  /**
   * Returns the named objects, and omits missing ones.
   * @param names two or more, such as `configmap/coredns`
   */
  async getAll<T extends KubeObject>(names: readonly string[], namespace: string): Promise<readonly T[]> {
    const text = await this.run([
      "get",
      ...names,
      `--namespace=${namespace}`,
      "--ignore-not-found",
      "--output=json",
    ]);
    return text === "" ? [] : (JSON.parse(text) as { readonly items: readonly T[] }).items;
  }

  async merge(resource: string, name: string, patch: object): Promise<void> {
    await this.run(["patch", resource, name, "--type=merge", `--patch=${JSON.stringify(patch)}`]);
  }

  /** Creates or changes objects by server-side apply. Fields that an earlier call set and this call omits are removed. */
  async apply(objects: readonly KubeObject[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items: objects });
    const options = ["--server-side", "--force-conflicts", `--field-manager=${FIELD_MANAGER}`];
    await this.run(["apply", ...options, "--filename=-"], list);
  }
}

/** Reads a path of the Kubernetes API. Unlike `kubectl get KIND`, this needs no discovery requests. */
export async function readApi<T>(kubectl: Kubectl, path: string): Promise<T> {
  return JSON.parse(await kubectl.run(["get", `--raw=${path}`])) as T;
}

export function isUnknownKind(error: unknown): boolean {
  return error instanceof DaemonError && error.message.includes("the server doesn't have a resource type");
}

function execute(args: readonly string[], timeoutMs: number, input?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { encoding: "utf8", maxBuffer: MAX_OUTPUT_BYTES, timeout: timeoutMs } as const;
    const child = execFile("kubectl", [...args], options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (error.code === "ENOENT")
        reject(new DaemonError("CONFIG_INVALID", "This command needs kubectl in PATH"));
      else if (error.killed)
        reject(
          new DaemonError(
            "API_UNAVAILABLE",
            `kubectl ${args.join(" ")}: no answer within ${timeoutMs / 1_000} s`,
          ),
        );
      else {
        const message = `kubectl ${args.join(" ")}: ${stderr.trim() || error.message}`;
        reject(new DaemonError("API_REFUSED", message, { cause: error }));
      }
    });
    child.stdin?.on("error", () => {}); // kubectl can end without reading its input: the callback above gets its exit status.
    child.stdin?.end(input);
  });
}
