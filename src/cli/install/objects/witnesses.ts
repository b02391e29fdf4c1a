/** Adds and removes the witnesses. */

import { Document } from "yaml";
import { WITNESS_NAME } from "../../../model/witness.ts";
import { checkImage, readManifests, WITNESSES_FILE } from "../../../setup/deploy-files.ts";
import type { ObjectApi } from "../../../setup/object-api.ts";
import type { KubeObject } from "../../../setup/object-types.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Session } from "../../common/session.ts";
import { findObject, type Installation, kubernetesMinor } from "../installation.ts";
import { keepUserChanges } from "../user-changes.ts";
import { waitForDaemonSet } from "./daemon-set-rollout.ts";
import { setPullSecrets } from "./pull-secret.ts";

/** While the witnesses are on, this annotation of ConfigMap causeway has their image. It restores them after an `uninstall`. */
export const WITNESS_IMAGE_ANNOTATION = "install.causeway.dev/witness-image";
/** The first version with `preStop.sleep`, which lets a witness outlive its endpoint. */
const MIN_KUBERNETES_MINOR = 30;

export interface WitnessOptions {
  readonly namespace: string;
  readonly witnesses?: "on" | "off" | undefined;
  readonly witnessImage?: string | undefined;
}

interface WitnessPlan {
  readonly image: string;
  readonly objects: readonly KubeObject[];
  readonly kept: readonly string[];
}

/** @returns undefined if the witnesses are off */
export function planWitnesses(
  { namespace, witnesses, witnessImage }: WitnessOptions,
  found: Installation,
  pullSecrets: readonly string[],
): WitnessPlan | undefined {
  const live = findObject(found, "DaemonSet", WITNESS_NAME);
  const installedImage =
    live?.spec.template.spec.containers[0]?.image ??
    findObject(found, "ConfigMap", "causeway")?.metadata.annotations?.[WITNESS_IMAGE_ANNOTATION];
  if (witnesses === "off" || (witnesses === undefined && installedImage === undefined)) {
    if (witnessImage !== undefined) throw usageError("--witness-image needs --witnesses on");
    return undefined;
  }
  if (kubernetesMinor(found) < MIN_KUBERNETES_MINOR)
    throw usageError(
      `Witnesses need Kubernetes 1.${MIN_KUBERNETES_MINOR} or newer: found ${found.kubernetesVersion}. Use --witnesses off`,
    );
  const image = checkImage("--witness-image", witnessImage) ?? installedImage;
  const manifests = readManifests(WITNESSES_FILE, image, namespace);
  const defaults = manifests.find(({ kind }) => kind === "DaemonSet")!;
  const { object, kept } = keepUserChanges(defaults, live);
  const daemonSet = new Document(object);
  setPullSecrets(daemonSet, pullSecrets);
  return {
    image: String(daemonSet.getIn(["spec", "template", "spec", "containers", 0, "image"])),
    objects: manifests.map((each) => (each === defaults ? (daemonSet.toJS() as KubeObject) : each)),
    kept: kept.map((path) => `DaemonSet ${WITNESS_NAME}: ${path}`),
  };
}

export function waitForWitnesses(session: Session, daemon: DaemonClient): Promise<void> {
  const { context, namespace } = daemon;
  const selector = `--selector=app.kubernetes.io/name=${WITNESS_NAME}`;
  return waitForDaemonSet(session, daemon, {
    name: WITNESS_NAME,
    namespace,
    subject: "the witnesses' DaemonSet",
    diagnosis: session.suggestKubectl(context, "-n", namespace, "get", "pods", selector),
  });
}

/** Deletes the Service first, so that the daemon stops checking the witnesses before they fall silent. */
export async function deleteWitnesses(api: ObjectApi, namespace: string): Promise<void> {
  for (const kind of ["Service", "DaemonSet", "NetworkPolicy"] as const)
    await api.delete(kind, { name: WITNESS_NAME, namespace });
}
