import { hash } from "node:crypto";
import { Document, isMap, Scalar } from "yaml";
import { fields, parseJson, text } from "../../kubernetes/objects/json.ts";
import { isClusterId } from "../../model/names.ts";
import { type KubeObject, MIN_KUBERNETES_MINOR } from "../kubectl.ts";
import { usageError } from "../options.ts";
import { CA_SECRET, TLS_SECRET } from "./certificate-secrets.ts";
import { CRD_FILES, INSTALL_FILES, readManifests, releasedImage } from "./deploy-files.ts";
import {
  CERTIFICATE_CRD,
  clustersetUri,
  findObject,
  type Installation,
  parseSettings,
  refuseHelmRelease,
  refuseOtherNamespace,
  SAVED_SERVICE_ANNOTATION,
} from "./installation.ts";
import type { ConfigMap, Service } from "./object-types.ts";

/** For an undefined option, the existing installation keeps its value. */
export interface InstallOptions {
  readonly context: string;
  readonly namespace: string;
  readonly image?: string | undefined;
  readonly clusterId?: string | undefined;
  readonly clusterset?: string | undefined;
  readonly region?: string | undefined;
  readonly network?: string | undefined;
  readonly advertise?: readonly string[] | undefined;
  readonly reverseRanges?: readonly string[] | undefined;
  readonly serviceType?: string | undefined;
  readonly serviceAnnotations?: Readonly<Record<string, string>>;
  /** With `own`, cert-manager creates a CA for the cluster. */
  readonly issuer?: "own" | { readonly kind: string; readonly name: string } | undefined;
}

export interface InstallPlan {
  readonly clusterId: string;
  readonly image: string;
  /** Whether the daemon's address is that of a load balancer, which may take some time to exist. */
  readonly hasLoadBalancer: boolean;
  /** All objects to apply, except the CRDs. */
  readonly objects: readonly KubeObject[];
}

const CONTROLLER_FILE = "certificate-controller.yaml";
const NODE_PORTS = { min: 30_000, max: 32_767 };

/** Fills the options and the state of the cluster into the manifests of `deploy/`. */
export function planInstallation(options: InstallOptions, found: Installation): InstallPlan {
  refuseHelmRelease(findObject(found, "Deployment", "causeway"), "upgrade");
  refuseOtherNamespace(found.objects.get("ClusterRoleBinding/causeway"), options.namespace);
  const minor = Number(/^v1\.(\d+)/.exec(found.kubernetesVersion)?.[1]);
  if (minor < MIN_KUBERNETES_MINOR)
    throw usageError(
      `Causeway needs Kubernetes 1.${MIN_KUBERNETES_MINOR} or newer: found ${found.kubernetesVersion}`,
    );
  const image = chooseImage(options, found);
  const documents = chooseFiles(options, found)
    .flatMap((file) => readManifests(file, image, options.namespace))
    .map((object): Document => new Document(object));
  const find = (kind: string, name: string) =>
    documents.find((each) => each.get("kind") === kind && each.getIn(["metadata", "name"]) === name);

  const configMap = find("ConfigMap", "causeway")!;
  const settings = parseSettings(
    findObject(found, "ConfigMap", "causeway") ?? (configMap.toJS() as ConfigMap),
  );
  const clusterId = chooseClusterId(options, text(settings.get("clusterId")) || found.propertyId);
  updateSettings(settings, { ...options, clusterId }, found);
  const settingsText = settings.toString({ lineWidth: 0, flowCollectionPadding: false });
  configMap.setIn(["data", "daemon.yaml"], settingsText);

  for (const document of documents)
    if (document.get("kind") === "Deployment") updateDeployment(document, settingsText, found);
  const service = find("Service", "causeway-gossip")!;
  updateService(service, options, found);
  if (minor === MIN_KUBERNETES_MINOR)
    find("PodDisruptionBudget", "causeway")?.deleteIn(["spec", "unhealthyPodEvictionPolicy"]);
  find("Certificate", CA_SECRET)?.setIn(["spec", "commonName"], clusterId);
  const certificate = find("Certificate", "causeway");
  certificate?.setIn(["spec", "uris"], [`${clustersetUri(settings)}/cluster/${clusterId}`]);
  if (options.issuer !== "own") certificate?.setIn(["spec", "issuerRef"], options.issuer);

  const hasLoadBalancer = service.getIn(["spec", "type"]) === "LoadBalancer";
  return { clusterId, image, hasLoadBalancer, objects: documents.map((each) => each.toJS() as KubeObject) };
}

function chooseImage(options: InstallOptions, found: Installation): string {
  const installed = findObject(found, "Deployment", "causeway")?.spec.template.spec.containers[0]?.image;
  const image = options.image ?? releasedImage() ?? installed;
  if (image !== undefined) return image;
  throw usageError(
    "--image is missing: this copy of Causeway names no registry. deploy/README.md shows how to build the image",
  );
}

function chooseFiles(options: InstallOptions, found: Installation): readonly string[] {
  return [
    ...INSTALL_FILES.filter((file) => file !== CONTROLLER_FILE && !CRD_FILES.includes(file)),
    ...chooseCertificateFiles(options, found),
    ...(found.crds.has("securitycontextconstraints.security.openshift.io") ? ["openshift.yaml"] : []),
  ];
}

