import { setFlagsFromString } from "node:v8";
import type { Logger } from "pino";
import { configuredClusterId } from "../../../config/config.ts";
import { readConfig } from "../../../config/read-config.ts";
import { CertificateController } from "../../../controllers/certificate/certificate-controller.ts";
import { TLS_SECRET } from "../../../controllers/certificate/secrets.ts";
import { createLogger } from "../../../daemon/logging/log.ts";
import type { KubeClient } from "../../../kubernetes/client/client.ts";
import { findNamespace } from "../../../kubernetes/client/kubeconfig.ts";
import { readClusterId } from "../../../kubernetes/clusterset-member/read-cluster-id.ts";
import { DaemonError } from "../../../model/errors.ts";
import type { ClusterId } from "../../../model/names.ts";
import { systemClock } from "../../../runtime/clock.ts";
import { NAMESPACE } from "../../../setup/deploy-files.ts";
import { ObjectApi } from "../../../setup/object-api.ts";
import { connectInPod } from "../../../setup/pod-client.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { Values } from "../../arguments.ts";
import { type Command, defineCommand } from "../../common/command.ts";
import type { Health } from "../../common/health.ts";
import type { Session } from "../../common/session.ts";
import { nextLines } from "../../common/text.ts";
import { describeRequest, readAnnotations, sendRequest } from "./certificate-requests.ts";
import { readIssued, showCertificate, validityText } from "./show-certificate.ts";

const HELP = `Shows the certificate of a cluster's daemon, and how to renew it. Causeway's controller creates the keys in the cluster, and
they stay there.

Usage: causeway certificate [--context NAME] [--renew] [--dry-run]
       causeway certificate --config FILE

  --renew          let that controller issue a certificate with a new key now, for example after the key was stolen
  --dry-run        print the change, and do not make it
  --config FILE    run the controller of Deployment causeway-certificate, with the daemon's configuration. It creates the
                   cluster's CA, issues certificates for 90 days, and renews them after 60`;
const ID_RETRY_MS = 2_000;
const OPTIONS = {
  renew: { type: "boolean" },
  "dry-run": { type: "boolean" },
  config: { type: "string", completion: "files" },
} as const;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "60s",
  unused: [
    { names: ["status-port"], when: "with --renew", applies: ({ renew }) => renew === true },
    { names: ["timeout"], when: "without --renew", applies: ({ renew }) => !renew },
  ],
  interrupted:
    "Interrupted. A renewal that was requested is still carried out: run the command without --renew to see its result",
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  const { output } = session;
  if (values.config !== undefined) {
    if (Object.keys(values).length > 1) throw usageError("--config cannot be combined with other options");
    await runController(values.config, session.signal);
    return "ok";
  }
  const daemon = await session.daemon();
  if (!values.renew) return showCertificate(session, daemon);
  const { context, namespace } = daemon;
  const before = await readAnnotations(daemon, TLS_SECRET);
  const renewed = !values["dry-run"];
  const issued = readIssued(renewed ? await sendRequest(session, daemon, "renew") : before);
  await output.result("certificate", { context, ...issued, renewed }, () => [
    renewed ? validityText(issued) : describeRequest("renew", namespace),
  ]);
  const patch = JSON.stringify({ spec: { certificatesNotBefore: issued.notBefore } });
  if (renewed)
    output.progress(
      ...nextLines(
        "if the old key was stolen, refuse it in every other cluster. The pods have the new key within two minutes",
        session.suggestKubectl(
          "OTHER",
          "patch",
          "clustersetmembers.causeway.dev",
          issued.cluster,
          "--type",
          "merge",
          "-p",
          patch,
        ),
      ),
    );
  return "ok";
}

async function runController(configFile: string, signal: AbortSignal): Promise<void> {
  // The optimising compilers would take 9 MiB, most of it for the HTTP parser of undici, which is WebAssembly.
  setFlagsFromString("--max-opt=0 --no-wasm-tier-up --no-wasm-dynamic-tiering");
  const parsed = readConfig(["--config", configFile, "--check-config=settings"], process.env);
  if (parsed.kind !== "check") throw new Error("bug: the configuration was not read");
  const { config } = parsed;
  const log = await createLogger(config.log);
  // `check` looks for outages of the API in this log. A level that shows the start of one must also show its end.
  const clientLog = log.level === "warn" ? log.child({}, { level: "info" }) : log;
  await using client = await connectInPod(config.kubernetes.context, config.kubernetes.kubeconfig, clientLog);
  const cluster = configuredClusterId(config) ?? (await waitForClusterId(client, log, signal));
  if (cluster === undefined) return;
  for (const each of new Set([log, clientLog])) each.setBindings({ cluster });
  const { trustDomain, clusterset } = config;
  const namespace = config.namespace || (findNamespace() ?? NAMESPACE);
  log.info({ namespace, clusterset }, "certificate controller starting");
  await new CertificateController({
    api: new ObjectApi(client),
    clock: systemClock,
    log,
    namespace,
    trustDomain,
    clusterset,
    cluster,
  }).run(signal);
}

/** Waits for the ClusterProperty with the cluster id. A tool that installs many clusters may create it after the manifests. */
async function waitForClusterId(
  client: KubeClient,
  log: Logger,
  signal: AbortSignal,
): Promise<ClusterId | undefined> {
  for (let lastProblem = ""; ;) {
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
