/** The steps after the failure of a primary. Each of them can lose data, so each begins with its precaution. */
import type { ServiceName } from "../model/names.ts";
import { type FailedPrimary, isReplaced } from "../resolve/report/term-report.ts";
import { listText } from "../text/printable.ts";
import type { Problem } from "./problem.ts";

/** Stands for the standby that the user chooses. A command for each standby would invite two promotions. */
const CHOSEN = "CLUSTER";

export interface PrimaryStep {
  /** Sentences without the last full stop. */
  readonly advice: string;
  /** The arguments of `causeway`, and the cluster whose context they need. */
  readonly command?: { readonly words: readonly string[]; readonly cluster: string };
}

/** What must precede every promotion. Continues a sentence. */
export function stopWritesText(where: string): string {
  return `stop the writes in ${where}, and close the connections there`;
}

export function primarySteps(
  service: ServiceName,
  { cluster, standbys, loss }: FailedPrimary,
): readonly PrimaryStep[] {
  const to = standbys.length === 1 ? standbys[0]! : CHOSEN;
  const stays = `${service} does not leave its primary ${cluster} by itself`;
  const copy = `the copy in ${standbys.length === 1 ? "" : "one of "}${listText(standbys)}`;
  const failover: PrimaryStep =
    standbys.length === 0
      ? { advice: `${stays}, and no standby is ready` }
      : {
          advice: `${stays}. To fail over, first ${stopWritesText(cluster)}, because its pods may still run. If you cannot reach them, power their machines off, and keep that copy read-only when it returns. Then make ${copy} writable, and run`,
          command: { words: ["promote", service, "--to", to], cluster: to },
        };
  if (loss === undefined) return [failover];
  if (isReplaced(loss))
    return [
      failover,
      { advice: `Restore the data of ${service} in ${cluster} before you promote ${cluster} again` },
    ];
  return [failover, clearingStep(service, to)];
}

/** @param cluster one that exports the service */
export function clearingStep(service: ServiceName, cluster: string = CHOSEN): PrimaryStep {
  const command = { words: ["promote", service, "--clear"], cluster };
  return { advice: "Only if clients may write to every copy, end the promotion instead", command };
}

/** The steps for each service once. If several clusters report it, the one that sees the most standbys counts. */
export function listPrimarySteps(problems: readonly Problem[]): readonly PrimaryStep[] {
  const failed = problems
    .flatMap(({ service, failedPrimary }) =>
      service && failedPrimary ? [[service, failedPrimary] as const] : [],
    )
    .sort(([, a], [, b]) => a.standbys.length - b.standbys.length);
  return [...new Map(failed)].flatMap(([service, primary]) => primarySteps(service, primary));
}

/** @param format default: for a text that knows no contexts, where the id of the cluster is the best guess */
export function primaryStepText(
  { advice, command }: PrimaryStep,
  format = (cluster: string, words: readonly string[]): string =>
    `\`causeway ${words.join(" ")} --context ${cluster}\``,
): string {
  return command === undefined ? advice : `${advice}: ${format(command.cluster, command.words)}`;
}
