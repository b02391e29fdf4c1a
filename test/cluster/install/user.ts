import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { PROJECT } from "../../../deploy/release/project.ts";
import { LESS_CPU } from "../../support/less-cpu.ts";
import { run } from "../commands.ts";
import { readFacts } from "../harness/facts.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

/** This limit only ends a test that hangs. */
export const WAIT = { timeoutMs: 300_000, everyMs: 1_000 };
export const ORDERS = "orders.shop.svc.clusterset.local";

/**
 * A user's shell. Its folder is removed with the clusters. It runs `causeway` from the folder's `bin/`.
 * With a clone, it falls back to the clone's command, and its folder contains `deploy/`.
 */
export class Shell {
  readonly #facts = readFacts();
  readonly folder = join(dirname(this.#facts.kubeconfig), "home");
  readonly #path: readonly string[];

  constructor({ hasClone } = { hasClone: true }) {
    this.#path = [`${this.folder}/bin`, ...(hasClone ? [`${PROJECT}src/cli`] : [])];
    if (existsSync(this.folder)) return; // An earlier test file has used these clusters.
    mkdirSync(this.folder);
    if (hasClone) symlinkSync(join(PROJECT, "deploy"), join(this.folder, "deploy"));
  }

  /** Writes a kubeconfig that works on all nodes. @returns its path */
  writeKubeconfig({ id, facts }: TestCluster): string {
    const file = join(this.folder, `${id}.kubeconfig`);
    writeFileSync(file, readFileSync(facts.kubeconfig, "utf8").replace(facts.api.url, facts.internalApiUrl));
    return file;
  }

  /** Gives the commands of `causeway` that run in this process the clusters' kubeconfig and kubectl. */
  useInThisProcess(): void {
    const { kubeconfig, kubectl } = this.#facts;
    // The folder of kubectl can have an older Node.js.
    const path = `${dirname(process.execPath)}:${dirname(kubectl)}:${process.env.PATH}`;
    Object.assign(process.env, { KUBECONFIG: kubeconfig, KUBECACHEDIR: `${this.folder}/cache`, PATH: path });
  }

  /** Runs commands until one fails. @param cluster limits the kubeconfig to this cluster */
  run(commands: string, cluster?: TestCluster): Promise<string> {
    const path = [...this.#path, dirname(this.#facts.kubectl), process.env.PATH];
    const { kubeconfig } = cluster?.facts ?? this.#facts;
    const environment = { ...LESS_CPU, HOME: this.folder, PATH: path.join(":"), KUBECONFIG: kubeconfig };
    return run("sh", ["-euc", commands], { folder: this.folder, environment, timeoutMs: WAIT.timeoutMs });
  }
}

/** Starts the example service `orders` in one cluster, and the pod `client` in the other. */
export async function startShop(shell: Shell, server: TestCluster, client: TestCluster): Promise<void> {
  await shell.run("kubectl apply -f deploy/examples/namespace.yaml -f deploy/examples/orders.yaml", server);
  await shell.run("kubectl apply -f deploy/examples/namespace.yaml", client);
  await waitFor(
    "the service account",
    () => client.api.find("/api/v1/namespaces/shop/serviceaccounts/default"),
    WAIT,
  );
  await client.kubectl.ok("-n shop run client --image=client");
}

/** Exports `orders`, and waits until the pod `client` reaches it by its name. */
export async function exportAndReachOrders(
  shell: Shell,
  server: TestCluster,
  client: TestCluster,
): Promise<void> {
  await shell.run("kubectl apply -f deploy/examples/orders-export.yaml", server);
  const request = async () => {
    const response = await client.exec("shop", "client", `nc -w 2 ${ORDERS} 80 < /dev/null`);
    return /pod ip (\S+)/.exec(response)?.[1] ?? assert.fail(response);
  };
  assert.ok(isOf(server, await waitFor(`a response of ${ORDERS}`, request, WAIT)));
}
