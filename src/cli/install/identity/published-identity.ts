import { DEMO_COMMAND } from "../../../config/command-names.ts";
import { AUTO_ADDRESS } from "../../../config/setting-types.ts";
import {
  ANNOTATIONS,
  CA_SECRET,
  hasOtherIssuer,
  TLS_SECRET,
} from "../../../controllers/certificate/secrets.ts";
import { formatHostPort } from "../../../model/network/host-port.ts";
import { isNotFound } from "../../../setup/api-error.ts";
import { fingerprints } from "../../../setup/ca-fingerprints.ts";
import { parseSettings } from "../../../setup/daemon-settings.ts";
import {
  findOwnMember,
  type Identity,
  isOwnMember,
  isUninstalled,
  type Member,
} from "../../../setup/members.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { text } from "../../../text/json.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import { hostsOf } from "../../common/load-balancers.ts";
import { findReplicas } from "../../common/replicas.ts";
import type { Session } from "../../common/session.ts";
import { HELM_ID_CONFIG_MAP } from "../installation.ts";

/** The ClusterSetMembers of a cluster, and among them its own. */
export interface Published {
  readonly members: readonly Member[];
  readonly own: Member | undefined;
  /** Why `own` describes an earlier state of the installation, if it does. */
  readonly outdated: string | undefined;
}

/** Reads a cluster's identity and its ClusterSetMembers. Waits, because a new daemon needs seconds to publish the identity. */
export async function readIdentity(
  session: Session,
  daemon: DaemonClient,
): Promise<Identity & { readonly members: readonly Member[] }> {
  const { context } = daemon;
  const notInstalled = `No daemon runs in context "${context}": run causeway install there first`;
  const { members, own, outdated } = await session
    .waitFor(
      () => readPublished(daemon),
      ({ own, outdated }) =>
        own && !outdated ? undefined : `the daemon in ${context} to publish its identity`,
    )
    .catch((error: unknown) => {
      throw isNotFound(error) ? usageError(notInstalled) : error;
    });
  if (own === undefined) throw usageError((await whyUnpublished(session, daemon)) ?? notInstalled);
  if (outdated !== undefined)
    throw usageError(
      `ClusterSetMember ${own.metadata.name} in context "${context}" is from a former installation: ${outdated}`,
      "Run causeway install there. With another tool, see deploy/runbooks/problems/DuplicateClusterId.md",
    );
  const { addresses = [], trustBundle } = own.status ?? {};
  if (trustBundle === undefined) throw usageError(await whyNoAuthority(daemon));
  return { cluster: own.metadata.name, addresses, trustBundle, members };
}

/** @returns undefined if the daemon is not installed */
async function whyUnpublished(
  session: Session,
  { context, kubectl, namespace }: DaemonClient,
): Promise<string | undefined> {
  const deployment = await kubectl.api.unlessForbidden(
    kubectl.api.get("Deployment", "causeway", namespace),
    "an installed daemon may be overlooked",
  );
  return (
    deployment &&
    `The daemon in context "${context}" is installed, but has published no identity. To find the cause: ${session.suggest(context, "check")}`
  );
}

/** The demo's clusters share one CA by default. Only its replicas are reached without a pod. */
async function whyNoAuthority({ context, kubectl, namespace }: DaemonClient): Promise<string> {
  const replicas = await kubectl.api.unlessForbidden(
    findReplicas(kubectl, namespace),
    "the daemon is assumed to run in pods",
  );
  return replicas?.some(({ origin }) => origin !== undefined)
    ? `The clusters of this demo know each other already. To join them yourself, start it with: ${DEMO_COMMAND} --separate`
    : `The daemon in context "${context}" publishes no CA: set tls.caFile in its configuration`;
}

/** A ClusterSetMember outlives its daemon, so it is compared with the id and the CA that are installed now. */
export async function readPublished({ kubectl: { api }, namespace }: DaemonClient): Promise<Published> {
  const members = await api.list("ClusterSetMember");
  // The comparison is optional: a user may have only the permission to read ClusterSetMembers.
  const effect = "an identity from a former installation may not be noticed";
  const [ca, tls, helmId, settings] = await Promise.all([
    api.unlessForbidden(api.getSecretMetadata(CA_SECRET, namespace), effect),
    api.unlessForbidden(api.getSecretMetadata(TLS_SECRET, namespace), effect),
    api.unlessForbidden(api.get("ConfigMap", HELM_ID_CONFIG_MAP, namespace), effect),
    api.unlessForbidden(api.get("ConfigMap", "causeway", namespace), effect),
  ]);
  const { [ANNOTATIONS.cluster]: certifiedId, [ANNOTATIONS.fingerprint]: authority } =
    (hasOtherIssuer(tls) ? undefined : ca?.metadata.annotations) ?? {};
  const id =
    certifiedId ?? helmId?.data?.clusterId ?? text(settings && parseSettings(settings).get("clusterId"));
  const own =
    members.find((each) => isOwnMember(each) && each.metadata.name === id) ?? findOwnMember(members);
  return { members, own, outdated: own && whyOutdated(own, id, authority) };
}

/** @param id empty if it is not known */
function whyOutdated(own: Member, id: string, authority: string | undefined): string | undefined {
  if (id !== "" && own.metadata.name !== id) return `the cluster's id is now "${id}"`;
  if (isUninstalled(own)) return "Causeway was uninstalled";
  const bundle = own.status?.trustBundle;
  const hasOtherCa =
    authority !== undefined && bundle !== undefined && !fingerprints(bundle).includes(authority);
  return hasOtherCa ? `the cluster's CA is now ${authority}` : undefined;
}

/**
 * Returns the addresses that the daemon publishes once it runs with these settings.
 * @returns undefined while the load balancer has no address
 */
export async function readExpectedAddresses(
  { kubectl, namespace }: DaemonClient,
  advertise: readonly string[],
): Promise<readonly string[] | undefined> {
  const service = await kubectl.api.get("Service", "causeway-gossip", namespace);
  const port = service?.spec.ports?.[0]?.port ?? 0;
  const hosts = service?.spec.type === "LoadBalancer" ? hostsOf(service) : undefined;
  if (hosts?.length === 0 && advertise.includes(AUTO_ADDRESS)) return undefined;
  const automatic = (hosts ?? []).map((host) => formatHostPort({ host, port }));
  return advertise.flatMap((address) => (address === AUTO_ADDRESS ? automatic : address));
}
