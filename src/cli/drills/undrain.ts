import { parseClusterId } from "../../model/names.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import { worstOf } from "../operate/health.ts";
import type { Answer } from "../operate/session.ts";
import { type DrainState, drainStateLine, readDrain, readDrainStates, writeDrain } from "./member-drain.ts";

const HELP = `Ends the drain of a cluster in each context in which it is set.

Usage: causeway undrain CLUSTER

The exit status is 1 if the cluster stays drained by a setting in another context, or is in maintenance.`;

export const command: Command = defineCommand({
  help: HELP,
  operand: { name: "cluster", completion: "clusters" },
  options: {},
  async run(session, _values, operand) {
    const cluster = parseClusterId(operand);
    // This step needs only the API server, so it works while a daemon is down.
    const removals = await session.queryAll(async ({ kubectl }) => {
      const wasSet = (await readDrain(kubectl, cluster)) !== undefined;
      if (wasSet) await writeDrain(kubectl, cluster, null);
      session.output.progress(`${wasSet ? "Removed the drain" : "No drain is set"} in ${kubectl.context}.`);
      return { wasSet };
    });
    const changed = removals.flatMap((each) => (each.error === undefined && each.wasSet ? each.context : []));
    const failed = removals.filter((each) => each.error !== undefined);
    const clusters =
      failed.length > 0
        ? failed
        : await session.waitFor(
            () => readDrainStates(session, cluster, "serving"),
            (states) => (isSettled(states) ? undefined : "every cluster to report the end of the drain"),
          );
    const health = worstOf(clusters.map((state) => state.health));
    await session.output.result("undrain", { health, cluster, changed, clusters }, () =>
      clusters.map((state) => drainStateLine(state, cluster)),
    );
    return health;
  },
});

/**
 * Whether all drains that this command can end have ended. The command cannot end maintenance. It also cannot end a drain that is
 * set in a cluster for which the user gave no kubeconfig context.
 */
function isSettled(states: readonly Answer<DrainState>[]): boolean {
  const answered = states.filter((state) => state.error === undefined);
  const hasOwn = answered.some(({ isOwn }) => isOwn);
  return !answered.some(
    ({ restriction }) => restriction?.kind === "draining" && (hasOwn || restriction.onlyHere),
  );
}
