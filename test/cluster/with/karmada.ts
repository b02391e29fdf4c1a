/**
 * Karmada's control plane, with the programs and manifests of its Go module. It runs in the network namespace of a member's first
 * node, from which it reaches the API servers of all members and nothing else. The agent of the member in pull mode runs there too.
 */
import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { Kubectl } from "../../clients/kubectl.ts";
import { run } from "../commands.ts";
import { startOnNode } from "../gitops/cluster-steps.ts";
import { readFacts } from "../harness/facts.ts";
import { kubeconfig } from "../harness/kubeconfig.ts";
import { startRelay } from "../harness/relay/relay.ts";
import { WAIT } from "../install/user.ts";
import { log } from "../log.ts";
import { buildSystem, downloadModule, KARMADA_FLEET_MODULE } from "../programs/build.ts";
import { findProgram } from "../programs/programs.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { untilPasses } from "./pages.ts";

const RELAY_PROCESS = `${import.meta.dirname}/../harness/relay/relay-process.ts`;
const ETCD = "http://127.0.0.1:12379";
const PORTS = { api: 5443, aggregated: 7443, webhook: 8443 } as const;
const AGGREGATED_NAME = "karmada-aggregated-apiserver.karmada-system.svc";
const FAILOVER = "--feature-gates=Failover=true";
const WITHOUT_PORTS = "--metrics-bind-address=0 --health-probe-bind-address=0";
/** `karmadactl unregister` deletes files in this folder of the machine. `ip netns exec` keeps the mount from other processes. */
const HIDE_OWN_FILES = '[ ! -e /etc/karmada ] || mount -t tmpfs none /etc/karmada && exec "$@"';

const PROGRAMS = await buildSystem("karmada", log);
const MODULE = await downloadModule("github.com/karmada-io/karmada", KARMADA_FLEET_MODULE);

export class Karmada implements AsyncDisposable {
  /** Path of the administrator's kubeconfig for use outside of the namespaces. Its context is `karmada`. */
  readonly kubeconfig: string;
  readonly kubectl: Kubectl;
  readonly #host: TestCluster;
  readonly #folder: string;
  readonly #parts = new AsyncDisposableStack();
  #controllerManager: AsyncDisposable | undefined;
  #agent: AsyncDisposable | undefined;
  #startCount = 0;

