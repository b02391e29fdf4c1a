import { NAMED_SETTINGS } from "../../config/config.ts";
import { messageOf } from "../../model/errors.ts";
import { MANAGED_BY, MANAGED_BY_LABEL } from "../../model/well-known-labels.ts";
import type { Values } from "../arguments.ts";
import { configureDns, readStatus, verifyDns, viewOf } from "../cluster-dns/configure-dns.ts";
import type { Kubectl, KubeObject } from "../kubectl.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import type { DaemonClient } from "../operate/daemon-client.ts";
import type { Health } from "../operate/health.ts";
import type { Session } from "../operate/session.ts";
import { nextLines } from "../operate/text.ts";
import { CommandError, parseChoice, usageError } from "../options.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import { CRD_FILES, readManifests } from "./deploy-files.ts";
import { type InstallOptions, type InstallPlan, planInstallation } from "./install-plan.ts";
import { readInstallation } from "./installation.ts";
import { isOwnMember, MEMBERS, type Member } from "./members.ts";
import { findSharedCrds } from "./shared-crds.ts";

const HELP = `Installs Causeway in a cluster, or updates it. A repeated command keeps the keys, and all settings that it does not name.

Usage: causeway install [OPTION …]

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
  --reverse-ranges CIDR,…   pod ranges whose reverse names the cluster's DNS forwards to the daemon; "none" removes them
  --no-dns                  leave the configuration of the cluster's DNS server as it is
  --no-wait                 do not wait until the daemon is ready and the cluster's DNS forwards to it
  --dry-run                 print the manifests, which contain no keys, and change nothing`;
const SERVICE_TYPES = ["LoadBalancer", "NodePort", "ClusterIP"] as const;
const OPTIONS = {
  image: { type: "string" },
  "cluster-id": { type: "string" },
  clusterset: { type: "string" },
  region: { type: "string" },
  network: { type: "string" },
  "service-type": { type: "string", completion: SERVICE_TYPES },
  "service-annotation": { type: "strings" },
  advertise: { type: "list" },
  "cert-manager": { type: "boolean" },
  issuer: { type: "string" },
  "reverse-ranges": { type: "list" },
  "no-dns": { type: "boolean" },
  "no-wait": { type: "boolean" },
  "dry-run": { type: "boolean" },
} as const;
const ADDRESS_TIMEOUT_MS = 90_000;
const IMPORT_CRD = "serviceimports.multicluster.x-k8s.io";

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "5m",
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  const { output } = session;
  const options = readOptions(values);
  const daemon = await session.daemon();
  const { context, namespace, kubectl } = daemon;
  const found = await readInstallation(kubectl, namespace);
  const plan = planInstallation({ ...options, context, namespace }, found);
  const objects = [...CRD_FILES.flatMap((file) => readManifests(file)), ...plan.objects];
  const sharedCrds = await findSharedCrds(kubectl, objects, found.crds);
  if (values["dry-run"]) {
    await output.objects(objects);
    for (const { metadata } of sharedCrds)
      output.error(
        `! CRD ${metadata.name} exists, and install would keep it: do not replace a newer version`,
      );
    if (!values["no-dns"])
      output.error("! The output lacks the change of the cluster's DNS server: see deploy/manual/dns.md");
    return "ok";
  }
  output.progress(`✓ Kubernetes ${found.kubernetesVersion}`);
  if (found.crds.has(IMPORT_CRD)) await warnOfOtherImports(session, kubectl);
  const { resolver } = viewOf(await readStatus(daemon));
  session.signal.throwIfAborted();
  await apply(
    kubectl,
    objects.filter((object) => !sharedCrds.has(object)),
  );
  output.progress(`✓ CRDs, permissions and daemon applied for cluster "${plan.clusterId}": ${plan.image}`);
  // Change DNS before waiting for the daemon, so that CoreDNS reloads while the pods start.
  const dnsPlan = values["no-dns"] ? undefined : await configureDns(session, daemon, { resolver });
  if (!values["no-wait"]) {
    await waitForDaemon(session, daemon);
    await reportIdentity(session, kubectl, plan);
    if (dnsPlan !== undefined) await verifyDns(session, daemon, dnsPlan);
  }
  await output.result("install", { context, namespace, cluster: plan.clusterId, image: plan.image }, () =>
    nextLines(
      "install the other clusters in the same way, and join them",
      session.suggest([context, "OTHER"], "join"),
    ),
  );
  return "ok";
}

