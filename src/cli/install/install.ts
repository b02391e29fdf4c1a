import { parseArgs } from "node:util";
import { NAMED_SETTINGS } from "../../config/config.ts";
import { DaemonError, messageOf } from "../../model/errors.ts";
import { MANAGED_BY, MANAGED_BY_LABEL } from "../../model/well-known-labels.ts";
import { Kubectl, type KubeObject, NAMESPACE } from "../kubectl.ts";
import { parseChoice, parseList, parseSeconds, usageError } from "../options.ts";
import { print, printError, printNext, printObjects, shellWord } from "../output.ts";
import { poll } from "../poll.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import { applyClusterDns, planClusterDns } from "./cluster-dns.ts";
import { CRD_FILES, readManifests } from "./deploy-files.ts";
import { type InstallOptions, type InstallPlan, planInstallation } from "./install-plan.ts";
import { type Installation, readInstallation } from "./installation.ts";
import { isOwnMember, MEMBERS, type Member } from "./members.ts";
import { ObjectApi } from "./object-api.ts";

export const HELP = `Installs Causeway in a cluster, or updates it. A repeated command keeps the keys, and all settings that it does not name.

Usage: causeway install [OPTION …]

  --context NAME            context of kubectl (default: the current one)
  --image IMAGE             image of the pods (default: that of this release; in a clone, the installed one)
  --cluster-id ID           unique in the clusterset (default: the ClusterProperty, or the name of the context)
  --clusterset NAME         the same in all clusters (default: default)
  --region NAME             region of the cluster
  --network NAME            network in which its pods can be reached, if the clusters have several
  --service-type TYPE       type of Service causeway-gossip: LoadBalancer (default), NodePort or ClusterIP
  --service-annotation K=V  annotation of that Service, for example for an internal load balancer; can be repeated
  --advertise HOST:PORT,…   where other clusters reach this one (default: auto, the load balancer). With NodePort, a port
                            from 30000 to 32767 becomes the node port
  --cert-manager            let cert-manager create the cluster's CA and certificate
  --issuer NAME             let this ClusterIssuer of cert-manager issue the certificate; Issuer/NAME names an Issuer
  --no-dns                  leave the configuration of the cluster's DNS server as it is
  --no-wait                 do not wait until the daemon is ready
  --timeout TIME            how long to wait for it (default 5m)
  --dry-run                 print the manifests, which contain no keys, and change nothing
`;
const OPTIONS = {
  context: { type: "string" },
  image: { type: "string" },
  "cluster-id": { type: "string" },
  clusterset: { type: "string" },
  region: { type: "string" },
  network: { type: "string" },
  "service-type": { type: "string" },
  "service-annotation": { type: "string", multiple: true },
  advertise: { type: "string" },
  "cert-manager": { type: "boolean" },
  issuer: { type: "string" },
  "no-dns": { type: "boolean" },
  "no-wait": { type: "boolean" },
  timeout: { type: "string", default: "5m" },
  "dry-run": { type: "boolean" },
} as const;
const ADDRESS_TIMEOUT_SECONDS = 90;
const IMPORT_CRD = "serviceimports.multicluster.x-k8s.io";

type Values = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>["values"];

export async function run(args: string[]): Promise<number> {
  const { values } = parseArgs({ args, options: OPTIONS });
  const options = readOptions(values);
  const timeoutSeconds = parseSeconds("--timeout", values.timeout);
  const kubectl = await Kubectl.open(values.context, { timeoutMs: (timeoutSeconds + 60) * 1_000 });
  const found = await readInstallation(kubectl);
  const plan = planInstallation({ ...options, context: kubectl.context }, found);
  const objects = [...CRD_FILES.flatMap((file) => readManifests(file)), ...plan.objects];
  if (values["dry-run"]) {
    printObjects(objects);
    for (const { metadata } of objects.filter((object) => isSharedCrd(object, found)))
      printError(`! CRD ${metadata.name} exists, and install would keep it: do not replace a newer version`);
    if (!values["no-dns"])
      printError("! The output lacks the change of the cluster's DNS server: see deploy/manual/dns.md");
    return 0;
  }
  print(`✓ Kubernetes ${found.kubernetesVersion}`);
  if (found.crds.has(IMPORT_CRD)) await warnOfOtherImports(kubectl);
  await apply(
    kubectl,
    objects.filter((object) => !isSharedCrd(object, found)),
  );
  print(`✓ CRDs, permissions and daemon applied for cluster "${plan.clusterId}": ${plan.image}`);
  // Change DNS before waiting for the daemon, so that CoreDNS reloads while the pods start.
  if (!values["no-dns"]) await configureDns(kubectl);
  if (!values["no-wait"]) {
    await waitForDaemon(kubectl, timeoutSeconds);
    await reportIdentity(kubectl, plan, Math.min(timeoutSeconds, ADDRESS_TIMEOUT_SECONDS));
  }
  printNext("install the other clusters in the same way, and join them", [
    "join",
    "--contexts",
    `${kubectl.context},OTHER`,
  ]);
  return 0;
}

