/** Adds and removes the node agent. The daemon's setting `nodeAgent.namespace` records whether it is on. */

import { Document } from "yaml";
import { NODE_AGENT_NAME } from "../../../model/node-agent.ts";
import { NODE_AGENT_FILE, readManifests } from "../../../setup/deploy-files.ts";
import type { ObjectApi, ObjectRef } from "../../../setup/object-api.ts";
import type { KubeObject } from "../../../setup/object-types.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Session } from "../../common/session.ts";
import type { InstallPlan } from "../install-plan.ts";
import { deletionError } from "../installation.ts";
import { invalidRecordWarnings, keepUserChanges } from "../user-changes.ts";
import { waitForDaemonSet } from "./daemon-set-rollout.ts";
import { findPullSecretFault, pullSecretsOf, setPullSecrets } from "./pull-secret.ts";

interface AgentPlan extends Pick<InstallPlan, "objects" | "kept" | "warnings"> {
  /** Lines that say why the nodes could not pull the image, and what to do. */
  readonly pullFault: readonly string[];
}

/** Gives the agent the image and the pull secrets of the daemon. Reads nothing if the agent is off. */
export async function planNodeAgent(
  session: Session,
  { kubectl, context, namespace }: DaemonClient,
  { hasNodeAgent, image, pullSecrets }: InstallPlan,
): Promise<AgentPlan> {
  if (!hasNodeAgent) return { objects: [], kept: [], warnings: [], pullFault: [] };
  if (namespace === NODE_AGENT_NAME)
    throw usageError(
      `The node agent needs namespace ${namespace} for itself: install the daemon in another one`,
    );
  const manifests = readManifests(NODE_AGENT_FILE, image, namespace);
  const defaults = manifests.find(({ kind }) => kind === "DaemonSet")!;
  const live = await kubectl.api.get("DaemonSet", NODE_AGENT_NAME, NODE_AGENT_NAME);
  const { object, kept } = keepUserChanges(defaults, live);
  const daemonSet = new Document(object);
  setPullSecrets(daemonSet, pullSecrets);
  const added = pullSecrets.filter((name) => !pullSecretsOf(live?.spec.template.spec).includes(name));
  const faults = await Promise.all(
    added.map((name) => findPullSecretFault(session, { kubectl, context, namespace: NODE_AGENT_NAME }, name)),
  );
  return {
    objects: manifests.map((each) => (each === defaults ? (daemonSet.toJS() as KubeObject) : each)),
    kept: kept.map((path) => `DaemonSet ${NODE_AGENT_NAME}: ${path}`),
    warnings: invalidRecordWarnings(live),
    pullFault: faults.flat(),
  };
}

/** The server creates nothing in the namespace of an earlier agent while it is being deleted. */
export async function waitForAgentDeletion(session: Session, daemon: DaemonClient): Promise<void> {
  const key = `Namespace/${NODE_AGENT_NAME}`;
  const deletionTime = await session.waitFor(
    async () => (await daemon.kubectl.api.get("Namespace", NODE_AGENT_NAME))?.metadata.deletionTimestamp,
    (time) => time && `the deletion of ${key}`,
  );
  if (deletionTime !== undefined) throw deletionError(session, daemon, key);
}

export function waitForNodeAgent(session: Session, daemon: DaemonClient): Promise<void> {
  return waitForDaemonSet(session, daemon, {
    name: NODE_AGENT_NAME,
    namespace: NODE_AGENT_NAME,
    subject: "the node agent",
    diagnosis: session.suggest(daemon.context, "check"),
  });
}

/**
 * Finds the object whose deletion removes the agent: its namespace, or only the DaemonSet if the namespace lacks our label.
 * @returns undefined without an agent
 */
export async function findAgentToDelete(api: ObjectApi): Promise<ObjectRef | undefined> {
  const name = NODE_AGENT_NAME;
  const namespace = await api.get("Namespace", name);
  if (namespace?.metadata.labels?.["causeway.dev/component"] === "node-agent")
    return { kind: "Namespace", name };
  return (
    namespace && (await api.get("DaemonSet", name, name)) && { kind: "DaemonSet", name, namespace: name }
  );
}