  constructor(host: TestCluster) {
    this.#host = host;
    this.#folder = `${host.facts.folder}/karmada`;
    mkdirSync(this.#folder);
    this.kubeconfig = this.#path("outside.kubeconfig");
    this.kubectl = new Kubectl(readFacts().kubectl, this.kubeconfig, this.#folder);
  }

  async start(): Promise<void> {
    const caPem = await this.#writeCredentials();
    await this.#startKubernetes();
    const config = this.#path("kubeconfig");
    this.#start(
      `${PROGRAMS}/aggregated-apiserver`,
      `--kubeconfig=${config} --authentication-kubeconfig=${config} --authorization-kubeconfig=${config}
      --etcd-servers=${ETCD} --bind-address=127.0.0.1 --secure-port=${PORTS.aggregated} ${this.#tlsFlags}`,
    );
    await this.#applyManifests(caPem);
    this.#start(
      `${PROGRAMS}/webhook`,
      `--kubeconfig=${config} --bind-address=127.0.0.1 --secure-port=${PORTS.webhook} --cert-dir=${this.#folder} ${WITHOUT_PORTS}`,
    );
    await untilPasses("Karmada's webhook", () =>
      this.#host.inside(["nc", "-z", "127.0.0.1", String(PORTS.webhook)]),
    );
    await untilPasses("Karmada's API for clusters", () => this.kubectl.ok("get clusters.cluster.karmada.io"));
    this.#start(
      `${PROGRAMS}/scheduler`,
      `--kubeconfig=${config} --leader-elect=false --metrics-bind-address=127.0.0.1:18080 --health-probe-bind-address=127.0.0.1:18081`,
    );
    await this.restartControllers("*");
  }

  /** @param controllers the value of `--controllers` */
  async restartControllers(controllers: string): Promise<void> {
    await this.#controllerManager?.[Symbol.asyncDispose]();
    this.#controllerManager = this.#start(
      `${PROGRAMS}/controller-manager`,
      `--kubeconfig=${this.#path("kubeconfig")} --leader-elect=false ${WITHOUT_PORTS}
      --controllers=${controllers} ${FAILOVER} --enable-no-execute-taint-eviction=true`,
    );
  }

  /** Adds a member in push mode. */
  async join(member: TestCluster, region: string): Promise<void> {
    await this.#karmadactl(
      "join",
      member,
      `--kubeconfig=${this.#path("kubeconfig")} --cluster-region=${region}`,
    );
  }

  async unjoin(member: TestCluster): Promise<void> {
    await this.#karmadactl("unjoin", member, `--kubeconfig=${this.#path("kubeconfig")} --wait=3m`);
  }

  /**
   * Starts or replaces the only agent. It registers its member in pull mode.
   * @param controllers the value of `--controllers`
   */
  async startAgent(member: TestCluster, region: string, controllers: string): Promise<void> {
    await this.stopAgent();
    this.#agent = this.#start(
      `${PROGRAMS}/agent`,
      `--karmada-kubeconfig=${this.#path("kubeconfig")} --kubeconfig=${this.#writeKubeconfig(member)} --cluster-name=${member.id}
      --cluster-region=${region} --controllers=${controllers} --leader-elect=false ${WITHOUT_PORTS}`,
    );
  }

  async stopAgent(): Promise<void> {
    await this.#agent?.[Symbol.asyncDispose]();
  }

  /** Removes the member in pull mode. */
  async unregister(member: TestCluster): Promise<void> {
    await this.#karmadactl("unregister", member, `--karmada-config=${this.#path("kubeconfig")} --wait=3m`);
    await this.stopAgent();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }

  /** @param flags separated by spaces */
  #karmadactl(verb: string, member: TestCluster, flags: string): Promise<string> {
    const inside = ["netns", "exec", this.#host.facts.nodes[0]!.namespace, "sh", "-c", HIDE_OWN_FILES, "sh"];
    const args = [
      verb,
      member.id,
      `--cluster-kubeconfig=${this.#writeKubeconfig(member)}`,
      ...flags.split(" "),
    ];
    return run("ip", [...inside, `${PROGRAMS}/karmadactl`, ...args], {
      environment: { PATH: process.env.PATH, HOME: this.#folder },
      timeoutMs: WAIT.timeoutMs,
    });
  }

  #writeKubeconfig({ id, facts }: TestCluster): string {
    return this.#write(
      `${id}.kubeconfig`,
      kubeconfig([{ ...facts.api, name: id, server: facts.internalApiUrl }]),
    );
  }

  /** Also opens the port for {@link kubeconfig}. @returns the CA of all three servers */
  async #writeCredentials(): Promise<string> {
    const [authority, proxyAuthority] = [
      await createAuthority("karmada"),
      await createAuthority("front proxy"),
    ];
    const server = await authority.issueServer({ hosts: ["127.0.0.1", AGGREGATED_NAME] });
    const proxy = await proxyAuthority.issue({ commonName: "front-proxy-client", purposes: ["client"] });
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const account = {
      name: "karmada",
      caPem: authority.certificatePem,
      token: randomBytes(16).toString("hex"),
    };
    const socket = this.#path("api.socket");
    this.#start(process.execPath, `${RELAY_PROCESS} ${socket}=127.0.0.1:${PORTS.api}`);
    const relay = this.#parts.use(await startRelay({ host: "127.0.0.1", port: 0 }, { path: socket }));
    const files = {
      "ca.crt": authority.certificatePem,
      "tls.crt": server.certificatePem,
      "tls.key": server.keyPem,
      "proxy-ca.crt": proxyAuthority.certificatePem,
      "proxy.crt": proxy.certificatePem,
      "proxy.key": proxy.keyPem,
      "accounts.key": privateKey.export({ type: "pkcs8", format: "pem" }),
      "tokens.csv": `${account.token},admin,admin,system:masters\n`,
      kubeconfig: kubeconfig([{ ...account, server: `https://127.0.0.1:${PORTS.api}` }]),
      "outside.kubeconfig": kubeconfig([{ ...account, server: `https://127.0.0.1:${relay.port}` }]),
    };
    for (const [name, text] of Object.entries(files)) this.#write(name, text);
    return authority.certificatePem;
  }

  /** As in Karmada's manifests, no controller creates pods: the objects of this API server are only templates. */
  async #startKubernetes(): Promise<void> {
    const options = { folder: undefined, kubernetes: undefined };
    const find = async (key: "kubeApiserver" | "kubeControllerManager") =>
      (await findProgram(key, options, log, new AbortController().signal)).path;
    const file = (name: string) => this.#path(name);
    this.#start(
      readFacts().etcd,
      `--data-dir=${file("etcd")} --unsafe-no-fsync --log-level=warn --listen-peer-urls=http://127.0.0.1:12380
      --listen-client-urls=${ETCD} --advertise-client-urls=${ETCD}`,
    );
    this.#start(
      await find("kubeApiserver"),
      `--etcd-servers=${ETCD} --bind-address=127.0.0.1 --secure-port=${PORTS.api} ${this.#tlsFlags} --client-ca-file=${file("ca.crt")}
      --advertise-address=${new URL(this.#host.facts.internalApiUrl).hostname} --endpoint-reconciler-type=none
      --token-auth-file=${file("tokens.csv")} --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/12
      --disable-admission-plugins=StorageObjectInUseProtection,ServiceAccount --service-account-issuer=https://kubernetes.default.svc
      --service-account-key-file=${file("accounts.key")} --service-account-signing-key-file=${file("accounts.key")}
      --proxy-client-cert-file=${file("proxy.crt")} --proxy-client-key-file=${file("proxy.key")}
      --requestheader-client-ca-file=${file("proxy-ca.crt")} --requestheader-extra-headers-prefix=X-Remote-Extra-
      --requestheader-group-headers=X-Remote-Group --requestheader-username-headers=X-Remote-User`,
    );
    // The controller manager ends if the server is not healthy within 10 s.
    await untilPasses("Karmada's API server", async () => {
      await this.kubectl.ok("get --raw=/readyz");
      await this.kubectl.ok("-n kube-system get configmap extension-apiserver-authentication");
    });
    this.#start(
      await find("kubeControllerManager"),
      `--kubeconfig=${file("kubeconfig")} --secure-port=0 --leader-elect=false
      --controllers=namespace,garbagecollector,ttl-after-finished,clusterrole-aggregation`,
    );
  }

  /** Applies the CRDs, the webhooks and the APIService, with loopback addresses in place of Services. */
  async #applyManifests(caPem: string): Promise<void> {
    for (const name of ["karmada-system", "karmada-cluster"])
      await this.kubectl.ok(`create namespace ${name}`);
    for (const file of globSync(`${MODULE}/charts/karmada/_crds/bases/*`))
      await this.kubectl.ok("create -f", [file]);
    await this.kubectl.ok("wait --for=condition=Established crd --all");
    for (const name of ["karmada-aggregated-apiserver-apiservice", "webhook-configuration"]) {
      const input = readFileSync(`${MODULE}/artifacts/deploy/${name}.yaml`, "utf8")
        .replaceAll("{{caBundle}}", btoa(caPem))
        .replaceAll("karmada-webhook.karmada-system.svc:443", `127.0.0.1:${PORTS.webhook}`)
        .replace(`externalName: ${AGGREGATED_NAME}.cluster.local`, "externalName: 127.0.0.1")
        .replace("  service:\n", `  service:\n    port: ${PORTS.aggregated}\n`)
        // On a busy machine, a webhook needs longer.
        .replaceAll("timeoutSeconds: 3\n", "timeoutSeconds: 30\n");
      assert.doesNotMatch(input, /\.svc\b/);
      await this.kubectl.ok("create -f -", [], { input });
    }
  }

  get #tlsFlags(): string {
    return `--tls-cert-file=${this.#path("tls.crt")} --tls-private-key-file=${this.#path("tls.key")}`;
  }

  /** @param flags separated by white space */
  #start(program: string, flags: string): AsyncDisposable {
    this.#startCount += 1;
    const name = `karmada-${this.#startCount}-${program.split("/").at(-1)}`;
    return this.#parts.use(startOnNode(this.#host, name, [program, ...flags.split(/\s+/)]));
  }

  #path(name: string): string {
    return `${this.#folder}/${name}`;
  }

  #write(name: string, text: string): string {
    writeFileSync(this.#path(name), text, { mode: 0o600 });
    return this.#path(name);
  }
}
