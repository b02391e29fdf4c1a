/** What the platforms that manage a cluster's DNS need from the user. */
import { stringify } from "yaml";
import { fields } from "../../text/json.ts";
import type { ConfigMap } from "../object-types.ts";
import { findOwner, type Owner } from "../owner.ts";
import { argumentsOf, named, nameOf, parseCorefile, type Statement } from "./corefile.ts";
import type { DnsChange } from "./dns-plan.ts";
import { SYSTEM_NAMESPACE } from "./find-servers.ts";
import { blockLines, type WantedBlock } from "./own-blocks.ts";
import { type ConfigFile, IMPORTED_KEY, textOf } from "./server-blocks.ts";

export const KUBESPRAY_CACHE = "nodelocaldns";
export const RKE2_CONFIG_MAP = "rke2-coredns-rke2-coredns";
const AKS_LOCAL_DNS: readonly string[] = ["169.254.10.10", "169.254.10.11"];

export function showConfigMap({ metadata: { name, namespace = SYSTEM_NAMESPACE } }: ConfigMap): string {
  return `ConfigMap ${namespace}/${name}`;
}

/** Names the settings from which a tool writes a ConfigMap. */
export function showSource(configMap: ConfigMap): string {
  return isEks(configMap)
    ? `${showConfigMap(configMap)} or, if EKS manages CoreDNS, in the value "corefile" of the CoreDNS add-on`
    : `the source of ${showConfigMap(configMap)}`;
}

/** The managed add-on and the self-managed CoreDNS of EKS have the same label. AWS tells them apart by `aws eks describe-addon`. */
function isEks({ metadata }: ConfigMap): boolean {
  return metadata.labels?.["eks.amazonaws.com/component"] !== undefined;
}

/** @see https://docs.aws.amazon.com/eks/latest/userguide/kubernetes-field-management.html */
export function isWrittenByEks({ configMap, key }: ConfigFile): boolean {
  return (configMap.metadata.managedFields ?? [])
    .map(fields)
    .some(({ manager, fieldsV1 }) => manager === "eks" && `f:${key}` in fields(fields(fieldsV1)["f:data"]));
}

/** Returns what the user must do, if the change would be undone at once. Helm undoes it only at its next upgrade. */
export function instructionInsteadOf(
  change: DnsChange,
  block: WantedBlock,
  isForced: boolean,
): string | undefined {
  const { configMap, after } = change;
  if (isForced) return undefined;
  if (isEks(configMap))
    return `EKS: if CoreDNS is not a managed add-on, run check --fix dns --force. If it is, ${addOnStep(after)}`;
  const owner = findRevertingOwner(change);
  if (owner === undefined || owner.tool === "Helm") return undefined;
  const start = `${owner.name} manages ${showConfigMap(configMap)}, and would undo a change (check --fix dns --force makes it anyway). Make the source of that ConfigMap contain this block once:`;
  return [start, ...blockLines(block)].join("\n");
}

function addOnStep(corefile: string): string {
  return `set "corefile" in the configuration of the add-on to this text, and keep its other values:\n${corefile}`;
}

/** Only Karmada replaces a whole ConfigMap. The other tools keep a key that their source lacks. */
function findRevertingOwner({ configMap, key }: DnsChange): Owner | undefined {
  const owner = findOwner(configMap);
  return key !== IMPORTED_KEY || owner?.tool === "Karmada" ? owner : undefined;
}

/** Returns how to keep a change, if a tool writes that ConfigMap from its own settings. */
export function revertWarnings(
  change: DnsChange,
  block: WantedBlock,
  isKubespray: boolean,
  userFile?: ConfigFile,
): readonly string[] {
  const { configMap, key, after } = change;
  const tool = findRevertingOwner(change)?.name;
  if (key === IMPORTED_KEY && tool === undefined) return [];
  const { name, labels = {}, annotations = {} } = configMap.metadata;
  const subject = showConfigMap(configMap);
  if (isEks(configMap) && tool === undefined)
    return [`EKS may revert the change if CoreDNS is a managed add-on. In that case, ${addOnStep(after)}`];
  if (name === RKE2_CONFIG_MAP)
    return [
      `RKE2 rewrites ${subject} at its next upgrade. To keep the change, set this in valuesContent of HelmChartConfig kube-system/rke2-coredns, and keep its other values and any nodePort or hostPort:\n${helmValues(after, block.port)}`,
    ];
  if (isKubespray)
    return [
      `Kubespray rewrites ${subject} when its playbooks run. To keep the change, add this entry to the inventory, and keep those for other zones:\n${externalZones("coredns_external_zones", block)}`,
    ];
  const owners = {
    "The add-on manager": labels["addonmanager.kubernetes.io/mode"] === "Reconcile",
    Helm: labels["app.kubernetes.io/managed-by"] === "Helm",
    Gardener: isGardener(configMap),
    k3s: annotations["objectset.rio.cattle.io/owner-name"] !== undefined,
  };
  const owner = tool ?? Object.entries(owners).find(([, isOwner]) => isOwner)?.[0];
  if (owner === undefined) return [];
  const step =
    userFile === undefined || userFile.configMap.metadata.name === name
      ? "make the source of that ConfigMap contain this block once"
      : `move this block to the key ${userFile.key} of ${showConfigMap(userFile.configMap)}, which the Corefile imports. CoreDNS does not start while both have it`;
  const start = `${owner} manages ${subject}, and may revert the change. To keep it, ${step}:`;
  return [[start, ...blockLines(block)].join("\n")];
}

