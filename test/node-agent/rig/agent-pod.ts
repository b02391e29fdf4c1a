import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { NODE_ENVIRONMENT, NODE_FLAGS } from "../../../src/demo/daemon-process.ts";
import { type ApiServer, startApiServer } from "../../../src/embedded-kubernetes/api/server.ts";
import { FAILED_ADDRESSES_NAME } from "../../../src/model/node-agent.ts";
import { fields, type JsonObject } from "../../../src/text/json.ts";
import { eventually } from "../../support/eventually.ts";
import type { Namespace } from "./namespace.ts";

const SOURCE = `${import.meta.dirname}/../../../src/cli/image-main.ts`;
const API_PORT = 6443;
const TOKEN = "token-of-the-agent";
/** Runs in a mount namespace of its own: adds a service account, and leaves only NET_ADMIN. */
const START_POD = `mount -n -t tmpfs pod /var/run
account=/var/run/secrets/kubernetes.io/serviceaccount
mkdir -p $account
echo "$TOKEN" > $account/token; echo "$CA" > $account/ca.crt; echo default > $account/namespace
exec setpriv --pdeathsig KILL --no-new-privs --bounding-set="$CAPABILITIES" "$@"`;

/** The node agent as its DaemonSet starts it, with an API server of its own. */
export class AgentPod implements AsyncDisposable {
  readonly logs: JsonObject[] = [];
  readonly api: ApiServer;
  readonly #node: Namespace;
  readonly #ca: string;
  #child: ChildProcess | undefined;

  static async create(node: Namespace): Promise<AgentPod> {
    // Some clusters have an intermediate CA, and no root in `ca.crt`.
    const authority = await (await createAuthority("Root")).issueAuthority("Tests");
    const { keyPem, certificatePem } = await authority.issueServer({ hosts: ["127.0.0.1"] });
    const tls = { key: keyPem, cert: certificatePem, ca: authority.certificatePem };
    const api = await startApiServer({ port: 0, tls, token: TOKEN, serviceCidrs: ["10.96.0.0/16"] });
    const proxy = createServer((socket) =>
      pipeline(socket, connect(api.port, "127.0.0.1"), socket, () => {}),
    );
    node.inside(() => proxy.listen(API_PORT).unref());
    return new AgentPod(node, api, tls.ca);
  }

  private constructor(node: Namespace, api: ApiServer, ca: string) {
    this.#node = node;
    this.api = api;
    this.#ca = ca;
  }

  get child(): ChildProcess {
    return this.#child!;
  }

  /** @returns its exit status */
  async run(variables: NodeJS.ProcessEnv = {}, program = SOURCE): Promise<unknown> {
    const ofPod = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: String(API_PORT) };
    const ofScript = { TOKEN, CA: this.#ca, CAPABILITIES: "-all,+net_admin" };
    const env = { ...process.env, ...NODE_ENVIRONMENT, ...ofPod, ...ofScript, ...variables };
    const args = [
      "--mount",
      "sh",
      "-ec",
      START_POD,
      "sh",
      process.execPath,
      ...NODE_FLAGS,
      program,
      "node-agent",
    ];
    const child = this.#node.inside(() =>
      spawn("unshare", args, { env, stdio: ["ignore", "pipe", "inherit"] }),
    );
    this.#child = child;
    this.logs.length = 0;
    createInterface(child.stdout).on("line", (line) => this.logs.push(fields(JSON.parse(line))));
    return (await once(child, "close"))[0];
  }

  async start(program?: string): Promise<void> {
    void this.run({}, program);
    await eventually("the agent logs a line", () => this.logs.length > 0);
    if (!this.lastLog("node agent is ready")) throw new Error(JSON.stringify(this.logs));
  }

  lastLog(message: string): JsonObject | undefined {
    return this.logs.findLast(({ msg }) => msg === message);
  }

  /** Writes the list as the leader does. */
  async list(addresses: readonly string[], ageMs = 0): Promise<void> {
    const data = { addresses: addresses.join("\n"), renewTime: new Date(Date.now() - ageMs).toISOString() };
    const url = `${this.api.url}/api/v1/namespaces/default/configmaps/${FAILED_ADDRESSES_NAME}?fieldManager=leader`;
    const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/apply-patch+yaml" };
    const configMap = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: FAILED_ADDRESSES_NAME },
      data,
    };
    const sent = request(url, {
      method: "PATCH",
      headers,
      ca: this.#ca,
      allowPartialTrustChain: true,
      agent: false,
    }).end(JSON.stringify(configMap));
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    if (response.resume().statusCode! >= 300)
      throw new Error(`Cannot write the list: ${response.statusCode}`);
  }

  async untilListed(count: number): Promise<void> {
    await eventually(
      `the agent has ${count} addresses`,
      () => this.lastLog("list changed")?.addresses === count,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.api[Symbol.asyncDispose]();
  }
}
