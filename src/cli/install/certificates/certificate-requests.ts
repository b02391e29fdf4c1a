import {
  ANNOTATIONS,
  type Annotations,
  CA_SECRET,
  hasOtherIssuer,
  type SecretRequest,
  TLS_SECRET,
} from "../../../controllers/certificate/secrets.ts";
import type { StatusDocument } from "../../../http/status/status-text.ts";
import { DaemonError } from "../../../model/errors.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Session } from "../../common/session.ts";

/** @throws DaemonError CONFIG_INVALID if the certificate controller does not manage the Secret */
export async function readAnnotations(
  { kubectl, namespace }: DaemonClient,
  name: string,
): Promise<Annotations> {
  const read = (secret: string) => kubectl.api.getSecretMetadata(secret, namespace);
  const tls = await read(TLS_SECRET);
  const annotations = (name === TLS_SECRET ? tls : await read(name))?.metadata.annotations;
  if (!hasOtherIssuer(tls) && annotations?.[ANNOTATIONS.cluster] !== undefined) return annotations;
  const problem = hasOtherIssuer(tls)
    ? `Secret ${namespace}/${TLS_SECRET} is from another issuer, not`
    : `This cluster has no Secret ${namespace}/${name}`;
  throw usageError(
    `${problem} from Deployment causeway-certificate. For cert-manager and your own certificates, see deploy/manual/topics/certificates.md`,
  );
}

/**
 * Why the daemon does not use its certificate files, or why its peers refuse them. `status.problems` has no `CertificateProblem` for
 * an expired certificate, so it is not the source.
 */
export function certificateProblemsOf(status: StatusDocument | undefined): readonly string[] {
  return status?.self.certificateProblems ?? [];
}

/** Sends a request to the certificate controller, and returns the annotations after the controller has fulfilled it. */
export async function sendRequest(
  session: Session,
  daemon: DaemonClient,
  request: SecretRequest,
): Promise<Annotations> {
  const name = secretOf(request);
  const { kubectl, namespace, context } = daemon;
  await kubectl.api.patch(
    "Secret",
    { name, namespace },
    { metadata: { annotations: { [ANNOTATIONS.request]: request } } },
  );
  const isDone = (annotations: Annotations) => annotations[ANNOTATIONS.request] === undefined;
  const annotations = await session.waitFor(
    () => readAnnotations(daemon, name),
    (current) =>
      isDone(current) ? undefined : `the certificate controller to fulfil the request "${request}"`,
  );
  if (isDone(annotations)) return annotations;
  throw new DaemonError(
    "API_UNAVAILABLE",
    `The request "${request}" is still pending after ${session.options.waitTimeoutMs / 1_000} s: see ${session.suggestKubectl(context, "-n", namespace, "logs", "deployment/causeway-certificate")}`,
  );
}

/** Describes the change that {@link sendRequest} makes, for `--dry-run`. */
export function describeRequest(request: SecretRequest, namespace: string): string {
  return `Would annotate Secret ${namespace}/${secretOf(request)} with ${ANNOTATIONS.request}=${request}`;
}

function secretOf(request: SecretRequest): string {
  return request === "renew" ? TLS_SECRET : CA_SECRET;
}
