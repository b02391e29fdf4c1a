import { CA_SECRET, TLS_SECRET } from "../../controllers/certificate/secrets.ts";
import { CLUSTER_ID_PROPERTY } from "../../kubernetes/clusterset-member/cluster-property-controller.ts";
import { isOwnMember, MEMBERS, type Member } from "../../setup/members.ts";
import type { ConfigMap, Deployment, KubeObject, Service } from "../../setup/object-types.ts";
import { CommandError, usageError } from "../../setup/usage-error.ts";
import { fields, text } from "../../text/json.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { namespaceOfBinding } from "../common/daemon-namespace.ts";
import type { Session } from "../common/session.ts";
import { nextLines } from "../common/text.ts";
import { hasOneWorkerNode } from "../common/worker-nodes.ts";
import { type Kubectl, readApi } from "../kubectl.ts";

/** What `install` finds in a cluster before it changes anything. */
export interface Installation {
  readonly kubernetesVersion: string;
  readonly hasOneNode: boolean;
  /** Names of the installed CRDs, such as `serviceexports.multicluster.x-k8s.io`. */
  readonly crds: ReadonlySet<string>;
  readonly secrets: ReadonlySet<string>;
  /** The cluster id in the ClusterProperty, or an empty text. */
  readonly propertyId: string;
  /** The ClusterSetMembers that a daemon of this cluster has written as its own. */
  readonly ownMembers: readonly Member[];
  /** The objects of an earlier installation, by `Kind/name`. */
  readonly objects: ReadonlyMap<string, KubeObject>;
}

export const CERTIFICATE_CRD = "certificates.cert-manager.io";
/** `uninstall` saves Service causeway-gossip in this annotation of ConfigMap causeway, for the next `install`. */
export const SAVED_SERVICE_ANNOTATION = "install.causeway.dev/gossip-service";
/** The chart keeps the cluster id in this ConfigMap, also after an uninstallation. */
export const HELM_ID_CONFIG_MAP = "causeway-cluster-id";
const PROPERTY_CRD = "clusterproperties.about.k8s.io";
const OBJECTS = [
  "clusterrolebinding/causeway",
  "configmap/causeway",
  `configmap/${HELM_ID_CONFIG_MAP}`,
  "service/causeway-gossip",
  "service/causeway-dns",
  "service/causeway-replicas",
  "poddisruptionbudget/causeway",
  "deployment/causeway",
  "deployment/causeway-certificate",
];

export async function readInstallation(kubectl: Kubectl, namespace: string): Promise<Installation> {
  const version = await readApi<unknown>(kubectl, "/version");
  const crds = await listNames(kubectl, ["customresourcedefinitions"]);
  const optional = [
    ...(crds.has(CERTIFICATE_CRD) ? [`${CERTIFICATE_CRD}/causeway`] : []),
    ...(crds.has(PROPERTY_CRD) ? [`${PROPERTY_CRD}/${CLUSTER_ID_PROPERTY}`] : []),
  ];
  const [found, secrets, members] = await Promise.all([
    kubectl.getAll([...OBJECTS, ...optional], namespace),
    listNames(kubectl, ["secrets", CA_SECRET, TLS_SECRET, `--namespace=${namespace}`]),
    crds.has(MEMBERS) ? kubectl.list<Member>(MEMBERS) : [],
  ]);
  const objects = new Map(found.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
  const propertyId = text(fields(objects.get(`ClusterProperty/${CLUSTER_ID_PROPERTY}`)?.spec).value);
  return {
    kubernetesVersion: text(fields(version).gitVersion),
    hasOneNode: await hasOneWorkerNode(kubectl, objects.get("Deployment/causeway")),
    crds,
    secrets,
    propertyId,
    ownMembers: members.filter(isOwnMember),
    objects,
  };
}

/**
 * Reads the installation once none of its objects is being deleted. The server accepts changes of such an object, and then deletes
 * it all the same. A load balancer's finalizer can keep its Service for minutes after `uninstall`.
 */
export async function readAfterDeletions(session: Session, daemon: DaemonClient): Promise<Installation> {
  const findDeleted = ({ objects }: Installation) =>
    objects.entries().find(([, { metadata }]) => metadata.deletionTimestamp !== undefined)?.[0];
  const found = await session.waitFor(
    () => readInstallation(daemon.kubectl, daemon.namespace),
    (state) => findDeleted(state) && `the deletion of ${findDeleted(state)}`,
  );
  const deleted = findDeleted(found);
  if (deleted === undefined) return found;
  throw deletionError(session, daemon, deleted);
}

/** @param deleted `Kind/name` of an object whose deletion has not ended in time */
export function deletionError(
  session: Session,
  { context, namespace }: DaemonClient,
  deleted: string,
): CommandError {
  return new CommandError(
    "API_UNAVAILABLE",
    `✗ ${deleted} is still being deleted, so nothing was changed`,
    nextLines(
      "see its finalizers, and repeat the command when it is gone",
      session.suggestKubectl(context, "-n", namespace, "get", deleted, "-o", "yaml"),
    ),
  );
}

/** Lists names by requesting a table, because then the server sends neither the keys of a Secret nor the schema of a CRD. */
async function listNames(kubectl: Kubectl, args: readonly string[]): Promise<ReadonlySet<string>> {
  const table = await kubectl.run(["get", ...args, "--ignore-not-found", "--no-headers"]);
  return new Set(table.match(/^\S+/gm));
}

interface ObjectTypes {
  readonly ConfigMap: ConfigMap;
  readonly Deployment: Deployment;
  readonly Service: Service;
}

export function findObject<Kind extends keyof ObjectTypes>(
  { objects }: Installation,
  kind: Kind,
  name: string,
): ObjectTypes[Kind] | undefined {
  return objects.get(`${kind}/${name}`) as ObjectTypes[Kind] | undefined;
}

/** The daemon's Deployment, or else that of the certificate controller, which runs the same image. */
export function findAnyDeployment(found: Installation): Deployment | undefined {
  return (
    findObject(found, "Deployment", "causeway") ?? findObject(found, "Deployment", "causeway-certificate")
  );
}

/** Throws if Causeway is installed in another namespace: that daemon would lose its permissions and its DNS forwarding. */
export function refuseOtherNamespace(clusterRoleBinding: KubeObject | undefined, namespace: string): void {
  const installed = namespaceOfBinding(clusterRoleBinding) ?? namespace;
  if (installed !== namespace)
    throw usageError(
      `Causeway is installed in namespace "${installed}", not in "${namespace}": omit --namespace and --daemon-namespace`,
    );
}
