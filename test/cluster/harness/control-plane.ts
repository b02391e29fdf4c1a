import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import type { Authority } from "../../../src/certificates/authority.ts";
import { waitFor } from "../wait.ts";
import { API_PORT, type Site } from "./site.ts";
import { Supervised } from "./supervised.ts";
import { UPSTREAM_ADDRESS } from "./topology.ts";

/** This timeout is long enough for a machine with two cores on which other clusters start at the same time. */
const READY_WITHIN_MS = 120_000;
const ETCD = "http://127.0.0.1:2379";

/** The API server logs all requests of the daemon, because tests read its audit log. */
const AUDIT_POLICY = {
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived", "ResponseStarted"],
  rules: [
    { level: "Metadata", users: ["system:serviceaccount:causeway-system:causeway"] },
    { level: "None" },
  ],
};

/** Starts etcd and kube-apiserver, waits until they are ready, and then starts the controller manager and the scheduler. */
export async function startControlPlane(
  site: Site,
  authority: Authority,
  signal: AbortSignal,
): Promise<void> {
  const { parts } = site;
  parts.use(site.start(site.programs.etcd, etcdArguments(site, ETCD), { name: "etcd" }));
  const keys = writeServiceAccountKeys(site);
  parts.use(await startApiServer(site, authority, keys));
  await waitFor(
    `the API server of ${site.plan.id}`,
    () => site.kubectl(["get", "--raw=/readyz", "--request-timeout=2s"]),
    { timeoutMs: READY_WITHIN_MS, everyMs: 500, signal },
  );
  parts.use(startControllerManager(site, keys));
  parts.use(startScheduler(site));
}

/** @param url at which etcd listens for clients */
export function etcdArguments(site: Site, url: string): readonly string[] {
  return [
    `--data-dir=${join(site.folder, "etcd")}`,
    "--unsafe-no-fsync",
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    "--listen-peer-urls=http://127.0.0.1:2380",
    "--log-level=warn",
  ];
}

interface KeyFiles {
  readonly privateKey: string;
  readonly publicKey: string;
}

export function writeServiceAccountKeys(site: Site): KeyFiles {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  });
  return {
    privateKey: site.write("service-accounts.key", privateKey),
    publicKey: site.write("service-accounts.pub", publicKey),
  };
}

/** Returns the arguments that all API servers of a cluster share, and writes the files that they name. */
export async function apiServerArguments(
  site: Site,
  authority: Authority,
  keys: KeyFiles,
): Promise<readonly string[]> {
  const certificate = await authority.issueServer({
    hosts: ["kubernetes.default.svc", "localhost", "127.0.0.1", site.address, UPSTREAM_ADDRESS],
  });
  return [
    `--advertise-address=${site.address}`,
    `--tls-cert-file=${site.write("api.crt", certificate.certificatePem)}`,
    `--tls-private-key-file=${site.write("api.key", certificate.keyPem)}`,
    `--token-auth-file=${site.writeTokens()}`,
    "--authorization-mode=RBAC",
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-signing-key-file=${keys.privateKey}`,
    `--service-account-key-file=${keys.publicKey}`,
    `--service-cluster-ip-range=${site.plan.serviceCidrs.join(",")}`,
    "--allow-privileged",
    "--kubelet-preferred-address-types=InternalIP",
    `--audit-policy-file=${site.write("audit-policy.json", JSON.stringify(AUDIT_POLICY))}`,
    "--audit-log-mode=blocking",
  ];
}

async function startApiServer(site: Site, authority: Authority, keys: KeyFiles): Promise<AsyncDisposable> {
  const args = [
    ...(await apiServerArguments(site, authority, keys)),
    `--etcd-servers=${ETCD}`,
    `--secure-port=${API_PORT}`,
    `--audit-log-path=${join(site.folder, "audit.log")}`,
  ];
  return new Supervised({
    start: (onUnexpectedExit) =>
      site.start(site.programs.kubeApiserver, args, { name: "kube-apiserver", onUnexpectedExit }),
    pidFile: site.pidFile("kube-apiserver"),
    onFailure: site.onUnexpectedExit,
  });
}

/** Starts the default controllers. They allocate no pod ranges: the plan already contains those of the nodes. */
function startControllerManager(site: Site, keys: KeyFiles): AsyncDisposable {
  return site.start(
    site.programs.kubeControllerManager,
    [
      `--kubeconfig=${site.writeKubeconfig("controllerManager")}`,
      "--bind-address=127.0.0.1",
      "--leader-elect=false",
      "--use-service-account-credentials",
      `--service-account-private-key-file=${keys.privateKey}`,
      `--root-ca-file=${site.write("ca.crt", site.caPem)}`,
    ],
    { name: "kube-controller-manager" },
  );
}

function startScheduler(site: Site): AsyncDisposable {
  return site.start(
    site.programs.kubeScheduler,
    [`--kubeconfig=${site.writeKubeconfig("scheduler")}`, "--bind-address=127.0.0.1", "--leader-elect=false"],
    { name: "kube-scheduler" },
  );
}
