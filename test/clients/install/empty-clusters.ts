import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { after } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { parse, stringify } from "yaml";
import { CertificateController } from "../../../src/controllers/certificate/certificate-controller.ts";
import { demoClusters } from "../../../src/demo/clusters.ts";
import { DaemonProcess, THIS_PROGRAM } from "../../../src/demo/daemon-process.ts";
import { queryDns } from "../../../src/dns/dns-client.ts";
import type { ApiServer } from "../../../src/embedded-kubernetes/api/server.ts";
import type { StoredState } from "../../../src/embedded-kubernetes/api/stored-state.ts";
import { startControllers } from "../../../src/embedded-kubernetes/controllers/controllers.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import type { Member } from "../../../src/setup/members.ts";
import type { ConfigMap } from "../../../src/setup/object-types.ts";
import { readSecret, startEmptyApi } from "../../cli/install/empty-api.ts";
import type { PathApi } from "../../cli/install/path-api.ts";
import { silentLog } from "../../support/silent-log.ts";
import { findKubectl } from "../kubectl.ts";

export const COREFILE = ".:53 {\n    kubernetes cluster.local\n    reload\n}\n";
export const COREDNS = "/api/v1/namespaces/kube-system/configmaps/coredns";
export const CORE = `/api/v1/namespaces/${NAMESPACE}`;
export const DEPLOYMENT = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/causeway`;
export const MEMBERS = "/apis/causeway.dev/v1alpha1/clustersetmembers";

/**
 * An embedded API server without Causeway. Like a kubelet, this class runs the programs of the Deployments that a test
 * installs, with the files of their ConfigMap and Secret.
 */
export class EmptyCluster implements AsyncDisposable {
  readonly id: string;
  readonly server: ApiServer;
  readonly api: PathApi;
  /** The daemon listens at its default ports on a loopback address that no other test uses. */
  readonly host: string;
  /** The clock of the certificate controller is ahead by this time. */
  clockOffsetMs = 0;
  /** The daemon gets these files instead of those in its Secret. */
  replacedFiles: Readonly<Record<string, string>> = {};
  hasLoadBalancer = true;
  /** While set, the daemon keeps running with its old settings. */
  isRolloutPaused = false;
  /** No daemon starts while the Deployment has this image. */
  missingImage: string | undefined;
  daemon: DaemonProcess | undefined;
  #checksum: string | undefined;
  readonly #folder: string;
  readonly #running: Promise<void>;
  #statusPort = 0;
  #isStopped = false;

  constructor(
    id: string,
    host: string,
    folder: string,
    { server, api }: { server: ApiServer; api: PathApi },
  ) {
    this.id = id;
    this.host = host;
    this.server = server;
    this.api = api;
    this.#folder = folder;
    mkdirSync(`${folder}/volume`, { recursive: true });
    this.#running = this.#run();
  }

  member(name: string): Promise<Member | undefined> {
    return this.api.get<Member>(`${MEMBERS}/${name}`);
  }

  async resolves(service: string): Promise<boolean> {
    const query = {
      name: `${service}.svc.clusterset.local`,
      type: "A",
      transport: "udp",
      timeoutMs: 10_000,
    } as const;
    return (await queryDns({ ...query, server: { host: this.host, port: 1053 } })).answers.length > 0;
  }

  async http(path: string): Promise<string> {
    const address = /^\/(readyz|metrics)/.test(path) ? `${this.host}:8300` : `127.0.0.1:${this.#statusPort}`;
    return (await fetch(`http://${address}${path}`)).text();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    await this.daemon?.[Symbol.asyncDispose]();
  }

  async #run(): Promise<void> {
    let handled = "";
    while (!this.#isStopped) {
      await sleep(20);
      const state = this.#describeState();
      if (state === handled) continue;
      try {
        await this.#runController();
        await this.#runDaemon();
        handled = state;
      } catch (error) {
        // A write can conflict with that of a command, and is repeated in the next round.
        if (!(error instanceof DaemonError)) throw error;
      }
    }
  }

  #describeState(): string {
    const objects = ["secrets", "deployments.apps"].flatMap((resource) => this.server.storage.list(resource));
    const versions = objects.map(({ metadata }) => metadata.resourceVersion);
    return JSON.stringify([
      versions,
      this.clockOffsetMs,
      this.replacedFiles,
      this.hasLoadBalancer,
      this.isRolloutPaused,
    ]);
  }

  async #runController(): Promise<void> {
    if ((await this.api.get(`${DEPLOYMENT}-certificate`)) === undefined) return;
    const clock = { ...systemClock, wall: () => Date.now() + this.clockOffsetMs };
    const names = {
      namespace: NAMESPACE,
      trustDomain: "causeway.dev",
      clusterset: "default",
      cluster: parseClusterId((await this.#readSettings()).clusterId ?? this.id),
    };
    await new CertificateController({ ...names, api: this.api.objects, clock, log: silentLog }).reconcile();
  }

  async #runDaemon(): Promise<void> {
    const deployment = await this.api.get(DEPLOYMENT);
    if (deployment === undefined) return;
    if ("deletionTimestamp" in deployment.metadata) {
      await this.daemon?.[Symbol.asyncDispose]();
      this.daemon = undefined;
      await this.api.patch(DEPLOYMENT, { metadata: { finalizers: null } });
      return;
    }
    const files = Object.entries({ ...(await readSecret(this.api, "causeway-tls")), ...this.replacedFiles });
    for (const name of readdirSync(`${this.#folder}/volume`))
      if (files.length > 0 && !files.some(([key]) => key === name)) rmSync(`${this.#folder}/volume/${name}`);
    for (const [name, text] of files) {
      const path = `${this.#folder}/volume/${name}`;
      if (!existsSync(path) || readFileSync(path, "utf8") !== text) writeFileSync(path, text);
    }
    if (this.hasLoadBalancer)
      await this.api.patch(`${CORE}/services/causeway-gossip/status`, {
        status: { loadBalancer: { ingress: [{ ip: this.host }] } },
      });
    const checksum = /"checksum\/config":"(\w+)"/.exec(JSON.stringify(deployment.spec))?.[1];
    if (checksum !== this.#checksum && !this.isRolloutPaused) {
      await this.daemon?.[Symbol.asyncDispose]();
      this.daemon = undefined;
      this.#checksum = checksum;
    }
    if (this.missingImage && JSON.stringify(deployment.spec).includes(`"${this.missingImage}"`)) return;
    if (files.length > 0) this.daemon ??= await this.#startDaemon();
  }

  async #readSettings(): Promise<{ readonly clusterId?: string; readonly gossip?: object }> {
    const text =
      (await this.api.get<ConfigMap>(`${CORE}/configmaps/causeway`))?.data?.["daemon.yaml"] ?? "{}";
    return parse(text.replaceAll("/etc/causeway", `${this.#folder}/volume`)) as object;
  }

  async #startDaemon(): Promise<DaemonProcess> {
    // The finalizer keeps the Deployment until the process has ended, as its pod would.
    await this.api.patch(DEPLOYMENT, { metadata: { finalizers: ["causeway.dev/test-process"] } });
    const settings = await this.#readSettings();
    const configFile = `${this.#folder}/daemon.yaml`;
    const statusPort = await findFreePort();
    writeFileSync(`${this.#folder}/forward`, `Forwarding from 127.0.0.1:${statusPort} -> 8310\n`);
    this.#statusPort = statusPort;
    const local = {
      kubernetes: { context: this.id },
      gossip: { ...settings.gossip, listen: `${this.host}:7300` },
      replica: { addresses: [`${this.host}:7300`] },
      dns: { listen: [`${this.host}:1053`] },
      http: { listen: `${this.host}:8300` },
      status: { listen: `127.0.0.1:${statusPort}` },
      lameduckSeconds: 0,
    };
    writeFileSync(configFile, stringify({ ...settings, ...local }));
    const files = {
      configFile,
      logFile: `${this.#folder}/daemon.log`,
      compileCache: ".causeway/compile-cache",
    };
    return new DaemonProcess({ ...files, program: () => THIS_PROGRAM, onExit: () => {} });
  }
}

