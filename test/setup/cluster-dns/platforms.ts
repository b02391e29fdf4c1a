/** The DNS objects of several platforms, modelled on their public manifests. */

import type { DnsPlan } from "../../../src/setup/cluster-dns/dns-plan.ts";
import { applyDnsChanges, planClusterDns } from "../../../src/setup/cluster-dns/forwarding.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import { type ApiTransport, ObjectApi } from "../../../src/setup/object-api.ts";
import type { ConfigMap, KubeObject } from "../../../src/setup/object-types.ts";

export const DAEMON = "10.96.0.53";
export const CLUSTER_DNS = "10.96.0.10";
export const NODE_CACHE = "169.254.20.10";

type Labels = Readonly<Record<string, string>>;
export const RECONCILE: Labels = { "addonmanager.kubernetes.io/mode": "Reconcile" };

export function configMap(
  name: string,
  data: Labels,
  labels: Labels = {},
  namespace = "kube-system",
): ConfigMap {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace, labels }, data };
}

export function daemonSettings(dns: object): ConfigMap {
  return configMap("causeway", { "daemon.yaml": JSON.stringify({ dns }) }, {}, NAMESPACE);
}

export function service(
  name: string,
  clusterIP: string,
  spec: object,
  namespace = "kube-system",
): KubeObject {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, namespace },
    spec: { clusterIP, clusterIPs: [clusterIP], ...spec },
  };
}

/** @param mounts names of ConfigMaps by their folders */
function workload(
  kind: string,
  name: string,
  container: object,
  mounts: Labels,
  namespace = "kube-system",
): KubeObject {
  const volumeMounts = Object.entries(mounts).map(([mountPath, volume]) => ({ name: volume, mountPath }));
  const volumes = Object.values(mounts).map((volume) => ({
    name: volume,
    configMap: {
      name: volume,
      ...(volume === "node-local-dns" && { items: [{ key: "Corefile", path: "Corefile.base" }] }),
    },
  }));
  const spec = { containers: [{ ...container, volumeMounts }], volumes };
  const template = { metadata: { labels: { app: name } }, spec };
  return { apiVersion: "apps/v1", kind, metadata: { name, namespace }, spec: { template } };
}

export function mainBlock(address = ".:53", ...more: readonly string[]): string {
  const kubernetes = [
    "kubernetes cluster.local in-addr.arpa ip6.arpa {",
    "    fallthrough in-addr.arpa ip6.arpa",
    "}",
  ];
  const lines = [
    "errors",
    "health",
    ...kubernetes,
    ...more,
    "forward . /etc/resolv.conf",
    "cache 30",
    "reload",
  ];
  return `${address} {\n${lines.map((line) => `    ${line}\n`).join("")}}\n`;
}

interface CoreDnsOptions {
  readonly name?: string;
  readonly namespace?: string;
  readonly address?: string;
  readonly port?: number;
  readonly tag?: string;
  readonly labels?: Labels;
  readonly hasCustom?: boolean;
}

export function coreDns(corefile: string, options: CoreDnsOptions = {}): readonly KubeObject[] {
  const {
    name = "coredns",
    namespace,
    address = CLUSTER_DNS,
    port = 53,
    tag = "v1.11.1",
    labels,
    hasCustom,
  } = options;
  const container = {
    image: `registry.example/coredns:${tag}`,
    args: ["-conf", "/etc/coredns/Corefile"],
    ports: [{ name: "dns", containerPort: port }],
  };
  const mounts = { "/etc/coredns": name, ...(hasCustom && { "/etc/coredns/custom": "coredns-custom" }) };
  const spec = { selector: { app: name }, ports: [{ port: 53, targetPort: "dns" }] };
  return [
    configMap(name, { Corefile: corefile }, labels, namespace),
    workload("Deployment", name, container, mounts, namespace),
    service(name === "coredns" ? "kube-dns" : name, address, spec, namespace),
  ];
}

export function kubeDns(stubDomains: object = {}): readonly KubeObject[] {
  return [
    configMap("kube-dns", { stubDomains: JSON.stringify(stubDomains) }),
    workload("Deployment", "kube-dns", { image: "registry.example/k8s-dns-dnsmasq-nanny:1.26.4" }, {}),
    service("kube-dns", CLUSTER_DNS, { selector: { app: "kube-dns" }, ports: [{ port: 53 }] }),
  ];
}

/** @param upstream the server for all names outside the cluster */
export function nodeCache(
  name: string,
  { upstream = "/etc/resolv.conf", more = "", labels = {} } = {},
): readonly KubeObject[] {
  const block = (zone: string, server: string) =>
    `${zone}:53 {\n    bind ${NODE_CACHE}\n    cache 30\n    forward . ${server}\n}\n`;
  const own = ["cluster.local", "in-addr.arpa", "ip6.arpa"].map((zone) => block(zone, CLUSTER_DNS));
  const container = { args: [`-localip=${NODE_CACHE}`, "-conf", "/etc/coredns/Corefile"] };
  return [
    configMap(name, { Corefile: own.join("") + block(".", upstream) + more }, labels),
    workload("DaemonSet", name, container, { "/etc/coredns": name }),
  ];
}

