import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { debianPrograms } from "../../dns/reference/programs.ts";
import { run } from "../commands.ts";
import type { ClusterFacts } from "../harness/facts.ts";
import { ManagedProcess } from "../harness/processes.ts";
import { NODE_PREFIX } from "../harness/topology.ts";
import { log } from "../log.ts";

export const PARENT_ZONE = "example.com";
export const ZONE = `global.${PARENT_ZONE}`;
/** Address of the machine with Unbound and the clients. */
export const RESOLVER = "172.30.9.1";
const PARENT = "172.30.9.2";

export interface NameServer {
  /** A name in the parent zone. */
  readonly host: string;
  readonly address: string;
}

/**
 * Two machines beside the clusters, each a network namespace without a default route. One runs BIND, with a root zone of its
 * own and the parent zone. The other runs the clients and Unbound, whose only root hint is that BIND.
 */
export class OutsideNetwork implements AsyncDisposable {
  readonly #parts = new AsyncDisposableStack();
  /** Prefix of the names of the run's network namespaces. */
  readonly #prefix: string;
  readonly #folder: string;
  #resolver: ManagedProcess | undefined;

  constructor({ nodes: [node], folder }: ClusterFacts) {
    this.#prefix = node!.namespace.slice(0, -node!.name.length);
    this.#folder = join(folder, "outside");
    mkdirSync(this.#folder, { recursive: true });
  }

  /** Creates both machines, and starts BIND. The parent zone delegates {@link ZONE} to these name servers. */
  async start(nameServers: readonly NameServer[]): Promise<void> {
    const { named, environment } = await debianPrograms(log);
    await this.#addMachine("parent", PARENT);
    await this.#addMachine("client", RESOLVER);
    this.#start(
      "parent",
      "named",
      [named, "-g", "-n", "1", "-c", this.#writeBindConfig(nameServers)],
      environment,
    );
  }

  /** Starts Unbound, or replaces it by one that has forgotten all answers and timeouts. */
  async startResolver(): Promise<void> {
    const { unbound, environment } = await debianPrograms(log);
    await this.#resolver?.[Symbol.asyncDispose]();
    this.#resolver = this.#start(
      "client",
      "unbound",
      [unbound, "-d", "-c", this.#writeUnboundConfig()],
      environment,
    );
  }

  /** Lets the clients reach a load balancer's address through a node. */
  async route(address: string, node: string): Promise<void> {
    await ip(`${this.#prefix}client`, `route add ${address} via ${node}`);
  }

  /** Runs `dig` on the clients' machine. @returns its output */
  dig(args: readonly string[]): Promise<string> {
    return run("ip", ["netns", "exec", `${this.#prefix}client`, "dig", "+tries=1", "+time=5", ...args]);
  }

  /** Starts a program on the clients' machine, until disposal. @returns the file with its output */
  startClient(command: readonly string[]): string {
    this.#start("client", "client", command, process.env);
    return join(this.#folder, "client.log");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  async #addMachine(name: string, address: string): Promise<void> {
    const [namespace, bridge] = [`${this.#prefix}${name}`, `${this.#prefix}net`];
    await run("ip", ["netns", "add", namespace]);
    this.#parts.defer(async () => {
      await run("ip", ["netns", "delete", namespace]);
    });
    await ip(namespace, `link add eth0 type veth peer name to-${name} netns ${bridge}`);
    await ip(bridge, `link set to-${name} master br0 up`);
    for (const command of [
      "link set lo up",
      "link set eth0 up",
      `address add ${address}/${NODE_PREFIX.IPv4} dev eth0`,
    ])
      await ip(namespace, command);
  }

  #start(
    machine: string,
    name: string,
    [program, ...args]: readonly string[],
    environment: NodeJS.ProcessEnv,
  ): ManagedProcess {
    const logFile = this.#write(`${name}.log`, "");
    const spec = {
      name,
      program: program!,
      args,
      namespace: `${this.#prefix}${machine}`,
      logFile,
      environment,
    };
    return this.#parts.use(new ManagedProcess(spec, ({ text }) => log(text)));
  }

  #writeBindConfig(nameServers: readonly NameServer[]): string {
    const apex = (server: string) => [
      "$TTL 3600",
      `@ SOA ${server} hostmaster 1 7200 1800 86400 60`,
      `@ NS ${server}`,
      `${server} A ${PARENT}`,
    ];
    const parentServer = `ns.${PARENT_ZONE}.`;
    const root = [...apex("root."), `${PARENT_ZONE}. NS ${parentServer}`, `${parentServer} A ${PARENT}`];
    const delegation = nameServers.flatMap(({ host, address }) => [
      `${ZONE}. NS ${host}.`,
      `${host}. A ${address}`,
    ]);
    const zone = (name: string, file: string, lines: readonly string[]) =>
      `zone "${name}" { type primary; file "${this.#write(file, `${lines.join("\n")}\n`)}"; };`;
    return this.#write(
      "named.conf",
      `options {
        directory "${this.#folder}"; pid-file none; session-keyfile none;
        listen-on { ${PARENT}; }; listen-on-v6 { none; };
        recursion no; dnssec-validation no; notify no;
      };
      controls { };
      ${zone(".", "root.zone", root)}
      ${zone(PARENT_ZONE, "parent.zone", [...apex(parentServer), ...delegation])}`,
    );
  }

  /** Timeouts, caching and QNAME minimisation have Unbound's defaults. Without the validator, no trust anchor is used. */
  #writeUnboundConfig(): string {
    const hints = this.#write("root.hints", `. 3600 NS root.\nroot. 3600 A ${PARENT}\n`);
    return this.#write(
      "unbound.conf",
      `server:
        interface: 127.0.0.1
        do-ip6: no
        module-config: "iterator"
        root-hints: "${hints}"
        directory: "${this.#folder}"
        username: ""
        chroot: ""
        pidfile: ""
        use-syslog: no
        log-servfail: yes
      `,
    );
  }

  #write(name: string, text: string): string {
    const file = join(this.#folder, name);
    writeFileSync(file, text);
    return file;
  }
}

function ip(namespace: string, command: string): Promise<string> {
  return run("ip", ["-n", namespace, ...command.split(" ")]);
}
