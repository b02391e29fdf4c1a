import assert from "node:assert/strict";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";
import { ORDERS, type Shell, WAIT } from "./user.ts";

export const JOIN = "causeway join --contexts east,west --timeout 3m";
export const DELETE_SECRETS = "kubectl -n causeway-system delete secret causeway-ca causeway-tls";
export const RESTART_ORDERS = `old=$(kubectl -n shop get pods -l app.kubernetes.io/name=orders -o name)
  kubectl -n shop rollout restart deployment/orders
  kubectl -n shop rollout status deployment/orders
  kubectl -n shop wait --for=delete --timeout=3m $old`;
const CONNECTIONS = 20;

/** Runs commands in a cluster, and waits until its daemon publishes another CA certificate. @returns that certificate */
export async function changeCa(shell: Shell, cluster: TestCluster, commands: string): Promise<string> {
  const read = () => cluster.kubectl.ok(`get csm ${cluster.id} -o jsonpath={.status.trustBundle}`);
  const before = await read();
  await shell.run(commands, cluster);
  return waitFor(
    "another CA",
    () => read().then((bundle) => (bundle.includes(before) ? undefined : bundle)),
    WAIT,
  );
}

export function untilStatus(shell: Shell, cluster: TestCluster, expected: RegExp): Promise<string> {
  const read = async () => {
    const status = await shell.run("causeway status || true", cluster);
    assert.match(status, expected);
    return status;
  };
  return waitFor(`${expected} in the status of ${cluster.id}`, read, WAIT);
}

/** Waits until pods of the server's cluster answer a whole series of connections of the pod `client`. */
export async function untilAllAnswered(server: TestCluster, client: TestCluster): Promise<void> {
  const series = Array(CONNECTIONS).fill(`nc -w 2 ${ORDERS} 80 < /dev/null && echo`).join(" && ");
  const connect = async () => {
    const output = await client.exec("shop", "client", series);
    const answered = [...output.matchAll(/pod ip (\S+)/g)].filter(([, pod]) => isOf(server, pod!));
    assert.equal(answered.length, CONNECTIONS, output);
    return true;
  };
  await waitFor(`responses from ${server.id}`, connect, WAIT);
}