/** Platforms on which `install` changes CoreDNS. Pods reach it at `host` and `port`. */
export const PLATFORMS: readonly {
  readonly name: string;
  readonly objects: readonly KubeObject[];
  readonly changed: string;
  readonly host?: string;
  readonly port?: number;
}[] = [
  { name: "kubeadm", objects: coreDns(mainBlock()), changed: "coredns" },
  {
    name: "kubeadm with a new CoreDNS",
    objects: coreDns(mainBlock(), { tag: "v1.15.0" }),
    changed: "coredns",
  },
  {
    name: "AKS",
    objects: coreDns(`${mainBlock(".:53", "import custom/*.override")}import custom/*.server\n`, {
      hasCustom: true,
      labels: RECONCILE,
    }),
    changed: "coredns-custom",
  },
  {
    name: "k3s",
    objects: coreDns(`${mainBlock()}import /etc/coredns/custom/*.server\n`, { hasCustom: true }),
    changed: "coredns-custom",
  },
  {
    name: "Gardener",
    objects: coreDns(`${mainBlock(".:8053", "import custom/*.override")}import custom/*.server\n`, {
      port: 8053,
      hasCustom: true,
      labels: { "resources.gardener.cloud/managed-by": "gardener" },
    }),
    changed: "coredns-custom",
    port: 8053,
  },
  {
    name: "vcluster",
    objects: coreDns(
      `${mainBlock(".:1053", "hosts {", "    reload 15s", "    fallthrough", "}").replace("    reload\n", "")}\nimport /etc/coredns/custom/*.server`,
      { port: 1053, hasCustom: true },
    ),
    changed: "coredns-custom",
    port: 1053,
  },
  {
    name: "RKE2",
    objects: coreDns(mainBlock("dns://.:53").trimEnd(), {
      name: "rke2-coredns-rke2-coredns",
      tag: "v1.12.1-build20250401",
    }),
    changed: "rke2-coredns-rke2-coredns",
  },
  { name: "Kubespray", objects: [...coreDns(mainBlock()), ...nodeCache("nodelocaldns")], changed: "coredns" },
  {
    name: "a main block with bind",
    objects: coreDns(mainBlock(".:53", "bind 127.0.0.53")),
    changed: "coredns",
    host: "127.0.0.53",
  },
  {
    name: "a snippet with bind",
    objects: coreDns(`(listen) {\n    bind 127.0.0.53\n}\n${mainBlock(".", "import listen")}`),
    changed: "coredns",
    host: "127.0.0.53",
  },
  {
    name: "a block without braces",
    objects: coreDns(".:53\nforward . /etc/resolv.conf\nreload\n"),
    changed: "coredns",
  },
  {
    name: "server files that are imported inside a block",
    objects: coreDns(mainBlock(".:53", "import custom/*.server"), { hasCustom: true }),
    changed: "coredns",
  },
  {
    name: "an import of a folder that is not mounted",
    objects: coreDns(`${mainBlock()}import custom/*.server\n`),
    changed: "coredns",
  },
  {
    name: "a block for the zone on another port",
    objects: coreDns(`${mainBlock(".:8053")}clusterset.local:53 {\n    forward . ${DAEMON}\n}\n`, {
      port: 8053,
    }),
    changed: "coredns",
    port: 8053,
  },
  {
    name: "aliases into the zone",
    objects: coreDns(
      mainBlock(
        ".:53",
        "template IN ANY db.corp {",
        '    answer "{{ .Name }} 30 IN CNAME db.shop.svc.clusterset.local"',
        "}",
        "rewrite name cart.corp cart.shop.svc.clusterset.local",
        `# clusterset.local was forwarded to ${DAEMON}`,
      ).replaceAll("\n", "\r\n"),
    ),
    changed: "coredns",
  },
];

/** Holds objects of any kind, also those that the embedded API server lacks. */
export class DnsObjects {
  readonly objects: KubeObject[];
  readonly api = new ObjectApi({ request: (request) => this.#respond(request) } as ApiTransport);
  /** Paths for which requests are forbidden. */
  forbidden = /^$/;

  /** Adds Service causeway-dns, unless `objects` has it. */
  constructor(objects: readonly KubeObject[]) {
    this.objects = [...objects, service("causeway-dns", DAEMON, {}, NAMESPACE)].map((object) => ({
      ...structuredClone(object),
      metadata: { ...object.metadata, resourceVersion: "1" },
    }));
  }

  plan(resolver?: string): Promise<DnsPlan> {
    return planClusterDns(this.api, NAMESPACE, { resolver }, "kubectl --context east");
  }

  async install(resolver?: string): Promise<DnsPlan> {
    const plan = await this.plan(resolver);
    await applyDnsChanges(this.api, plan.changes);
    return plan;
  }

  /** The files of a ConfigMap, which a test may change. */
  filesOf(name: string): Record<string, string> {
    const found = this.objects.find(({ kind, metadata }) => kind === "ConfigMap" && metadata.name === name);
    return (found?.data ?? {}) as Record<string, string>;
  }

  async #respond({ method, path, query, body }: Parameters<ApiTransport["request"]>[0]): Promise<object> {
    if (this.forbidden.test(path)) return { status: 403, body: { message: "forbidden" } };
    const [, namespace, resource, name] =
      /\/v1(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/(.+))?$/.exec(path) ?? [];
    const [label, value] = (query?.labelSelector ?? "").split("=");
    const items = this.objects.filter(
      ({ kind, metadata }) =>
        new RegExp(`^${kind}e?s$`, "i").test(resource ?? "") &&
        (namespace ?? metadata.namespace) === metadata.namespace &&
        (!label || metadata.labels?.[label] === value),
    );
    const sent = body as ConfigMap;
    if (method === "POST")
      this.objects.push({ ...sent, metadata: { ...sent.metadata, resourceVersion: "1" } });
    if (name === undefined) return { status: 200, body: { items: structuredClone(items) } };
    const found = items.find(({ metadata }) => metadata.name === name);
    if (found !== undefined && method === "PATCH") {
      const merged = Object.entries({ ...(found as ConfigMap).data, ...sent.data });
      Object.assign(found, { data: Object.fromEntries(merged.filter(([, text]) => text !== null)) });
    }
    return { status: found === undefined ? 404 : 200, body: structuredClone(found) };
  }
}
