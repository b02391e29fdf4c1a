import type { DaemonSet } from "../../../setup/object-types.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import { daemonSetReadiness } from "../../common/daemon-set-readiness.ts";
import type { Session } from "../../common/session.ts";

/** One dead node keeps a DaemonSet incomplete, so the wait is short, and its end is no error. */
const READY_TIMEOUT_MS = 90_000;

interface Rollout {
  readonly name: string;
  readonly namespace: string;
  /** What messages call the DaemonSet. */
  readonly subject: string;
  /** The command that shows why the rollout has not finished. */
  readonly diagnosis: string;
}

export async function waitForDaemonSet(
  session: Session,
  { kubectl }: DaemonClient,
  { name, namespace, subject, diagnosis }: Rollout,
): Promise<void> {
  const isRolledOut = (daemonSet: DaemonSet): boolean => {
    const { metadata, status = {} } = daemonSet;
    return (
      status.observedGeneration === metadata.generation &&
      status.updatedNumberScheduled === status.desiredNumberScheduled &&
      daemonSetReadiness(daemonSet, subject).isReady
    );
  };
  const daemonSet = await session.waitFor(
    () => kubectl.api.getExisting("DaemonSet", name, namespace),
    (state) => (isRolledOut(state) ? undefined : subject),
    Math.min(session.options.waitTimeoutMs, READY_TIMEOUT_MS),
  );
  const { message } = daemonSetReadiness(daemonSet, subject);
  session.output.progress(
    isRolledOut(daemonSet) ? `✓ ${message}` : `! ${message}, and its rollout has not finished: ${diagnosis}`,
  );
}
