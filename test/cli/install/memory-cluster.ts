import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import type { TestContext } from "node:test";
import tty from "node:tty";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { Session } from "../../../src/cli/common/session.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { KubectlTransport } from "../../../src/cli/transport/kubectl-transport.ts";
import { CLI_COMMAND } from "../../../src/config/command-names.ts";
import { withSummary } from "../../../src/http/status/status-summary.ts";
import type { StatusDocument } from "../../../src/http/status/status-text.ts";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../src/kubernetes/client/response.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { isUnsupported } from "../../../src/model/supported-versions.ts";
import { AS_METADATA, AS_TABLE } from "../../../src/setup/object-api.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { fields, text } from "../../../src/text/json.ts";
import { causeway } from "../../support/run-command.ts";
import { NOT_FOUND, type Reply, requestLine, responseOf } from "../common/fake-api.ts";
import { mockHostLookups } from "../common/host-lookups.ts";
import { MemoryObjects } from "./memory-objects.ts";

export const ROLLED_OUT = { replicas: 2, updatedReplicas: 2, availableReplicas: 2 };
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
  /** The requests that contain a key get its reply. */
  readonly refusals = new Map<string, Reply>();
  /** The kinds that the user may create, as `GROUP/RESOURCE`. */
  creatable = /^admissionregistration\.k8s\.io\/validatingadmissionpolic(ies|ybindings)$/;
  /** The status that `apply` gives a Deployment. */
  rollout: object = ROLLED_OUT;
  /** The log of every pod. */
  log = "";
  /** The daemon's responses, by path and query. */
  readonly responses = new Map<string, object>();
  /** The answer of a user at a terminal; undefined if there is no terminal. */
  consents: boolean | undefined;
  readonly questions: string[] = [];
  /** The IPv4 addresses of host names. */
  readonly hosts: Map<string, readonly string[]>;

  constructor(t: TestContext) {
    super();
    const { mock } = t;
    this.hosts = mockHostLookups(t);
    mock.method(Kubectl.prototype, "run", async (args: readonly string[], input = "") =>
      this.#kubectl(args, input),
    );
    mock.method(KubectlTransport.prototype, "request", async (request: ApiRequest) => this.#request(request));
    mock.method(DaemonClient.prototype, "statusOfAnyVersion", async () => this.#respond("/status"));
    const readStatus = async (): Promise<object> => {
      const status = this.#respond("/status");
      return isUnsupported(text(fields(fields(status).self).version))
        ? fail("The daemon is too old")
        : status;
    };
    mock.method(DaemonClient.prototype, "members", readStatus);
    mock.method(DaemonClient.prototype, "summary", async () =>
      withSummary((await readStatus()) as StatusDocument),
    );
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

  #request(request: ApiRequest): ApiResponse {
    const { method, path, query, body, accept } = request;
    for (const [words, reply] of this.refusals)
      if (requestLine(request, "east").includes(words)) return responseOf(reply);
    if (path === "/version") return responseOf({ minor: "34", gitVersion: "v1.34.3" });
    if (path === "/apis/admissionregistration.k8s.io/v1")
      return responseOf({ resources: [{ name: "validatingadmissionpolicybindings" }] });
    if (path.endsWith("/selfsubjectaccessreviews")) {
      const { group, resource } = fields(fields(fields(body).spec).resourceAttributes);
      return responseOf({ status: { allowed: this.creatable.test(`${text(group)}/${text(resource)}`) } });
    }
    if (path.includes("/secrets"))
      assert.ok(accept === AS_METADATA || accept === AS_TABLE, "keys stay in the cluster");
    if (method === "PATCH") this.patch(path, fields(body));
    if (method === "DELETE") this.delete(path, fields(body).propagationPolicy === "Foreground");
    const found = this.read(path, query?.labelSelector);
    if (found === undefined) return NOT_FOUND.response;
    return { status: 200, body: accept === AS_TABLE ? tableOf(found) : structuredClone(found) };
  }

  #kubectl([verb]: readonly string[], input: string): string {
    if (verb === "logs") return this.log;
    assert.equal(verb, "apply");
    for (const object of JSON.parse(input).items)
      this.apply(object.kind === "Deployment" ? { ...object, status: this.rollout } : object);
    return "";
  }
}

function tableOf(found: object): object {
  const objects = ("items" in found ? found.items : [found]) as readonly KubeObject[];
  return {
    kind: "Table",
    rows: objects.map(({ metadata, type }) => ({ cells: [metadata.name, text(type)] })),
  };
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
