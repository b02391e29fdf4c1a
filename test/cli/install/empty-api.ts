import { writeFileSync } from "node:fs";
import { createAuthority } from "../../../src/certificates/authority.ts";
import {
  type ApiServer,
  type ApiServerOptions,
  startApiServer,
} from "../../../src/embedded-kubernetes/api/server.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import type { ConfigMap } from "../../../src/setup/object-types.ts";
import { connectInPod } from "../../../src/setup/pod-client.ts";
import { PathApi, secretPath } from "./path-api.ts";

/** Starts an embedded API server, by default without CRDs, and writes `CONTEXT.kubeconfig` into the folder. */
export async function startEmptyApi(
  context: string,
  folder: string,
  parts: AsyncDisposableStack,
  contents: Pick<ApiServerOptions, "serviceCidrs" | "state"> = { serviceCidrs: ["10.96.0.0/16"] },
): Promise<{ server: ApiServer; api: PathApi; caPem: string }> {
  const authority = await createAuthority(context);
  const { keyPem, certificatePem } = await authority.issueServer({ hosts: ["127.0.0.1"] });
  const tls = { key: keyPem, cert: certificatePem, ca: authority.certificatePem };
  const server = parts.use(await startApiServer({ port: 0, tls, token: "tests", ...contents }));
  const kubeconfig = `${folder}/${context}.kubeconfig`;
  writeFileSync(kubeconfig, JSON.stringify(server.kubeconfig(context)), { mode: 0o600 });
  return { server, api: new PathApi(parts.use(await connectInPod(context, kubeconfig))), caPem: tls.ca };
}

export async function readSecret(api: PathApi, name: string): Promise<Readonly<Record<string, string>>> {
  const data = (await api.get<ConfigMap>(secretPath(name, NAMESPACE)))?.data ?? {};
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}
