/** Recognises the deployment tool that manages an object, by the marks that the tool puts on it. */
import { quoteValue } from "../text/printable.ts";
import type { KubeObject } from "./object-types.ts";

export interface Owner {
  readonly tool: "Karmada" | "Fleet" | "Flux" | "Argo CD" | "Helm";
  /** The subject of a sentence, such as `Argo CD (Application "east")`. */
  readonly name: string;
  /** The step that makes a lasting change of the object. */
  readonly changeStep: string;
  /** The step that removes Causeway from a cluster. */
  readonly removalStep: string;
  /** The name of the release, if the tool is Helm. */
  readonly release?: string;
}

const KARMADA: Owner = {
  tool: "Karmada",
  name: "Karmada",
  changeStep: "make the change in its control plane, or by an OverridePolicy for this cluster alone",
  removalStep:
    'first exclude the cluster from its ClusterPropagationPolicy, as in "Remove Causeway" of deploy/with/karmada/details.md',
};
const FLEET: Owner = {
  tool: "Fleet",
  name: "Fleet",
  changeStep: "make the change in the bundle in Git",
  removalStep: "take the cluster out of the targets of the GitRepo",
};

/** Helm comes last, because Fleet and Flux install charts with it. */
export function findOwner(object: Pick<KubeObject, "metadata"> | undefined): Owner | undefined {
  const { labels = {}, annotations = {}, managedFields = [] } = object?.metadata ?? {};
  const marks = { ...annotations, ...labels };
  if (labels["karmada.io/managed"] === "true") return KARMADA;
  const release = annotations["meta.helm.sh/release-name"];
  if (release !== undefined && annotations["objectset.rio.cattle.io/id"]) return FLEET;
  const helmRelease = labels["helm.toolkit.fluxcd.io/name"];
  if (helmRelease !== undefined)
    return {
      tool: "Flux",
      name: `Flux (HelmRelease ${quoteValue(helmRelease)})`,
      changeStep: "make the change in the values of the HelmRelease",
      removalStep: "delete the HelmRelease in Git",
    };
  const kustomization = labels["kustomize.toolkit.fluxcd.io/name"];
  if (kustomization !== undefined && marks["kustomize.toolkit.fluxcd.io/reconcile"] !== "disabled")
    return {
      tool: "Flux",
      name: `Flux (Kustomization ${quoteValue(kustomization)})`,
      changeStep: "make the change in Git",
      removalStep: "suspend the Kustomization, repeat this command with --force, and then delete it in Git",
    };
  // Before version 3, Argo CD tracks by a label that Helm charts set too, so only its field manager identifies it.
  const application = annotations["argocd.argoproj.io/tracking-id"]?.split(":", 1)[0];
  if (application || managedFields.some(({ manager }) => manager === "argocd-controller"))
    return {
      tool: "Argo CD",
      name: application ? `Argo CD (Application ${quoteValue(application)})` : "Argo CD",
      changeStep: "make the change in the source of the Application",
      removalStep: "delete the Application, or take the cluster out of its ApplicationSet",
    };
  if (release === undefined) return undefined;
  return {
    tool: "Helm",
    name: `Helm release ${quoteValue(release)}`,
    changeStep: "use helm upgrade",
    removalStep: "use helm uninstall",
    release,
  };
}