export function platformRequirements(corefile: ConfigMap): readonly string[] {
  const requirement =
    "Gardener's NetworkPolicies let CoreDNS connect only to port 53: allow its connections to the daemon's port 1053, as in deploy/manual/topics/platforms.md";
  return isGardener(corefile) ? [requirement] : [];
}

/** LocalDNS is configured outside the cluster, so no object shows whether it has the override. */
export function localDnsWarnings(resolver: string | undefined, zones: readonly string[]): readonly string[] {
  if (!AKS_LOCAL_DNS.includes(resolver ?? "")) return [];
  // AKS accepts `Verify` only with `PreferUDP`. The other values are its defaults.
  const override = {
    queryLogging: "Error",
    protocol: "PreferUDP",
    forwardDestination: "ClusterCoreDNS",
    forwardPolicy: "Sequential",
    maxConcurrent: 1_000,
    cacheDurationInSeconds: 3_600,
    serveStaleDurationInSeconds: 3_600,
    serveStale: "Verify",
  };
  const entries = JSON.stringify(Object.fromEntries(zones.map((zone) => [zone, override])));
  return [
    `AKS: pods query LocalDNS, whose answers can be an hour old by default. Make kubeDNSOverrides of each node pool contain this (az aks nodepool update --localdns-config FILE). That command can reimage every node of the pool, so plan it like an upgrade:\n${entries}`,
  ];
}

export function cacheInstruction(configMap: ConfigMap, block: WantedBlock): string {
  if (configMap.metadata.name === KUBESPRAY_CACHE)
    return `Kubespray: pods query a node cache. Add this entry to the inventory, keep those for other zones, and run the playbook with --tags nodelocaldns:\n${externalZones("nodelocaldns_external_zones", block)}`;
  if (isGardener(configMap))
    return "Gardener: pods query a node cache. Set spec.systemComponents.nodeLocalDNS.disableForwardToUpstreamDNS of the Shoot to true";
  return [
    `NodeLocal DNSCache: add this block to ${showConfigMap(configMap)}, and to the manifest or chart that writes it:`,
    ...blockLines(block),
  ].join("\n");
}

/** Since Gardener 1.133, the node cache imports a file with the zones of the server blocks in ConfigMap coredns-custom. */
export function importsCustomBlocks(corefile: ConfigFile): boolean {
  return named(parseCorefile(textOf(corefile)), "import").some(
    (statement) => argumentsOf(statement)[0] === "generated-config/custom-server-block.server",
  );
}

export function isGardener({ metadata }: ConfigMap): boolean {
  return metadata.labels?.["resources.gardener.cloud/managed-by"] !== undefined;
}

function externalZones(variable: string, { zones, address }: WantedBlock): string {
  return stringify({ [variable]: [{ zones, nameservers: [address], cache: 5 }] });
}

/** Returns a Corefile as the value `servers` of the CoreDNS chart. Helm replaces a list as a whole, so all blocks are included. */
function helmValues(corefile: string, mainPort: string): string {
  const parametersOf = ({ words }: Statement) => corefile.slice(words[1]!.start, words.at(-1)!.end);
  const pluginOf = (directive: Statement) => ({
    name: nameOf(directive),
    ...(argumentsOf(directive).length > 0 && { parameters: parametersOf(directive) }),
    ...(directive.body.length > 0 && {
      configBlock: directive.body.map(({ start, end }) => corefile.slice(start, end)).join("\n"),
    }),
  });
  const servers = parseCorefile(corefile)
    .filter((statement) => nameOf(statement) !== "import")
    .map(({ words, body }) => {
      // The chart appends the port to the last zone.
      const port = /:(\d+)$/.exec(words.at(-1)!.text)?.[1] ?? "53";
      const zones = words.map(({ text }, at) => {
        const [scheme = ""] = /^\w+:\/\//.exec(text) ?? [];
        const zone = (at < words.length - 1 ? text : text.replace(/:\d+$/, "")).slice(scheme.length);
        // The chart derives the protocols of its Service from `scheme` and `use_tcp`.
        return { zone, ...(scheme !== "" && { scheme }), use_tcp: true };
      });
      const isMapped = port === mainPort && port !== "53";
      return { zones, port: Number(port), ...(isMapped && { servicePort: 53 }), plugins: body.map(pluginOf) };
    });
  return stringify({ servers }, { version: "1.1", lineWidth: 0 });
}
