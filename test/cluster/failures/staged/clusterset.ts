import assert from "node:assert/strict";
import { IMAGE } from "../../harness/images.ts";
import { Shell } from "../../install/user.ts";
import { log, seconds } from "../../log.ts";
import type { KubeObject } from "../../support/api-client.ts";
import type { Condition } from "../../support/objects.ts";
import type { TestCluster } from "../../support/test-cluster.ts";
import { restartCoreDns } from "../../truth/faults.ts";
import { recordAges } from "./conntrack.ts";
import { scheduleOnlyOn, setCordon, untilDaemonsRun } from "./daemon-pods.ts";
import { until } from "./pods.ts";
import { Routes } from "./routes.ts";
import { Shop, type ShopOptions } from "./shop.ts";

interface Member extends KubeObject {
  readonly status?: { readonly verdict?: string; readonly conditions?: readonly Condition[] };
}

export interface Status {
  readonly exitStatus: number;
  /** Each problem as `SEVERITY CODE OBJECT: MESSAGE`. */
  readonly problems: readonly string[];
}

interface StatusOutput {
  readonly clusters: readonly {
    readonly problems?: readonly Readonly<Record<"severity" | "code" | "object" | "message", string>>[];
  }[];
}

/** Clusters with Causeway in its default settings. Failures happen in `server`, and the clients run in `client`. */
export class Clusterset implements AsyncDisposable {
  readonly server: TestCluster;
  readonly client: TestCluster;
  /** A cluster in another network. It joins for the first case that needs it, so the cases for a set of two come first. */
  readonly third: TestCluster | undefined;
  /** This shop stays for all cases. */
  shop!: Shop;
  readonly #shell = new Shell();
  readonly #parts = new AsyncDisposableStack();
  #routes!: Routes;
  #opening: Promise<void> | undefined;
  #thirdJoining: Promise<void> | undefined;

  constructor([server, client, third]: readonly TestCluster[]) {
    this.server = server!;
    this.client = client!;
    this.third = third;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  /** Waits until no earlier case has an effect any more. The first call installs Causeway. */
  async untilHealthy(needsThird = false): Promise<void> {
    this.#opening ??= this.#open();
    await this.#opening;
    if (needsThird) {
      this.#thirdJoining ??= this.#joinThird();
      await this.#thirdJoining;
    }
    await Promise.all([this.server, this.client].map(untilDaemonsRun));
    await this.untilPeerState("connected");
    await until("the path to work", async () => {
      const conditions = (await this.#member())?.status?.conditions;
      assert.equal(conditions?.find(({ type }) => type === "PodsReachable")?.reason, "Working");
    });
    await this.shop.untilHealthy();
  }

  /** Waits until the client's cluster reports this state of the server's. */
  untilPeerState(state: string): Promise<void> {
    return until(`${this.server.id} to be ${state}`, async () =>
      assert.equal((await this.#member())?.status?.verdict, state),
    );
  }

  /** Opens a shop that `owner` closes. */
  async openShop(
    owner: AsyncDisposableStack,
    namespace: string,
    options: Partial<ShopOptions> = {},
  ): Promise<Shop> {
    const { server, client } = this;
    const shop = owner.use(new Shop({ namespace, server, client, routes: this.#routes, ...options }));
    await shop.open();
    return shop;
  }

  /** Runs a command of `causeway`, which may fail. */
  async command(cluster: TestCluster, args: string): Promise<{ output: string; exitStatus: number }> {
    // Linux divides CPU time equally among sessions (autogroup). `setsid` gives the command its own share.
    const text = await this.#shell.run(`setsid --wait causeway ${args} && echo 0 || echo $?`, cluster);
    const end = text.trimEnd().lastIndexOf("\n") + 1;
    return { output: text.slice(0, end), exitStatus: Number(text.slice(end)) };
  }

  async status(cluster = this.client): Promise<Status> {
    const { output, exitStatus } = await this.command(cluster, "status -o json");
    const { problems = [] } = (JSON.parse(output) as StatusOutput).clusters[0]!;
    return {
      exitStatus,
      problems: problems.map(
        ({ severity, code, object, message }) => `${severity} ${code} ${object}: ${message}`,
      ),
    };
  }

  #member(): Promise<Member | undefined> {
    return this.client.api.find<Member>(`/apis/causeway.dev/v1alpha1/clustersetmembers/${this.server.id}`);
  }

  async #open(): Promise<void> {
    const { server, client } = this;
    const startMs = performance.now();
    this.#shell.useInThisProcess();
    this.#routes = this.#parts.use(new Routes(client));
    await recordAges(client.facts.nodes[0]!);
    // Only the cases of own-node-cases.ts use the client's second node.
    await setCordon(client, client.facts.nodes.slice(1), true);
    {
      // The cases of failed nodes need the daemons there.
      await using _cordon = await scheduleOnlyOn(server, server.facts.nodes.slice(1, 3));
      await Promise.all([server, client].map((cluster) => this.#install(cluster, "near")));
    }
    await Promise.all([restartCoreDns(client), this.#join([server, client])]);
    const shop = new Shop({ namespace: "shop", server, client, routes: this.#routes });
    // Its pods end with the clusters.
    this.#parts.defer(() => shop.traffic?.[Symbol.dispose]());
    await shop.open();
    this.shop = shop;
    log(`Causeway and the shop run in ${server.id} and ${client.id} after ${seconds(startMs)}.`);
  }

  async #joinThird(): Promise<void> {
    await this.#install(this.third!, "far");
    await this.#join([this.server, this.client, this.third!]);
  }

  async #install(cluster: TestCluster, network: string): Promise<void> {
    await this.#shell.run(`causeway install --image ${IMAGE} --network ${network} --no-wait`, cluster);
    await untilDaemonsRun(cluster);
  }

  async #join(members: readonly TestCluster[]): Promise<void> {
    await this.#shell.run(`causeway join --contexts ${members.map(({ id }) => id).join()} --timeout 4m`);
  }
}