function readOptions(values: Values): Omit<InstallOptions, "context"> {
  const type = values["service-type"];
  const advertise = checkSetting("--advertise", "gossip.advertise", values.advertise);
  return {
    image: values.image,
    clusterId: checkSetting("--cluster-id", "clusterId", values["cluster-id"]),
    clusterset: checkSetting("--clusterset", "clusterset", values.clusterset),
    region: checkSetting("--region", "region", values.region),
    network: checkSetting("--network", "network", values.network),
    advertise: advertise === undefined ? undefined : parseList(advertise),
    serviceType:
      type === undefined
        ? undefined
        : parseChoice("--service-type", type, ["LoadBalancer", "NodePort", "ClusterIP"]),
    serviceAnnotations: Object.fromEntries((values["service-annotation"] ?? []).map(parseAnnotation)),
    issuer: parseIssuer(values),
  };
}

/** Validates a flag by the rules of the daemon's setting. */
function checkSetting(flag: string, key: string, value: string | undefined): string | undefined {
  const setting = NAMED_SETTINGS.find((each) => each.key === key);
  if (value === undefined || setting?.parse(value).kind === "value") return value;
  throw usageError(`${flag} must be ${setting?.form}: got ${JSON.stringify(value)}`);
}

function parseAnnotation(text: string): readonly [string, string] {
  const [, key, value = ""] = /^([\w./-]+)=(.*)$/s.exec(text) ?? [];
  if (key === undefined)
    throw usageError(`--service-annotation must be KEY=VALUE: got ${JSON.stringify(text)}`);
  return [key, value];
}

function parseIssuer(values: Values): InstallOptions["issuer"] {
  if (values.issuer === undefined) return values["cert-manager"] ? "own" : undefined;
  const [, kind = "ClusterIssuer", name] =
    /^(?:(Issuer|ClusterIssuer)\/)?([a-z0-9][-a-z0-9.]*)$/.exec(values.issuer) ?? [];
  if (name === undefined)
    throw usageError(`--issuer must be NAME or Issuer/NAME: got ${JSON.stringify(values.issuer)}`);
  return { kind, name };
}

/** Whether the object is another project's CRD that the cluster already has. Such a CRD is kept, because it may be newer. */
function isSharedCrd({ kind, metadata: { name } }: KubeObject, { crds }: Installation): boolean {
  return kind === "CustomResourceDefinition" && crds.has(name) && !name.endsWith(".causeway.dev");
}

async function warnOfOtherImports(kubectl: Kubectl): Promise<void> {
  const selector = `--selector=${MANAGED_BY_LABEL}!=${MANAGED_BY}`;
  if ((await kubectl.run(["get", IMPORT_CRD, "--all-namespaces", selector, "--output=name"])) !== "")
    print(
      `! Another controller writes ServiceImports in this cluster: kubectl get svcim -A ${shellWord(selector)}`,
    );
}

/** Applies the Deployments last, so that no pod is replaced if the server refuses an object that the pod needs. */
async function apply(kubectl: Kubectl, objects: readonly KubeObject[]): Promise<void> {
  await kubectl.apply(objects.filter(({ kind }) => kind !== "Deployment"));
  await kubectl.apply(objects.filter(({ kind }) => kind === "Deployment"));
}

async function configureDns(kubectl: Kubectl): Promise<void> {
  await using api = await ObjectApi.open(kubectl.context);
  const plan = await planClusterDns(api);
  await applyClusterDns(api, plan);
  for (const { name } of plan.changes)
    print(`✓ ConfigMap kube-system/${name} forwards clusterset.local; CoreDNS loads it within two minutes`);
  for (const instruction of plan.instructions) print(`! ${instruction.trimEnd().replaceAll("\n", "\n    ")}`);
  if (plan.changes.length + plan.instructions.length === 0)
    print("✓ the cluster's DNS server forwards clusterset.local");
}

async function waitForDaemon(kubectl: Kubectl, timeoutSeconds: number): Promise<void> {
  const namespace = `--namespace=${NAMESPACE}`;
  try {
    await kubectl.run([
      "rollout",
      "status",
      "deployment/causeway",
      namespace,
      // Wait at least 1 s: for kubectl, `--timeout=0s` means no time limit.
      `--timeout=${Math.max(timeoutSeconds, 1)}s`,
    ]);
  } catch (cause) {
    const pods = await kubectl.run(["get", "pods", namespace]);
    const events = `kubectl --context ${shellWord(kubectl.context)} ${namespace} get events`;
    throw new DaemonError(
      "API_UNAVAILABLE",
      `✗ The daemon is not ready. ${messageOf(cause)}\n${pods}\nNext, find the cause, and repeat the command:\n  ${events}`,
      { cause },
    );
  }
  print("✓ the daemon is ready");
}

async function reportIdentity(
  kubectl: Kubectl,
  { hasLoadBalancer }: InstallPlan,
  timeoutSeconds: number,
): Promise<void> {
  const own = await poll(
    async () => (await kubectl.list<Member>(MEMBERS)).find(isOwnMember),
    (member) => member !== undefined && (!hasLoadBalancer || member.status?.addresses !== undefined),
    timeoutSeconds,
  );
  const { trustBundle, addresses } = own?.status ?? {};
  if (trustBundle !== undefined) print(`✓ certificate issued by CA ${fingerprints(trustBundle).join(", ")}`);
  if (addresses !== undefined) print(`✓ address ${addresses.join(", ")}`);
  else
    print(
      "! This cluster has no address yet, so it can only open connections. Without a load balancer, use --service-type NodePort --advertise NODE:30730",
    );
}
