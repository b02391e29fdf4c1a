import { ApiError } from "../../support/api-client.ts";
import { waitFor } from "../../wait.ts";

/** The rig's own steps must outlast a busy machine, and the other faults of a plan. */
export const PATIENCE = { timeoutMs: 600_000, everyMs: 1_000 } as const;

/** Repeats a step until it succeeds. Status 409 counts as success: an earlier attempt has created the object. */
export async function insist(what: string, step: () => Promise<unknown>): Promise<void> {
  await waitFor(
    what,
    () =>
      step()
        .catch(ignoreConflict)
        .then(() => true),
    PATIENCE,
  );
}

export function ignoreConflict(error: unknown): void {
  if (!(error instanceof ApiError && error.status === 409)) throw error;
}
