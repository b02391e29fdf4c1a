import { lacksPermission } from "../../setup/api-error.ts";
import { type DaemonClient, DaemonDownError } from "../common/daemon-client.ts";
import type { Answer, Session } from "../common/session.ts";
import type { Kubectl } from "../kubectl.ts";
import type { NamespaceReport } from "./namespace-report.ts";

/**
 * Queries the daemon of each context. If the user may not, the report is made from the objects of a namespace. A daemon that is
 * known to be down is critical, because no name of the clusterset resolves without it.
 */
export function queryDaemonOrObjects<T extends object, Objects extends object = NamespaceReport>(
  session: Session,
  fromDaemon: (daemon: DaemonClient) => Promise<T>,
  fromObjects: (kubectl: Kubectl) => Promise<Objects>,
): Promise<readonly Answer<T | Objects>[]> {
  return session.queryAll<T | Objects>(
    (daemon) =>
      fromDaemon(daemon).catch((error: unknown) => {
        if (lacksPermission(error)) return fromObjects(daemon.kubectl);
        throw error;
      }),
    (error) => (error instanceof DaemonDownError ? "critical" : "unknown"),
  );
}
