import assert from "node:assert/strict";
import { createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../support/eventually.ts";
import { AgentPod } from "./agent-pod.ts";
import { type Client, Connection, serve, Timeline } from "./clients.ts";
import { FAMILIES, type Family, NEIGHBOUR, Network, NODE_PORT, SERVERS, type Variant } from "./network.ts";

const PORT = 80;
export const SECOND_PORT = 81;
/** The second at which all servers of `primary` are listed. */
const LIST_SECOND = 4;

export interface Case {
  readonly name: string;
  readonly client: Client;
  readonly server: number;
  /** Absent for a client that only disturbs another one. */
  readonly expected?: "works" | "is reset" | "waits";
  /** Whether it connects to the server's address, as with a headless name. Default: to the ClusterSet IP. */
  readonly isDirect?: true;
  readonly port?: number;
  /** The node's address for a node port. Default: 1. */
  readonly nodeHost?: number;
  /** Default: the pod. */
  readonly from?: "node" | "outside" | "deleted";
  readonly isNeighbour?: true;
  /** Default: before second 0. */
  readonly connectsAt?: number;
}

export interface Scene {
  readonly seconds: number;
  readonly cases: readonly Case[];
  /** What happens at each second. */
  readonly steps: Readonly<Record<number, (network: Network, agent: AgentPod) => unknown>>;
}

interface Run extends Case {
  readonly family: Family;
  outcome: string;
}

/** Plays all cases of a scene at once, in both IP families, and reports each as a test. */
export async function play(t: TestContext, scene: Scene, variant: Variant = {}): Promise<void> {
  using stage = new Stage(variant);
  await using agent = await AgentPod.create(stage.network.node);
  await agent.start();
  const runs = FAMILIES.flatMap((family) =>
    scene.cases.map((each): Run => ({ ...each, family, outcome: "waits" })),
  );
  await stage.perform(scene, runs, agent);
  const isPending = ({ expected = "waits", outcome }: Run) => expected !== "waits" && outcome === "waits";
  // After the time limit, the tests below name the cases.
  await eventually(() => !runs.some(isPending)).catch(() => {});
  for (const { family, name, expected, outcome } of runs)
    if (expected) await t.test(`${family.name}: ${name}: ${expected}`, () => assert.equal(outcome, expected));
  await t.test("the agent logs the number of resets, and no warning", async () => {
    const countResets = () => runs.filter(({ outcome }) => outcome === "is reset").length;
    await eventually(async () => assert.equal(agent.lastLog("connections reset")?.total ?? 0, countResets()));
    assert.deepEqual(
      agent.logs.filter(({ level }) => level !== "info"),
      [],
    );
  });
}

class Stage implements Disposable {
  readonly network: Network;
  readonly #time = new Timeline().setMaxListeners(0);
  readonly #sockets: Socket[] = [];

  constructor(variant: Variant) {
    this.network = new Network(variant);
    const accept = (socket: Socket) => {
      this.#sockets.push(socket);
      serve(socket, this.#time).catch(() => {}); // The client reports a broken connection.
    };
    for (const place of [this.network.primary, this.network.standby])
      for (const port of [PORT, SECOND_PORT, NODE_PORT])
        place.inside(() => createServer({ highWaterMark: 1 }, accept).listen(port).unref());
  }

  async perform({ seconds, steps }: Scene, runs: readonly Run[], agent: AgentPod): Promise<void> {
    const startClients = (second?: number) =>
      runs.filter(({ connectsAt }) => connectsAt === second).map((run) => this.#start(run));
    await Promise.all(startClients());
    await sleep(1_000);
    for (let second = 0; second < seconds; second += 1) {
      await steps[second]?.(this.network, agent);
      // The list is renewed as by a leader.
      if (second % 30 === LIST_SECOND) {
        const listed = FAMILIES.flatMap(({ address }) => SERVERS.map((server) => address("primary", server)));
        await agent.list(listed);
        await agent.untilListed(listed.length);
      }
      void Promise.all(startClients(second));
      this.#time.second = second;
      this.#time.emit("second");
      await sleep(1_000);
    }
    this.#time.isOver = true;
  }

  [Symbol.dispose](): void {
    this.#time.isOver = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Resolves after a first response, which shows that the server has accepted the connection. */
  async #start(run: Run): Promise<void> {
    const { family, server, isDirect, isNeighbour, from, port = PORT, client } = run;
    const host =
      port === NODE_PORT
        ? family.address("outside", run.nodeHost ?? 1)
        : family.address(isDirect ? "primary" : "services", server);
    const source = from === undefined && { localAddress: family.address("pod", isNeighbour ? NEIGHBOUR : 2) };
    const connection = new Connection(this.network[from ?? "pod"], { host, port, ...source });
    const { socket } = connection;
    this.#sockets.push(socket);
    const fail = ({ code, message }: NodeJS.ErrnoException) => {
      run.outcome = code === "ECONNRESET" || code === "ECONNREFUSED" ? "is reset" : message;
    };
    socket.on("error", fail);
    await connection.request().then(() => {
      client(connection, this.#time).then(() => {
        run.outcome = "works";
      }, fail);
    }, fail);
  }
}
