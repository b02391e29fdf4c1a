import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { hostPort } from "../harness/topology.ts";
import type { KubeObject } from "./api-client.ts";
import type { TestCluster } from "./test-cluster.ts";

const PROCESS = fileURLToPath(new URL("webhook-process.ts", import.meta.url));
const API = "/apis/admissionregistration.k8s.io/v1";
const SLICE_WRITES = {
  apiGroups: ["discovery.k8s.io"],
  operations: ["CREATE", "UPDATE"],
  resources: ["endpointslices"],
};

/** Registers a validating webhook for new Services in one namespace, until disposal. */
export function refuseServices(
  cluster: TestCluster,
  namespace: string,
  url: string,
  caPem: string,
): Promise<AsyncDisposable> {
  const rule = { apiGroups: [""], operations: ["CREATE"], resources: ["services"] };
  return register(cluster, namespace, "validating", { url, caPem }, rule);
}

/** Registers a validating webhook for the EndpointSlices of one namespace, at a port where no server listens. */
export function refuseSlices(cluster: TestCluster, namespace: string): Promise<AsyncDisposable> {
  return register(cluster, namespace, "validating", { url: "https://127.0.0.1:1/", caPem: "" }, SLICE_WRITES);
}

/** Applies a JSON Patch to each EndpointSlice that is written in one namespace, until disposal. */
export function mutateSlices(
  cluster: TestCluster,
  namespace: string,
  patch: readonly object[],
): Promise<AsyncDisposable> {
  return mutate(cluster, namespace, SLICE_WRITES, patch);
}

/** Applies a JSON Patch to each new pod in one namespace, until disposal. */
export function mutatePods(
  cluster: TestCluster,
  namespace: string,
  patch: readonly object[],
): Promise<AsyncDisposable> {
  return mutate(cluster, namespace, { apiGroups: [""], operations: ["CREATE"], resources: ["pods"] }, patch);
}

async function mutate(
  cluster: TestCluster,
  namespace: string,
  rule: object,
  patch: readonly object[],
): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  const webhook = parts.use(
    await serve(firstNodeOf(cluster), {
      allowed: true,
      patchType: "JSONPatch",
      patch: btoa(JSON.stringify(patch)),
    }),
  );
  parts.use(await register(cluster, namespace, "mutating", webhook, rule));
  return parts.move();
}

/** Runs a webhook on a node that allows all writes of Services in one namespace, with the default timeout, until disposal. */
export async function admitServices(
  cluster: TestCluster,
  namespace: string,
  host: Host,
): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  const webhook = parts.use(await serve(host, { allowed: true }));
  const rule = { apiGroups: [""], operations: ["CREATE", "UPDATE"], resources: ["services"] };
  parts.use(await register(cluster, namespace, "validating", webhook, rule, 10));
  return parts.move();
}

/** Delays every write in the cluster, until disposal. */
export async function delayWrites(cluster: TestCluster, delayMs: number): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  const host = { ...firstNodeOf(cluster), address: "127.0.0.1" };
  const webhook = parts.use(await serve(host, { allowed: true }, delayMs));
  const operations = ["CREATE", "UPDATE", "DELETE"];
  const rule = { apiGroups: ["*"], apiVersions: ["*"], operations, resources: ["*/*"] };
  parts.use(await register(cluster, undefined, "validating", webhook, rule, 10));
  return parts.move();
}

/** Adds the exemption of the manual to the validating webhook of a namespace. */
export async function exemptDaemon(cluster: TestCluster, namespace: string): Promise<void> {
  const page = readFileSync(new URL("../../../deploy/manual/guide/production.md", import.meta.url), "utf8");
  const name = `${namespace}.example.com`;
  const webhook = { name, ...(parse(/^matchConditions:[^`]+/m.exec(page)![0]) as object) };
  await cluster.kubectl.ok(`patch validatingwebhookconfiguration ${name} -p`, [
    JSON.stringify({ webhooks: [webhook] }),
  ]);
}

/** @param namespace undefined for all namespaces */
async function register(
  cluster: TestCluster,
  namespace: string | undefined,
  kind: "validating" | "mutating",
  { url, caPem }: Pick<Webhook, "url" | "caPem">,
  rule: object,
  timeoutSeconds = 2,
): Promise<AsyncDisposable> {
  const name = `${namespace ?? "all"}.example.com`;
  const configurations = `${API}/${kind}webhookconfigurations`;
  await cluster.create<KubeObject & { readonly webhooks: readonly object[] }>(configurations, {
    metadata: { name },
    webhooks: [
      {
        name,
        admissionReviewVersions: ["v1"],
        sideEffects: "None",
        failurePolicy: "Fail",
        timeoutSeconds,
        clientConfig: { url, caBundle: Buffer.from(caPem).toString("base64") },
        namespaceSelector: namespace && { matchLabels: { "kubernetes.io/metadata.name": namespace } },
        rules: [{ apiVersions: ["v1"], ...rule }],
      },
    ],
  });
  return { [Symbol.asyncDispose]: () => cluster.api.delete(`${configurations}/${name}`) };
}

export interface Webhook extends Disposable {
  readonly url: string;
  readonly caPem: string;
}

/** Starts a webhook server that denies all requests, where the cluster's API server can reach it. */
export function startWebhook(cluster: TestCluster, message: string): Promise<Webhook> {
  return serve(firstNodeOf(cluster), { allowed: false, status: { code: 403, message } });
}

/** The network namespace of a node, and an address in it. */
interface Host {
  readonly namespace: string;
  readonly address: string;
}

function firstNodeOf({ facts }: TestCluster): Host {
  return { namespace: facts.nodes[0]!.namespace, address: facts.coreDns };
}

async function serve({ address, namespace }: Host, response: object, delayMs = 0): Promise<Webhook> {
  const authority = await createAuthority("Webhooks");
  const { certificatePem, keyPem } = await authority.issueServer({ hosts: [address] });
  const server = spawn("ip", ["netns", "exec", namespace, process.execPath, PROCESS], {
    env: {
      ...process.env,
      CERTIFICATE: certificatePem,
      KEY: keyPem,
      RESPONSE: JSON.stringify(response),
      DELAY_MS: String(delayMs),
    },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [port] = (await once(server.stdout, "data")) as [Buffer];
  return {
    url: `https://${hostPort(address, Number(port))}/`,
    caPem: authority.certificatePem,
    [Symbol.dispose]: () => server.kill(),
  };
}
