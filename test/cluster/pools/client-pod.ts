/**
 * Runs the clients of programs/ in a pod. Each program takes the names of its clients as arguments, and prints what results.ts reads.
 * `HOST` and `HEADLESS_HOST` name the service, and `RECIPE=true` selects the manual's settings. No client starts while `WAIT_FILE` exists.
 */
import { randomBytes } from "node:crypto";
import { commandsOf } from "../../clients/documents.ts";
import { isReady } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import { WAIT } from "../install/user.ts";
import { east, SHOP, shell } from "../kubelet/shop.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { deploymentOf, programs, TLS } from "./host-pods.ts";
import { SOURCES } from "./installed-programs.ts";
import { Results } from "./results.ts";
import { PAGE, SERVICES } from "./servers.ts";

/** This node has no agent. */
export const CLIENT_NODE = east.facts.nodes[1]!;
/** The nodes with the agent, by the mode of their kube-proxy. */
export const AGENT_NODES = {
  "agent, iptables": east.facts.nodes[0]!,
  "agent, nftables": east.facts.nodes[2]!,
};
export const SYSCTLS_PATCH = commandsOf(PAGE, "## Programs that you cannot change");

const COMMANDS = {
  go: programs.go,
  node: `${process.execPath} ${SOURCES}/clients-process.ts`,
  python: `${programs.python} ${SOURCES}/clients.py`,
  java: `${programs.java} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djavax.net.ssl.trustStore=${TLS.javaStore} -cp ${programs.javaClasses} Clients`,
};

/** The kind of each client, and the program that has it. */
const CLIENTS = {
  "new-connections": ["no pool", "go"],
  busy: ["no pool", "go"],
  "go-http1": ["requests", "go"],
  "go-http1-no-deadline": ["no deadline", "go"],
  "go-http2": ["requests", "go"],
  "grpc-go": ["requests", "go"],
  "grpc-go-xds": ["requests", "go"],
  fetch: ["requests", "node"],
  "grpc-js": ["requests", "node"],
  requests: ["requests", "python"],
  grpcio: ["requests", "python"],
  java: ["requests", "java"],
  "grpc-go-stream": ["stream", "go"],
  "grpc-go-xds-stream": ["stream", "go"],
  "grpc-js-stream": ["stream", "node"],
  "grpcio-stream": ["stream", "python"],
  "grpc-go-quiet-stream": ["quiet stream", "go"],
  "grpc-js-quiet-stream": ["quiet stream", "node"],
  "grpcio-quiet-stream": ["quiet stream", "python"],
  "go-http1-headless": ["headless", "go"],
  "grpc-go-headless": ["headless", "go"],
  psycopg: ["database", "python"],
} as const satisfies Record<string, readonly [string, keyof typeof COMMANDS]>;
export type Client = keyof typeof CLIENTS;
type Kind = (typeof CLIENTS)[Client][0];

export function clientsOf(...kinds: readonly Kind[]): readonly Client[] {
  return (Object.keys(CLIENTS) as Client[]).filter((client) => kinds.includes(CLIENTS[client][0]));
}

/** With `sysctls` or the agent, clients and servers have their defaults. With `client recipe`, only the servers have. */
export type Settings = "defaults" | "recipe" | "client recipe" | "sysctls" | keyof typeof AGENT_NODES;

let xdsBootstrap: Promise<string> | undefined;

/** Each scene has new pods, so it inherits no connection, and no entry of connection tracking. */
export class ClientPod implements AsyncDisposable {
  readonly settings: Settings;
  readonly clients: readonly Client[];
  /** Those of the current pod. */
  results: Results;
  readonly #deployment: string;
  #pod: string;

  private constructor(settings: Settings, clients: readonly Client[], deployment: string, pod: string) {
    this.settings = settings;
    this.clients = clients;
    this.results = new Results(east, SHOP, pod);
    this.#deployment = deployment;
    this.#pod = pod;
  }

  static async start(settings: Settings, clients: readonly Client[], waitFile = "/none"): Promise<ClientPod> {
    const name = `checkout-${randomBytes(4).toString("hex")}`;
    const service = settings === "recipe" ? SERVICES.recipe : SERVICES.defaults;
    xdsBootstrap ??= shell.run("causeway xds-bootstrap", east);
    const variables = {
      HOST: `${service}.${SHOP}.svc.clusterset.local`,
      HEADLESS_HOST: `${service}-headless.${SHOP}.svc.clusterset.local`,
      RECIPE: String(settings === "recipe" || settings === "client recipe"),
      WAIT_FILE: waitFile,
      GRPC_XDS_BOOTSTRAP_CONFIG: await xdsBootstrap,
      SSL_CERT_FILE: TLS.certificate,
      NODE_EXTRA_CA_CERTS: TLS.certificate,
      PGUSER: "postgres",
    };
    const commands = Array.from(
      Map.groupBy(clients, (client) => CLIENTS[client][1]),
      ([program, names]) => `${COMMANDS[program]} ${names.join(" ")} &`,
    );
    const script = [...commands, "wait"].join("\n");
    const node = new Map(Object.entries(AGENT_NODES)).get(settings) ?? CLIENT_NODE;
    const podSpec = { nodeName: node.name, terminationGracePeriodSeconds: 0 };
    await apply(east, [deploymentOf({ name, replicas: 0, script, variables, podSpec })]);
    if (settings === "sysctls") await shell.run(SYSCTLS_PATCH.replace("checkout", name), east);
    await east.api.merge(resourcePath("deployments", SHOP, name), { spec: { replicas: 1 } });
    return new ClientPod(settings, clients, name, await untilReadyPod(name));
  }

  async restart(): Promise<void> {
    await east.kubectl.ok(`-n ${SHOP} rollout restart deployment ${this.#deployment}`);
    this.#pod = await untilReadyPod(this.#deployment, this.#pod);
    this.results[Symbol.dispose]();
    this.results = new Results(east, SHOP, this.#pod);
  }

  async untilAnsweredBy({ id }: TestCluster): Promise<void> {
    for (const client of this.clients) await this.results.untilOutcome(client, id);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.results[Symbol.dispose]();
    await east.api.delete(resourcePath("deployments", SHOP, this.#deployment));
  }
}

/** @returns the name of a ready pod of the Deployment, other than `former` */
function untilReadyPod(deployment: string, former?: string): Promise<string> {
  const find = async (): Promise<string | undefined> => {
    const pods = await east.pods(SHOP, `app=${deployment}`);
    return pods.find((pod) => isReady(pod) && pod.metadata.name !== former)?.metadata.name;
  };
  return waitFor(deployment, find, WAIT);
}
