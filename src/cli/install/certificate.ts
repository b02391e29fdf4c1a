import { parseArgs } from "node:util";
import type { Logger } from "pino";
import { configuredClusterId } from "../../config/config.ts";
import { readConfig } from "../../config/read-config.ts";
import { createLogger } from "../../daemon/logging/log.ts";
import { findNamespace } from "../../kubernetes/client/kubeconfig.ts";
import { readClusterId } from "../../kubernetes/clusterset-member/read-cluster-id.ts";
import { DaemonError } from "../../model/errors.ts";
import type { ClusterId } from "../../model/names.ts";
import { systemClock } from "../../runtime/clock.ts";
import { Kubectl, NAMESPACE } from "../kubectl.ts";
import { parseSeconds, usageError } from "../options.ts";
import { print, shellWord } from "../output.ts";
import { CertificateController } from "./certificate-controller.ts";
import {
  ANNOTATIONS,
  describeRequest,
  readAnnotations,
  sendRequest,
  TLS_SECRET,
} from "./certificate-secrets.ts";
import { ObjectApi } from "./object-api.ts";

export const HELP = `Shows or renews the certificate of a cluster's daemon. The keys are created in the cluster and stay there.

Usage: causeway certificate [--context NAME] [--renew] [--dry-run]
       causeway certificate --config FILE

  --context NAME   context of kubectl (default: the current one)
  --renew          issue a certificate with a new key now, for example after the key was stolen
  --timeout TIME   how long to wait for it (default 60s)
  --dry-run        print the change, and do not make it
  --config FILE    run the controller of Deployment causeway-certificate, with the daemon's configuration. It creates the
                   cluster's CA, issues certificates for 90 days, and renews them after 60
`;
const ID_RETRY_MS = 2_000;

export async function run(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      context: { type: "string" },
      renew: { type: "boolean" },
      timeout: { type: "string" },
      "dry-run": { type: "boolean" },
      config: { type: "string" },
    },
  });
  if (values.config !== undefined) {
    if (Object.keys(values).length > 1) throw usageError("--config cannot be combined with other options");
    await runController(values.config);
    return 0;
  }
  const timeoutSeconds = parseSeconds("--timeout", values.timeout ?? "60s");
  const { context } = await Kubectl.open(values.context);
  await using api = await ObjectApi.open(context);
  const before = await readAnnotations(api, TLS_SECRET);
  if (values.renew && values["dry-run"]) {
    print(describeRequest("renew"));
    return 0;
  }
  const current = values.renew ? await sendRequest(api, "renew", timeoutSeconds) : before;
  const { [ANNOTATIONS.cluster]: cluster = "", [ANNOTATIONS.notBefore]: notBefore } = current;
  print(
    `The certificate of cluster "${cluster}" is valid from ${notBefore} to ${current[ANNOTATIONS.notAfter]}`,
  );
  if (values.renew) {
    const patch = JSON.stringify({ spec: { certificatesNotBefore: notBefore } });
    print(
      "\nNext, if the old key was stolen, refuse it in every other cluster. The pods have the new key within two minutes:",
    );
    print(`  kubectl --context OTHER patch csm ${shellWord(cluster)} --type merge -p ${shellWord(patch)}`);
  }
  return 0;
}

async function runController(configFile: string): Promise<void> {
  const command = readConfig(["--config", configFile, "--check-config=settings"], process.env);
  if (command.kind !== "check") throw new Error("bug: the configuration was not read");
  const { config } = command;
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());
  const log = await createLogger(config.log);
  await using api = await ObjectApi.open(config.kubernetes.context, config.kubernetes.kubeconfig);
  const cluster = configuredClusterId(config) ?? (await waitForClusterId(api, log, stop.signal));
  if (cluster === undefined) return;
  log.setBindings({ cluster });
  const { trustDomain, clusterset } = config;
  const namespace = config.namespace || (findNamespace() ?? NAMESPACE);
  log.info({ namespace, clusterset }, "certificate controller starting");
  await new CertificateController({
    api,
    clock: systemClock,
    log,
    namespace,
    trustDomain,
    clusterset,
    cluster,
  }).run(stop.signal);
}

/** Waits for the ClusterProperty with the cluster id. A tool that installs many clusters may create it after the manifests. */
async function waitForClusterId(
  { client }: ObjectApi,
  log: Logger,
  signal: AbortSignal,
): Promise<ClusterId | undefined> {
  for (let lastProblem = ""; ; ) {
    try {
      return await readClusterId({ client, clock: systemClock, log, signal });
    } catch (error) {
      if (!(error instanceof DaemonError)) throw error;
      if (error.message !== lastProblem) log.warn({ problem: error.message }, "waiting for the cluster id");
      lastProblem = error.message;
      await systemClock.sleep(ID_RETRY_MS, signal);
    }
  }
}