function readOptions(values: Values<typeof OPTIONS>): Omit<InstallOptions, "context" | "namespace"> {
  const type = values["service-type"];
  checkSetting("--advertise", "gossip.advertise", values.advertise?.join(","));
  const reverseRanges = values["reverse-ranges"]?.filter((range) => range !== "none");
  checkSetting("--reverse-ranges", "dns.reverseRanges", reverseRanges?.join(","));
  return {
    reverseRanges,
    image: values.image,
    clusterId: checkSetting("--cluster-id", "clusterId", values["cluster-id"]),
    clusterset: checkSetting("--clusterset", "clusterset", values.clusterset),
    region: checkSetting("--region", "region", values.region),
    network: checkSetting("--network", "network", values.network),
    advertise: values.advertise,
    serviceType: type === undefined ? undefined : parseChoice("--service-type", type, SERVICE_TYPES),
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

function parseIssuer(values: Values<typeof OPTIONS>): InstallOptions["issuer"] {
  if (values.issuer === undefined) return values["cert-manager"] ? "own" : undefined;
  const [, kind = "ClusterIssuer", name] =
    /^(?:(Issuer|ClusterIssuer)\/)?([a-z0-9][-a-z0-9.]*)$/.exec(values.issuer) ?? [];
  if (name === undefined)
    throw usageError(`--issuer must be NAME or Issuer/NAME: got ${JSON.stringify(values.issuer)}`);
  return { kind, name };
}

async function warnOfOtherImports(session: Session, kubectl: Kubectl): Promise<void> {
  const selector = `--selector=${MANAGED_BY_LABEL}!=${MANAGED_BY}`;
  if ((await kubectl.run(["get", IMPORT_CRD, "--all-namespaces", selector, "--output=name"])) !== "")
    session.output.progress(
      `! Another controller writes ServiceImports in this cluster: ${session.suggestKubectl(kubectl.context, "get", "svcim", "-A", selector)}`,
    );
}

/** Applies the Deployments last, so that no pod is replaced if the server refuses an object that the pod needs. */
async function apply(kubectl: Kubectl, objects: readonly KubeObject[]): Promise<void> {
  await kubectl.apply(objects.filter(({ kind }) => kind !== "Deployment"));
  await kubectl.apply(objects.filter(({ kind }) => kind === "Deployment"));
}

async function waitForDaemon(session: Session, { context, kubectl, namespace }: DaemonClient): Promise<void> {
  const scope = `--namespace=${namespace}`;
  const isDone = (state: string) => state.includes("successfully rolled out");
  const state = await session
    .waitFor(
      async () =>
        (await kubectl.run(["rollout", "status", "deployment/causeway", scope, "--watch=false"])).trim(),
      (text) => (isDone(text) ? undefined : text.replace(/^Waiting for |\.+$/g, "")),
    )
    .catch(messageOf);
  session.signal.throwIfAborted();
  if (isDone(state)) return session.output.progress("✓ the daemon is ready");
  throw new CommandError("API_UNAVAILABLE", `✗ The daemon is not ready. ${state}`, [
    ...(await kubectl.run(["get", "pods", scope])).trimEnd().split("\n"),
    ...nextLines(
      "find the cause, and repeat the command",
      session.suggestKubectl(context, scope, "get", "events"),
    ),
  ]);
}

async function reportIdentity(
  session: Session,
  kubectl: Kubectl,
  { hasLoadBalancer }: InstallPlan,
): Promise<void> {
  const { output } = session;
  const own = await session.waitFor(
    async () => (await kubectl.list<Member>(MEMBERS)).find(isOwnMember),
    (member) =>
      member !== undefined && (!hasLoadBalancer || member.status?.addresses !== undefined)
        ? undefined
        : "the cluster's address",
    Math.min(session.options.waitTimeoutMs, ADDRESS_TIMEOUT_MS),
  );
  const { trustBundle, addresses } = own?.status ?? {};
  if (trustBundle !== undefined)
    output.progress(`✓ certificate issued by CA ${fingerprints(trustBundle).join(", ")}`);
  if (addresses !== undefined) output.progress(`✓ address ${addresses.join(", ")}`);
  else
    output.progress(
      "! This cluster has no address yet, so it can only open connections. Without a load balancer, use --service-type NodePort --advertise NODE:30730",
    );
}