function chooseCertificateFiles(
  { issuer }: InstallOptions,
  { crds, secrets, objects }: Installation,
): readonly string[] {
  const hasController = objects.has("Deployment/causeway-certificate");
  const hasCertManager = objects.has("Certificate/causeway");
  if (issuer === undefined) {
    const hasOtherIssuer = hasCertManager || (secrets.has(TLS_SECRET) && !secrets.has(CA_SECRET));
    return hasOtherIssuer && !hasController ? [] : [CONTROLLER_FILE];
  }
  if (!crds.has(CERTIFICATE_CRD)) throw usageError("cert-manager is not installed in this cluster");
  if (!hasCertManager && (hasController || secrets.has(TLS_SECRET)))
    throw usageError(
      'This cluster has another issuer, and a change would disconnect it: see "Change the issuer" in deploy/manual/certificates.md',
    );
  return [...(issuer === "own" ? ["issuer"] : []), "certificate"].map(
    (name) => `components/cert-manager/${name}.yaml`,
  );
}

function chooseClusterId({ clusterId, context }: InstallOptions, present: string): string {
  const id = clusterId ?? (present || context);
  if (present !== "" && id !== present)
    throw usageError(`This cluster has the id "${present}", which cannot change to "${id}"`);
  if (isClusterId(id)) return id;
  throw usageError(`${JSON.stringify(id)} is not a valid cluster id: choose one with --cluster-id`);
}

function updateSettings(settings: Document, options: InstallOptions, found: Installation): void {
  const before = clustersetUri(settings);
  const quoted = (value: string) => Object.assign(new Scalar(value), { type: Scalar.QUOTE_DOUBLE });
  for (const key of ["clusterId", "clusterset", "region", "network"] as const) {
    const value = options[key];
    if (value !== undefined && value !== settings.get(key)) settings.set(key, quoted(value));
  }
  for (const [section, key, values] of [
    ["gossip", "advertise", options.advertise],
    ["dns", "reverseRanges", options.reverseRanges],
  ] as const) {
    if (values === undefined) continue;
    if (!isMap(settings.get(section))) settings.delete(section);
    // An older daemon refuses a setting that it does not know, even an empty one.
    if (values.length > 0) settings.setIn([section, key], values.map(quoted));
    else if (settings.has(section)) settings.deleteIn([section, key]);
  }
  if (found.objects.has("Deployment/causeway") && clustersetUri(settings) !== before)
    throw usageError(
      `This cluster belongs to ${before}: uninstall Causeway before you change the clusterset`,
    );
}

function updateDeployment(deployment: Document, settingsText: string, found: Installation): void {
  // Pods read the configuration only when they start. A changed checksum makes the Deployment replace them.
  deployment.setIn(
    ["spec", "template", "metadata", "annotations", "checksum/config"],
    hash("sha256", settingsText),
  );
  const before = findObject(found, "Deployment", text(deployment.getIn(["metadata", "name"])))?.spec;
  const resources = before?.template.spec.containers[0]?.resources;
  if (before?.replicas) deployment.setIn(["spec", "replicas"], before.replicas);
  if (resources) deployment.setIn(["spec", "template", "spec", "containers", 0, "resources"], resources);
}

function readSavedService(found: Installation): Service | undefined {
  const saved = findObject(found, "ConfigMap", "causeway")?.metadata.annotations?.[SAVED_SERVICE_ANNOTATION];
  if (saved === undefined) return undefined;
  const service = parseJson(saved);
  const { metadata, spec } = fields(service);
  if (metadata && Array.isArray(fields(spec).ports)) return service as Service;
  throw usageError(
    `Annotation ${SAVED_SERVICE_ANNOTATION} of ConfigMap causeway is not a Service: remove it`,
  );
}

function updateService(service: Document, options: InstallOptions, found: Installation): void {
  const before = findObject(found, "Service", "causeway-gossip") ?? readSavedService(found);
  const type = options.serviceType ?? before?.spec.type ?? "LoadBalancer";
  service.setIn(["spec", "type"], type);
  // Copy the existing annotations. Otherwise server-side apply would remove them, and make an internal load balancer public.
  for (const [key, value] of Object.entries({
    ...before?.metadata.annotations,
    ...options.serviceAnnotations,
  }))
    if (!key.startsWith("kubectl.kubernetes.io/")) service.setIn(["metadata", "annotations", key], value);
  for (const field of ["loadBalancerClass", "loadBalancerSourceRanges"] as const)
    if (type === "LoadBalancer" && before?.spec[field]) service.setIn(["spec", field], before.spec[field]);
  // With the policy Local, a node port would work only on the nodes that run the daemon.
  if (type !== "LoadBalancer") service.deleteIn(["spec", "externalTrafficPolicy"]);
  const port = Number(options.advertise?.[0]?.split(":").at(-1));
  const nodePort = port >= NODE_PORTS.min && port <= NODE_PORTS.max ? port : before?.spec.ports[0]?.nodePort;
  if (type === "NodePort" && nodePort !== undefined)
    service.setIn(["spec", "ports", 0, "nodePort"], nodePort);
}