async function findFreePort(): Promise<number> {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** The embedded API server cannot forward ports, so this wrapper of kubectl names the daemon's own status port. */
function wrapperScript(kubectl: string, folder: string): string {
  return `#!/bin/sh
case "$*" in
  *port-forward*) cat "${folder}/pods/\${1#--context=}/forward" && exec sleep 1000 ;;
  *) PATH='${process.env.PATH}' exec '${kubectl}' "$@" ;;
esac`;
}

/**
 * Starts two clusters for the tests of one file, and makes them the contexts of kubectl in this process.
 * @param stateOf gives a cluster the objects of the demo's cluster with that id, and so its nodes and address ranges
 */
export async function useEmptyClusters(stateOf?: (id: string) => StoredState): Promise<{
  east: EmptyCluster;
  west: EmptyCluster;
  folder: string;
  /** Starts one more cluster, with the context `third`. */
  startThird: () => Promise<EmptyCluster>;
}> {
  const parts = new AsyncDisposableStack();
  after(() => parts.disposeAsync());
  const folder = parts.adopt(mkdtempSync(`${tmpdir()}/causeway-install-`), (path) =>
    rmSync(path, { recursive: true }),
  );
  const kubectl = await findKubectl();
  writeFileSync(`${folder}/kubectl`, wrapperScript(kubectl, folder), { mode: 0o755 });
  Object.assign(process.env, {
    PATH: `${folder}:${process.env.PATH}`,
    KUBECONFIG: `${folder}/east.kubeconfig:${folder}/west.kubeconfig`,
    KUBECACHEDIR: `${folder}/cache`,
  });
  const start = async (id: string, number: number) => {
    const demo = stateOf && demoClusters(0).find((each) => each.id === id);
    const contents = demo && { serviceCidrs: demo.serviceCidrs, state: stateOf(id) };
    const { server, api, caPem } = await startEmptyApi(id, folder, parts, contents);
    const nodes = demo?.nodes ?? [{ name: id, zone: "eu-a", region: "eu", address: `172.30.${number}.1` }];
    const delays = { startMs: 10, readyMs: 10, stopMs: 10 };
    parts.use(
      await startControllers({
        storage: server.storage,
        nodes,
        podCidrs: demo?.podCidrs ?? [`10.${number}.0.0/16`],
        delays,
        caPem,
      }),
    );
    await api.save(COREDNS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "coredns" },
      data: { Corefile: COREFILE },
    });
    const host = `127.${100 + number}.${(process.pid >> 8) % 256}.${process.pid % 256}`;
    return parts.use(new EmptyCluster(id, host, `${folder}/pods/${id}`, { server, api }));
  };
  const startThird = () => {
    process.env.KUBECONFIG += `:${folder}/third.kubeconfig`;
    return start("third", 3);
  };
  return { east: await start("east", 1), west: await start("west", 2), folder, startThird };
}
