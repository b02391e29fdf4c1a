import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import type { TestContext } from "node:test";
import tty from "node:tty";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { Session } from "../../../src/cli/common/session.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { KubectlProxy } from "../../../src/cli/kubectl-proxy.ts";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../src/kubernetes/client/response.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { CLI_COMMAND } from "../../../src/runtime/command-names.ts";
import { METADATA_ONLY } from "../../../src/setup/object-api.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { fields, text } from "../../../src/text/json.ts";
import { causeway } from "../../support/run-command.ts";
import { MemoryObjects } from "./memory-objects.ts";

export const OF_HELM = { metadata: { annotations: { "meta.helm.sh/release-name": "mcs" } } };

/**
 * Replaces kubectl, the daemon and all waits for one test, so that a command needs no process and no real time. The tests in
 * `clients/install` run the same commands with the real kubectl.
 */
export class MemoryCluster extends MemoryObjects {
  /** What the last command has waited for, with the time limit. */
  waits: string[] = [];
  /** The changes of the cluster while a command waits: one for each attempt. Without one, the wait times out. */
  whileWaiting: (() => void)[] = [];
  /** Calls and requests that contain a key fail with its message. */
  readonly refusals = new Map<string, string>();
  /** The kinds that the user may create, as `GROUP/RESOURCE`. */
  creatable = /^admissionregistration\.k8s\.io\/validatingadmissionpolic(ies|ybindings)$/;
  rollout = 'deployment "causeway" successfully rolled out\n';
  /** The log of every pod. */
  log = "";
  /** The daemon's responses, by path and query. */
  readonly responses = new Map<string, object>();
  /** The answer of a user at a terminal; undefined if there is no terminal. */
  consents: boolean | undefined;
  readonly questions: string[] = [];

  constructor(t: TestContext) {
    super();
    const { mock } = t;
    mock.method(Kubectl.prototype, "server", async () => "");
    mock.method(Kubectl.prototype, "run", async (args: readonly string[], input = "") =>
      this.#kubectl(args, input),
    );
    mock.method(KubectlProxy.prototype, "request", async (request: ApiRequest) => this.#request(request));
    mock.method(DaemonClient.prototype, "status", async () => this.#respond("/status"));
    mock.method(DaemonClient.prototype, "get", async (path: string) => ({
      status: 200,
      body: JSON.stringify(this.#respond(path)),
    }));
    mock.method(Session.prototype, "confirm", async (question: string) => {
      this.questions.push(question);
      return this.consents;
    });
    const wait = this.#wait.bind(this);
    const waitFor: Session["waitFor"] = function (this: Session, read, missingOf, timeoutMs) {
      return wait(read, missingOf, timeoutMs ?? this.options.waitTimeoutMs);
    };
    mock.method(Session.prototype, "waitFor", waitFor);
    mock.method(tty, "isatty", () => this.consents !== undefined);
    syncBuiltinESMExports();
    t.after(() => {
      mock.restoreAll();
      syncBuiltinESMExports();
    });
  }

  /**
   * Runs a command in the context east, and asserts its exit status and its lines: first those of standard output.
   * @param lines as for {@link assertLines}
   * @returns standard output
   */
  async expect(command: string, code: number, ...lines: readonly string[]): Promise<string> {
    this.waits = [];
    this.writes = [];
    const [name = "", ...args] = command.split(" ");
    const { stdout, stderr, code: actual } = await causeway(name, "--context=east", ...args);
    assertLines(args.includes("--output=json") ? stderr : stdout + stderr, lines);
    assert.equal(actual, code, stderr);
    return stdout;
  }

  /** Like {@link expect}, for a command that succeeds with `--output=json`. */
  async json(command: string, ...lines: readonly string[]): Promise<Record<string, unknown>> {
    return JSON.parse(await this.expect(`${command} --output=json`, 0, ...lines));
  }

  /** Adds a ServiceImport of the daemon. */
  addImport(name: string, ...exporters: readonly string[]): void {
    this.put(`ServiceImport/${name}`, {
      metadata: { namespace: "shop", labels: { "causeway.dev/managed-by": "causeway" } },
      status: { clusters: exporters.map((cluster) => ({ cluster })) },
    });
  }

  async #wait<T>(
    read: () => Promise<T>,
    missingOf: (result: T) => string | undefined,
    timeoutMs: number,
  ): Promise<T> {
    for (;;) {
      const result = await read();
      const missing = missingOf(result);
      if (missing === undefined) return result;
      this.waits.push(`${missing} (${timeoutMs / 1_000} s)`);
      const change = this.whileWaiting.shift();
      if (change === undefined) return result;
      change();
    }
  }

  #respond(path: string): object {
    return this.responses.get(path) ?? fail("The daemon does not answer");
  }

  #refuse(call: string): void {
    for (const [words, message] of this.refusals) if (call.includes(words)) fail(message);
  }

