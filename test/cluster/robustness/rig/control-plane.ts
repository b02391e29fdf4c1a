import { globSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Agent, request } from "undici";
import type { Authority } from "../../../../src/certificates/authority.ts";
import { run } from "../../commands.ts";
import { apiServerArguments, etcdArguments, writeServiceAccountKeys } from "../../harness/control-plane.ts";
import type { ApiFacts } from "../../harness/facts.ts";
import { API_PORT, type Site } from "../../harness/site.ts";
import { UPSTREAM_ADDRESS } from "../../harness/topology.ts";
import { ApiClient } from "../../support/api-client.ts";
import { type AuditEvent, readAuditLog } from "../../support/audit.ts";
import { type Backend, Balancer } from "./balancer.ts";
import { insist } from "./patience.ts";
import { Program } from "./program.ts";

const ETCD_PORT = 2379;
/** More revisions than a cluster writes in the rest of a plan. */
const LOST_REVISIONS = 1_500;
const CONCURRENT_PUTS = 20;
const KEY = { key: btoa("robustness") };
/** Each served kind costs CPU time, also at rest. */
const UNUSED_APIS = [
  "apps/v1",
  "autoscaling/v1",
  "autoscaling/v2",
  "batch/v1",
  "certificates.k8s.io/v1",
  "policy/v1",
];

interface ApiServer extends Backend {
  readonly program: Program;
}

/** etcd, one or two API servers, and the controllers for EndpointSlices and garbage. */
export class ControlPlane {
  readonly etcd: Program;
  /** The judge, the workload and the controllers use only this server. */
  readonly first: ApiServer;
  readonly facts: ApiFacts;
  readonly api: ApiClient;
  readonly #site: Site;
  readonly #apiArguments: readonly string[];
  readonly #etcdUrl: string;
  #second: (ApiServer & { readonly toEtcd: Balancer }) | undefined;
  #controllers: Program | undefined;

  private constructor(site: Site, apiArguments: readonly string[]) {
    this.#site = site;
    this.#apiArguments = apiArguments;
    this.#etcdUrl = `http://${site.address}:${ETCD_PORT}`;
    this.etcd = this.#start("etcd", site.programs.etcd, etcdArguments(site, this.#etcdUrl));
    this.first = this.#startApiServer(API_PORT, this.#etcdUrl);
    this.facts = { url: site.server, caPem: site.caPem, token: site.tokenOf("admin") };
    this.api = new ApiClient(this.facts);
  }

  static async start(site: Site, authority: Authority): Promise<ControlPlane> {
    const plane = new ControlPlane(
      site,
      await apiServerArguments(site, authority, writeServiceAccountKeys(site)),
    );
    await plane.untilReady();
    return plane;
  }

  get second(): Backend & { readonly toEtcd: Balancer } {
    if (this.#second === undefined) throw new Error(`${this.#site.plan.id} has no second API server`);
    return this.#second;
  }

  /** Starts an API server that reaches etcd through a balancer. */
  async startSecond(): Promise<void> {
    const toEtcd = await Balancer.start({ host: this.#site.address, port: ETCD_PORT });
    this.#second = {
      ...this.#startApiServer(API_PORT + 1, `http://${UPSTREAM_ADDRESS}:${toEtcd.port}`),
      toEtcd,
    };
    await this.untilReady(this.#second);
  }

  /** Must be called after the CRDs are installed, because the garbage collector finds new kinds only every 30 s. */
  startControllers(): void {
    this.#controllers = this.#start("kube-controller-manager", this.#site.programs.kubeControllerManager, [
      `--kubeconfig=${this.#site.writeKubeconfig("admin")}`,
      "--secure-port=0",
      "--leader-elect=false",
      "--controllers=garbagecollector,endpointslice",
    ]);
  }

  async untilReady({ host, port }: Backend = this.first): Promise<void> {
    const dispatcher = new Agent({ connect: { ca: this.facts.caPem }, allowH2: false });
    await insist(`the API server at ${host}:${port}`, async () => {
      const { statusCode, body } = await request(`https://${host}:${port}/readyz`, { dispatcher });
      const text = await body.text();
      if (statusCode !== 200) throw new Error(text);
    });
    await dispatcher.close();
  }

  /** Returns the daemons' requests to all API servers. */
  requests(): readonly AuditEvent[] {
    return globSync(join(this.#site.folder, "audit-*.log")).flatMap((file) => readAuditLog(file));
  }

  async compact(): Promise<void> {
    await insist("a compaction", async () =>
      this.#callEtcd("compaction", { revision: await this.#callEtcd("put", KEY) }),
    );
  }

  /**
   * Copies etcd's data, and then raises its revision, as if the backup were old. A restored etcd that overtakes the daemons' caches
   * is a known limit.
   */
  async backUp(): Promise<void> {
    using _noWrites = this.first.program.pause();
    {
      using _unchanged = this.etcd.pause();
      await run("cp", ["--archive", "--sparse=always", "etcd", "backup"], { folder: this.#site.folder });
    }
    const put = () => insist("a write to etcd", () => this.#callEtcd("put", KEY));
    for (let count = 0; count < LOST_REVISIONS; count += CONCURRENT_PUTS)
      await Promise.all(Array.from({ length: CONCURRENT_PUTS }, put));
  }

  async restore(): Promise<void> {
    using _controllers = await this.#controllers?.stop();
    {
      using _first = await this.first.program.stop();
      using _second = await this.#second?.program.stop();
      using _etcd = await this.etcd.stop();
      const data = join(this.#site.folder, "etcd");
      rmSync(data, { recursive: true });
      renameSync(join(this.#site.folder, "backup"), data);
    }
    await this.untilReady();
  }

  /** @returns etcd's revision */
  async #callEtcd(method: "put" | "compaction", message: object): Promise<string> {
    const { statusCode, body } = await request(`${this.#etcdUrl}/v3/kv/${method}`, {
      method: "POST",
      body: JSON.stringify(message),
    });
    if (statusCode !== 200) throw new Error(await body.text());
    return ((await body.json()) as { readonly header: { readonly revision: string } }).header.revision;
  }

  #startApiServer(port: number, etcdUrl: string): ApiServer {
    const program = this.#start(`kube-apiserver-${port}`, this.#site.programs.kubeApiserver, [
      ...this.#apiArguments,
      `--etcd-servers=${etcdUrl}`,
      `--secure-port=${port}`,
      `--audit-log-path=${join(this.#site.folder, `audit-${port}.log`)}`,
      `--runtime-config=${UNUSED_APIS.map((api) => `${api}=false`).join(",")}`,
      "--endpoint-reconciler-type=none",
      "--disable-admission-plugins=ServiceAccount",
    ]);
    return { host: this.#site.address, port, program };
  }

  #start(name: string, file: string, args: readonly string[]): Program {
    const site = this.#site;
    return new Program(
      (onUnexpectedExit) => site.start(file, args, { name, onUnexpectedExit }),
      site.onUnexpectedExit,
    );
  }
}
