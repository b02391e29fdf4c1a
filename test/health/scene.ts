/** Builds what the health check knows at one moment, for the tests of its conclusions. */
import type { Result } from "../../src/health/handshake/result.ts";
import { Group, Node, Peer, Pool, type Scope, Target } from "../../src/health/scopes.ts";
import type { Finding } from "../../src/model/health.ts";
import { parseServiceName } from "../../src/model/names.ts";
import { WEST } from "../resolve/builders.ts";

/** When a failure begins. Other times are given relative to it. */
export const START_MS = 1_000_000;

interface Misses {
  readonly fromMs?: number;
  readonly forMs?: number;
  readonly count?: number;
  readonly result?: Result;
}

/** By default, the misses are timeouts that confirm a streak. */
export function miss(
  scope: Scope,
  { fromMs = 0, forMs = 5_000, count = 9, result = "timedOut" }: Misses = {},
): void {
  for (let at = 0; at < count; at += 1)
    scope.recordMiss(result, START_MS + fromMs, START_MS + fromMs + forMs);
}

/** By default, the response comes long before the failure. */
export function respond(scope: Scope, atMs = -60_000): void {
  scope.recordResponse(START_MS + atMs);
}

/** Lets a scope that has worked fall silent. */
export function fail(scope: Scope, misses?: Misses): void {
  respond(scope);
  miss(scope, misses);
}

/** A connected peer with one pod of shop/cart. Nothing has been tried yet. */
export class Scene {
  readonly peer = new Peer(WEST);
  readonly control = new Pool();
  readonly node = new Node("node-1");
  readonly group = this.addGroup("shop");
  readonly pod = this.addPod(this.group, this.node);
  /** The finding from before. */
  before: Finding | undefined;

  constructor() {
    this.peer.state = "connected";
    this.peer.hasWorked = true;
    this.control.setAddresses([{ host: "10.1.0.1", port: 80 }]);
    this.peer.pods.nodes.add(this.node);
  }

  addGroup(namespace: string): Group {
    const service = {
      name: parseServiceName(`${namespace}/cart`),
      groups: [],
      localPorts: [],
      sharedPorts: [],
      usedPorts: ["http"],
    };
    return new Group(this.peer, service, "http", "IPv4");
  }

  addPod(group: Group, node: Node | undefined): Target {
    const pod = new Target({ host: `10.2.0.${group.targets.length + 1}`, port: 8080 }, group);
    pod.node = node;
    group.targets.push(pod);
    node?.targets.push(pod);
    return pod;
  }

  /** Lets a member of a group respond that has been responding for some time. */
  keepResponding(group = this.group, untilMs = 2_000): void {
    respond(group, untilMs);
    group.steadyMs = START_MS + untilMs;
  }

  loseContact(state: Peer["state"] = "unreachable", atMs = 0): void {
    Object.assign(this.peer, { state, contactLostMs: START_MS + atMs });
  }
}
