/** Pods on real nodes that run the programs of this machine. */
import { mkdirSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { PROJECT } from "../../../deploy/release/project.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage } from "../harness/images.ts";
import { SHOP, shell } from "../kubelet/shop.ts";
import { installPrograms } from "./installed-programs.ts";

const IMAGE = "host";
export const programs = await installPrograms();
/** The test and all its pods share this folder. */
export const SHARED = join(shell.folder, "pools");
export const TLS = {
  certificate: `${SHARED}/tls.crt`,
  key: `${SHARED}/tls.key`,
  javaStore: `${SHARED}/trusted.jks`,
};

/** Creates the image, which has only links into `/usr`, and the servers' certificate. */
export async function prepareHostPods(): Promise<void> {
  const layer = join(SHARED, "layer");
  mkdirSync(join(layer, "tmp"), { recursive: true });
  for (const name of ["bin", "lib", "lib64"]) symlinkSync(`usr/${name}`, join(layer, name));
  addImage(readFacts().images, IMAGE, { Layers: [layer], User: "0:0", Entrypoint: [] });
  await shell.run(`
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop -keyout ${TLS.key} -out ${TLS.certificate} \\
      -addext 'subjectAltName=DNS:*.${SHOP}.svc.clusterset.local'
    keytool -importcert -noprompt -file ${TLS.certificate} -keystore ${TLS.javaStore} -storetype JKS -storepass public`);
}

export interface Workload {
  readonly name: string;
  readonly replicas: number;
  readonly script: string;
  readonly variables: Readonly<Record<string, string>>;
  readonly readinessProbe?: object;
  /** More fields for the spec of the pods. */
  readonly podSpec?: object;
}

export function deploymentOf({
  name,
  replicas,
  script,
  variables,
  readinessProbe,
  podSpec,
}: Workload): object {
  const labels = { app: name };
  const runtimes = programs.runtimeFolders.filter((folder) => !`${folder}/`.startsWith("/usr/"));
  const paths = [
    "/usr",
    "/etc",
    PROJECT,
    process.execPath,
    dirname(programs.javaClasses),
    ...runtimes,
    SHARED,
  ];
  const container = {
    name,
    image: IMAGE,
    command: ["/bin/sh", "-ec", script],
    env: Object.entries(variables).map(([key, value]) => ({ name: key, value })),
    // A pod without a request gets almost no CPU time while others start.
    resources: { requests: { cpu: "100m" } },
    volumeMounts: paths.map((mountPath, at) => ({ name: `host-${at}`, mountPath, readOnly: true })),
    readinessProbe,
  };
  const volumes = paths.map((path, at) => ({ name: `host-${at}`, hostPath: { path } }));
  const template = { metadata: { labels }, spec: { containers: [container], volumes, ...podSpec } };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace: SHOP },
    spec: { replicas, selector: { matchLabels: labels }, template },
  };
}
