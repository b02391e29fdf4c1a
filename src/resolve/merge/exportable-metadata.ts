import { SERVICE_ACCOUNT_ANNOTATION } from "../../model/well-known-labels.ts";

/** Domains of Kubernetes and its projects, and of Causeway. */
const PLATFORM = "kubernetes.io k8s.io causeway.dev";
/** Domains of deployment tools. Such a tool finds its objects by metadata, and deletes those that are not in its manifests. */
const DELIVERY = `
  argoproj.io argoproj-labs.io carvel.dev cattle.io crossplane.io fluxcd.io gke.io harness.io helm.sh k14s.io karmada.io
  kluctl.io knative.dev kpt.dev oam.dev open-cluster-management.io openshift.io operatorframework.io pulumi.com rancher.io
  skaffold.dev spinnaker.io tanka.dev tekton.dev weave.works werf.io`;
/** Domains of tools for clean-up, backup, replication and admission. */
const UPKEEP = `
  appscode.com clastix.io downscaler emberstack.com gatekeeper.sh janitor k8up.io kasten.io keel.sh kyverno.io mittwald.de
  projectcapsule.dev stakater.com velero.io`;
/** Domains of certificate managers, load balancers, gateways and service meshes. */
const NETWORK = `
  amazonaws.com apisix.apache.org azure.com cert-manager.io cilium.io cloud.google.com containo.us envoyproxy.io f5.com
  getambassador.io haproxy.com haproxy.org hashicorp.com io.cilium istio.io k8s.aws konghq.com kube-vip.io kuma.io linkerd.io
  metallb.io nginx.com nginx.org ngrok.com openservicemesh.io projectcalico.org projectcontour.io purelb.io solo.io
  submariner.io tailscale.com traefik.io universe.tf`;

/**
 * Labels and annotations of these domains and their subdomains are not copied to ServiceImports, because controllers in this
 * cluster act on them. For example, Argo CD would delete a ServiceImport that has its tracking label.
 */
const CONTROLLER_DOMAINS: ReadonlySet<string> = new Set(
  [PLATFORM, DELIVERY, UPKEEP, NETWORK].flatMap((domains) => domains.trim().split(/\s+/)),
);

/** Keys of this domain are informational (kubernetes.io, "Recommended Labels"). They are copied, except for `TRACKING_KEYS`. */
const RECOMMENDED_DOMAIN = "app.kubernetes.io";
/** Argo CD and Helm find their objects by these keys. */
const TRACKING_KEYS: ReadonlySet<string> = new Set([
  `${RECOMMENDED_DOMAIN}/instance`,
  `${RECOMMENDED_DOMAIN}/managed-by`,
]);
const CONTROLLER_KEYS: ReadonlySet<string> = new Set(["istio-injection"]);

/** Whether an exported label or annotation may be copied to the ServiceImport. */
export function isApplicableKey(key: string): boolean {
  if (key === SERVICE_ACCOUNT_ANNOTATION) return true;
  const slash = key.indexOf("/");
  if (slash < 0) return !CONTROLLER_KEYS.has(key);
  const domain = key.slice(0, slash);
  if (domain === RECOMMENDED_DOMAIN) return !TRACKING_KEYS.has(key);
  const labels = domain.split(".");
  return !labels.some((_, at) => CONTROLLER_DOMAINS.has(labels.slice(at).join(".")));
}
