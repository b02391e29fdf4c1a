import type { ApiRequest } from "../../kubernetes/client/client.ts";
import type { ApiResponse } from "../../kubernetes/client/response.ts";
import { ApiError } from "../../setup/api-error.ts";
import { AS_METADATA, AS_TABLE, FIELD_MANAGER } from "../../setup/object-api.ts";
import type { Kubectl } from "../kubectl.ts";
import { parseBody, urlOf } from "./socket-request.ts";

const RAW_COMMANDS = { GET: "get", POST: "create", PUT: "replace", DELETE: "delete" } as const;
const API_PATH =
  /^\/(?:api|apis\/(?<group>[^/]+))\/[^/]+(?:\/namespaces\/(?<namespace>[^/]+))?\/(?<plural>[^/]+)(?:\/(?<name>[^/]+))?(?:\/(?<subresource>status))?$/;

/** Sends each request with a process of its own. It is the fallback if `kubectl proxy` cannot run. */
export class KubectlCalls {
  readonly #kubectl: Kubectl;
  readonly #whyNoProxy: string;
  #rawPrefix: string | undefined;

  constructor(kubectl: Kubectl, whyNoProxy: string) {
    this.#kubectl = kubectl;
    this.#whyNoProxy = whyNoProxy;
  }

  /** @throws ApiError also for a response with an error status */
  async request(request: ApiRequest): Promise<ApiResponse> {
    return { status: 200, body: await this.#send(request) };
  }

  async #send(request: ApiRequest): Promise<unknown> {
    const { method, path, body, accept, contentType } = request;
    const kubectl = this.#kubectl;
    if (accept === AS_METADATA)
      throw new ApiError(
        "needsProxy",
        `only kubectl proxy can leave its keys in the cluster, and it does not run (${this.#whyNoProxy})`,
      );
    if (accept === AS_TABLE) {
      const lines = (await kubectl.run(["get", ...targetOf(path), "--no-headers"])).match(/.+/g) ?? [];
      return { kind: "Table", rows: lines.map((line) => ({ cells: line.split(/ {3,}/) })) };
    }
    if (method === "PATCH") {
      const type = contentType === "application/json-patch+json" ? "json" : "merge";
      await kubectl.run([
        "patch",
        ...targetOf(path),
        `--type=${type}`,
        `--patch=${JSON.stringify(body)}`,
        `--field-manager=${FIELD_MANAGER}`,
      ]);
      return {};
    }
    this.#rawPrefix ??= await this.#findRawPrefix();
    const args = [RAW_COMMANDS[method], `--raw=${this.#rawPrefix}${urlOf(request)}`];
    const output = await (body === undefined
      ? kubectl.run(args)
      : kubectl.run([...args, "--filename=-"], JSON.stringify(body)));
    const parsed = parseBody(output);
    if (parsed === undefined) throw new ApiError("noAnswer", "the output of kubectl is not JSON");
    return parsed;
  }

  /**
   * Returns the path in the server's URL if `--raw` ignores it, as it does before kubectl 1.34
   * (https://github.com/kubernetes/kubernetes/pull/131165). With Rancher, it would then reach the management cluster.
   */
  async #findRawPrefix(): Promise<string> {
    const server = await this.#kubectl.server();
    // kubectl also accepts `HOST:PORT`, in which a URL parser would take the port for the path.
    const prefix = server.includes("://") ? (URL.parse(server)?.pathname.replace(/\/$/, "") ?? "") : "";
    if (prefix === "") return "";
    const [, minor] = /\bv1\.(\d+)\./.exec(await this.#kubectl.run(["version", "--client"])) ?? [];
    return Number(minor) < 34 ? prefix : "";
  }
}

/** The arguments with which kubectl names the object or the collection at a path. */
function targetOf(path: string): readonly string[] {
  const { group, namespace, plural = "", name, subresource } = API_PATH.exec(path)?.groups ?? {};
  return [
    group === undefined ? plural : `${plural}.${group}`,
    ...(name === undefined ? [] : [decodeURIComponent(name)]),
    ...(namespace === undefined ? [] : [`--namespace=${namespace}`]),
    ...(subresource === undefined ? [] : [`--subresource=${subresource}`]),
  ];
}
