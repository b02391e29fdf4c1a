import type { DaemonClient } from "../common/daemon-client.ts";
import { CERTIFICATE_SELECTOR, findCertificatePods, podStateText } from "../common/replicas.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import { creationFailuresOf, creationRemedy } from "./creation-failures.ts";
import { type CheckFinding, passed } from "./finding.ts";

const NAME = "causeway-certificate";
const SUBJECT = { group: "daemon", code: "CertificateController" } as const;
const EFFECT = "so this cluster's certificate is not renewed";

/** Without this check, a failure of the certificate controller would show only shortly before the certificate expires. */
export async function checkCertificateController(
  daemon: DaemonClient,
  commands: CommandsToCopy,
): Promise<CheckFinding | readonly CheckFinding[]> {
  const { kubectl, namespace } = daemon;
  const deployment = await kubectl.api.get("Deployment", NAME, namespace);
  if (deployment === undefined) return checkAbsence(daemon, commands);
  if (deployment.spec.replicas === 0)
    return {
      ...SUBJECT,
      result: "warning",
      message: `Deployment ${NAME} is scaled to 0, ${EFFECT}`,
      ...commands.changeInstallation("scale", `deployment/${NAME}`, "--replicas=1"),
    };
  const pods = await findCertificatePods(kubectl, namespace);
  const notRunning = pods.filter(({ notReady }) => notReady).map(podStateText);
  const details = [...notRunning, ...creationFailuresOf(deployment)];
  if (pods.length > 0 && details.length === 0)
    return passed("daemon", SUBJECT.code, "the certificate controller runs");
  return {
    ...SUBJECT,
    result: "warning",
    message:
      notRunning.length < pods.length
        ? `a pod of Deployment ${NAME} does not run`
        : `no pod of Deployment ${NAME} runs, ${EFFECT}`,
    details,
    ...(notRunning.length === 0
      ? creationRemedy(commands)
      : { next: commands.inDaemonNamespace("describe", "pods", "-l", CERTIFICATE_SELECTOR) }),
  };
}

/** An installation with cert-manager or with certificates of the user has no controller, and usually no ServiceAccount for it. */
async function checkAbsence(
  { kubectl, namespace }: DaemonClient,
  commands: CommandsToCopy,
): Promise<readonly CheckFinding[]> {
  if ((await kubectl.api.get("ServiceAccount", NAME, namespace)) === undefined) return [];
  // The server checks permissions first, so a read of a kind that it lacks could be forbidden.
  const hasCertManager = await kubectl.api.isServed("Certificate");
  if (hasCertManager && (await kubectl.api.get("Certificate", "causeway", namespace))) return [];
  const message = `Deployment ${NAME} is missing, ${EFFECT}. If you renew it yourself, delete ServiceAccount ${NAME}`;
  return [{ ...SUBJECT, result: "warning", message, ...commands.reinstall }];
}
