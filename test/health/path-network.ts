import type { Result } from "../../src/health/handshake/result.ts";
import { CLOSED_PORT } from "../../src/health/scopes.ts";
import { parseServiceName, type ServiceName } from "../../src/model/names.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import type { Endpoint } from "../../src/model/record.ts";
import type { Random } from "../../src/runtime/random.ts";
import { CART, makeEndpoint } from "../resolve/builders.ts";
import { between, pick } from "../sim/world/random.ts";
import { CHECK_PORT } from "./network.ts";

/** Each belongs to another tenant. */
export const PATH_SERVICES = [CART, parseServiceName("bank/db"), parseServiceName("blog/web")];
export const NODES = [0, 1, 2, 3];

/** Something that is wrong in west or on the way to it. */
export interface Trouble {
  readonly kind: "path" | "node" | "port" | "pod" | "policy" | "egress" | "checkPort" | "daemon" | "hang";
  readonly title: string;
  /** `service` is undefined for a daemon. */
  readonly affects: (address: HostPort, service: ServiceName | undefined) => boolean;
  readonly result: Result;
}

const HITS_CLIENTS: ReadonlySet<Trouble["kind"]> = new Set(["path", "node", "port", "pod", "hang"]);

/** The pods and daemons of west, and what really reaches them. Addresses are `10.2.NODE.NUMBER`. It knows nothing of the check. */
export class PathNetwork {
  troubles: readonly Trouble[] = [];
  daemons: readonly string[] = [];
  readonly pods = new Map<ServiceName, readonly Endpoint[]>();
  readonly #random: Random;
  /** The addresses that exist. */
  readonly #running = new Map<string, ServiceName | undefined>();

  constructor(random: Random) {
    this.#random = random;
    this.replaceDaemons();
    for (const service of PATH_SERVICES) this.replacePods(service);
  }

  replaceDaemons(): void {
    for (const address of this.daemons) this.#running.delete(address);
    this.daemons = Array.from({ length: between(this.#random, 1, 2) }, () => this.#start(undefined));
  }

  /** A new pod may get the address of one that has gone. */
  replacePods(service: ServiceName, length = between(this.#random, 1, 6)): void {
    for (const { address } of this.pods.get(service) ?? []) this.#running.delete(address);
    const pods = Array.from({ length }, () => {
      const address = this.#start(service);
      return makeEndpoint(address, { node: `node-${nodeOf(address)}` });
    });
    this.pods.set(service, pods);
  }

  /** The result of a handshake from the daemon of east. A rule that drops packets comes before the pod that would refuse them. */
  seenByDaemon(address: HostPort): Result {
    const service = this.#running.get(address.host);
    const found = this.troubles.filter(({ kind, affects }) => kind !== "hang" && affects(address, service));
    const exists = !address.host.startsWith("10.2.") || this.#running.has(address.host);
    const usual =
      address.port === CLOSED_PORT || (this.daemons.includes(address.host) && address.port !== CHECK_PORT)
        ? "refused"
        : "accepted";
    return (
      (found.find(({ result }) => result !== "refused") ?? found[0])?.result ?? (exists ? usual : "timedOut")
    );
  }

  /** Whether a program does not respond, although its kernel does. */
  hangs(address: HostPort): boolean {
    const service = this.#running.get(address.host);
    return this.troubles.some(({ kind, affects }) => kind === "hang" && affects(address, service));
  }

  /** What keeps clients from a pod. */
  troublesOf(service: ServiceName, { address }: Endpoint): readonly Trouble[] {
    const at = { host: address, port: 8080 };
    return this.troubles.filter(({ kind, affects }) => HITS_CLIENTS.has(kind) && affects(at, service));
  }

  resultAt({ address }: Endpoint): Result {
    return this.seenByDaemon({ host: address, port: 8080 });
  }

  /**
   * Whether all failed pods of a service are on failed nodes that the daemon cannot prove to have failed: the service responds nowhere,
   * at most one other service of such a node responds elsewhere, and a service that responds nowhere has a silent pod on another node.
   */
  losesOnlyUnprovenNodes(service: ServiceName): boolean {
    const responds = (pods: readonly Endpoint[]) => pods.some((pod) => this.resultAt(pod) === "accepted");
    const isSilent = (pod: Endpoint) => !["accepted", "refused"].includes(this.resultAt(pod));
    const all = [...this.pods.values()];
    const isUnproven = ({ node }: Endpoint) =>
      all.filter((pods) => pods.some((pod) => pod.node === node) && responds(pods)).length < 2 &&
      all.some((pods) => !responds(pods) && pods.some((pod) => pod.node !== node && isSilent(pod)));
    const pods = this.pods.get(service)!;
    const failed = pods.filter((pod) => this.troublesOf(service, pod).length > 0);
    const hasOnlyLostNode = (pod: Endpoint) =>
      this.troublesOf(service, pod).every(({ kind }) => kind === "node");
    return (
      failed.length > 0 && !responds(pods) && failed.every((pod) => hasOnlyLostNode(pod) && isUnproven(pod))
    );
  }

  get isAnyDaemonSeen(): boolean {
    return this.daemons.some((host) => this.seenByDaemon({ host, port: CHECK_PORT }) === "accepted");
  }

  get isAnyPodSeen(): boolean {
    return [...this.pods.values()].flat().some((pod) => this.resultAt(pod) === "accepted");
  }

  has(kind: Trouble["kind"]): boolean {
    return this.troubles.some((each) => each.kind === kind);
  }

  #start(service: ServiceName | undefined): string {
    for (;;) {
      const address = `10.2.${pick(this.#random, NODES)}.${between(this.#random, 1, 20)}`;
      if (this.#running.has(address)) continue;
      this.#running.set(address, service);
      return address;
    }
  }
}

export function nodeOf(address: string): number {
  return Number(address.split(".")[2]);
}