  #request({ method, path, query, body, accept }: ApiRequest): ApiResponse {
    this.#refuse(`${method} ${path}`);
    assert.match(path, /^\/api.*[^/]$/);
    if (path.includes("/secrets/")) assert.equal(accept, METADATA_ONLY.accept, "keys stay in the cluster");
    if (method === "PATCH") this.patch(path, fields(body));
    if (method === "DELETE") this.delete(path, fields(body).propagationPolicy === "Foreground");
    const found = this.read(path, query?.labelSelector);
    return { status: found === undefined ? 404 : 200, body: found };
  }

  #kubectl(args: readonly string[], input: string): string {
    const call = args.join(" ");
    this.#refuse(call);
    assert.ok(!args.includes(""), `kubectl refuses an empty argument: ${call}`);
    const flags = new Map(args.map((arg) => [arg.split("=")[0]!, arg.slice(arg.indexOf("=") + 1)]));
    const [verb, ...words] = args.filter((arg) => !arg.startsWith("-"));
    switch (verb) {
      case "get":
        return flags.has("--raw") ? JSON.stringify(this.#raw(flags.get("--raw")!)) : this.#get(words, flags);
      case "apply":
        for (const object of JSON.parse(input).items) this.apply(object);
        return "";
      case "delete":
        for (const object of this.#select(words, flags)) this.delete(this.pathOf(object));
        return "";
      case "logs":
        return this.log;
      case "create": {
        const { group, resource } = JSON.parse(input).spec.resourceAttributes;
        return String(this.creatable.test(`${group}/${resource}`));
      }
      default:
        assert.match(call, /^rollout status deployment\/causeway --namespace=\S+ --watch=false$/);
        return this.rollout;
    }
  }

  #raw(url: string): object {
    if (url === "/version") return { gitVersion: "v1.34.3" };
    const [path = "", query] = url.split("?");
    return (
      this.read(path, new URLSearchParams(query).get("labelSelector") ?? "") ??
      fail("Error from server (NotFound)")
    );
  }

  #get(words: readonly string[], flags: ReadonlyMap<string, string>): string {
    const items = this.#select(words, flags);
    if (flags.get("--output") !== "json")
      return items.map(({ metadata, type }) => `${metadata.name}   ${text(type)}\n`).join("");
    const isSingle = words.length === 2 && !words[0]!.includes("/");
    return JSON.stringify(isSingle ? items[0] : { items }) ?? "";
  }

  /** @param words `TYPE [NAME …]`, or `TYPE/NAME …` */
  #select(words: readonly string[], flags: ReadonlyMap<string, string>): readonly KubeObject[] {
    const [first = "", ...names] = words;
    if (first.includes("/")) return words.flatMap((word) => this.#select(word.split("/"), flags));
    const namespace = flags.has("--all-namespaces") ? undefined : (flags.get("--namespace") ?? "default");
    const all =
      this.list(first, namespace, flags.get("--selector")) ??
      fail(`the server doesn't have a resource type "${first}"`);
    const found = all.filter(({ metadata }) => names.length === 0 || names.includes(metadata.name));
    return found.length < names.length && !flags.has("--ignore-not-found")
      ? fail("Error from server (NotFound)")
      : found;
  }
}

/** Asserts all lines that are not empty, without their indentation. `…` stands for any text, and alone for any lines. */
export function assertLines(output: string, lines: readonly string[]): void {
  const actual = output.replaceAll(CLI_COMMAND, "causeway").replace(/^\s+/gm, "");
  const patterns = lines.map((line) =>
    line === "…"
      ? "(.*\n)*"
      : `${line
          .split("…")
          .map((part) => RegExp.escape(part))
          .join(".*")}\n`,
  );
  assert.ok(
    new RegExp(`^${patterns.join("")}$`).test(actual),
    `Expected:\n${lines.join("\n")}\nGot:\n${actual}`,
  );
}

function fail(message: string): never {
  throw new DaemonError("API_REFUSED", message);
}
