/** `certificate` without `--renew`. Reports lead here, because the step of a renewal depends on the issuer, which no daemon knows. */
import { CLI_COMMAND } from "../../../config/command-names.ts";
import {
  ANNOTATIONS,
  type Annotations,
  CERT_MANAGER_ANNOTATION,
  hasOtherIssuer,
  TLS_SECRET,
} from "../../../controllers/certificate/secrets.ts";
import type { StatusDocument } from "../../../http/status/status-text.ts";
import type { KubeObject } from "../../../setup/object-types.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Health } from "../../common/health.ts";
import type { Session } from "../../common/session.ts";
import { nextLines, shellCommand } from "../../common/text.ts";
import { certificateProblemsOf } from "./certificate-requests.ts";

const MANUAL = `${CLI_COMMAND} docs certificates`;

interface Issued {
  readonly cluster: string;
  /** Known only for a certificate of Causeway's controller. */
  readonly notBefore?: string | undefined;
  readonly notAfter: string | undefined;
}

export async function showCertificate(session: Session, daemon: DaemonClient): Promise<Health> {
  const { context, namespace, kubectl } = daemon;
  const secret = await kubectl.api.getSecretMetadata(TLS_SECRET, namespace);
  const status = await kubectl.api.unlessFailed(
    daemon.statusOfAnyVersion(),
    "the daemon may refuse the certificate",
  );
  const issued = findIssued(secret, status);
  if (issued === undefined)
    throw usageError(
      `No daemon answers, and Secret ${namespace}/${TLS_SECRET} is missing or from another issuer`,
      ...nextLines("find the cause", session.suggest(context, "check")),
    );
  const problems = certificateProblemsOf(status);
  // A new certificate from the same CA repairs no other problem than an expiry.
  const isRenewable =
    problems.length === 0 || status?.problems.some(({ code }) => code === "CertificateExpires");
  await session.output.result("certificate", { context, ...issued, renewed: false, problems }, () =>
    problems.length === 0 ? [validityText(issued)] : problems.map((problem) => `✗ ${problem}`),
  );
  session.output.progress(
    ...(isRenewable ? renewalLines(session, daemon, secret) : nextLines("correct it", MANUAL)),
  );
  return problems.length === 0 ? "ok" : "critical";
}

/** Reads the annotations that Causeway's controller has written on the Secret. */
export function readIssued(annotations: Annotations): Issued {
  return {
    cluster: annotations[ANNOTATIONS.cluster] ?? "",
    notBefore: annotations[ANNOTATIONS.notBefore],
    notAfter: annotations[ANNOTATIONS.notAfter],
  };
}

export function validityText({ cluster, notBefore, notAfter }: Issued): string {
  const period = notBefore === undefined ? `until ${notAfter}` : `from ${notBefore} to ${notAfter}`;
  return `The certificate of cluster "${cluster}" is valid ${period}`;
}

function findIssued(secret: KubeObject | undefined, status: StatusDocument | undefined): Issued | undefined {
  if (isOfController(secret)) return readIssued(secret?.metadata.annotations ?? {});
  return status && { cluster: status.self.cluster, notAfter: status.self.certificateNotAfter };
}

function isOfController(secret: KubeObject | undefined): boolean {
  return secret !== undefined && !hasOtherIssuer(secret);
}

function renewalLines(
  session: Session,
  { context, namespace }: DaemonClient,
  secret: KubeObject | undefined,
): readonly string[] {
  const purpose = "if you need a new one now";
  if (isOfController(secret)) return nextLines(purpose, session.suggest(context, "certificate", "--renew"));
  const certificate = secret?.metadata.annotations?.[CERT_MANAGER_ANNOTATION];
  if (certificate === undefined) return nextLines(`${purpose}, let your issuer create it`, MANUAL);
  const { kubeconfig } = session.options;
  const flags = ["--context", context, ...(kubeconfig === undefined ? [] : ["--kubeconfig", kubeconfig])];
  return nextLines(
    `${purpose}, request it from cert-manager`,
    shellCommand("cmctl", "renew", certificate, "-n", namespace, ...flags),
  );
}
