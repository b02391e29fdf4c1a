/** The steps for a service whose primary has failed, or that has two. They can lose data, so each list begins with its precaution. */
import type { ServiceName } from "../model/names.ts";
import { type FailedPrimary, isReplaced } from "../resolve/report/term-report.ts";
import { listText } from "../text/printable.ts";
import type { NewestPromotion, Problem } from "./problem.ts";

/** Stands for the copy that the user chooses. A command for each copy would invite two promotions. */
export const CHOSEN = "CLUSTER";

export interface PrimaryStep {
  /** Its place in a sequence, from 1. Absent for the introduction, and for an alternative. */
  readonly number?: number;
  /** Sentences without the last full stop. */
  readonly advice: string;
  /** The arguments of `causeway`, and the cluster whose context they need in addition to those of the report. */
  readonly command?: { readonly words: readonly string[]; readonly cluster: string };
}

/** What must precede every promotion. Continues a sentence. */
export function stopWritesText(where: string): string {
  return `stop the writes in ${where}, and close the connections there`;
}

/** What must follow every promotion. Causeway cannot see whether a copy is a replica. */
export function keepStoppedText(former: string, primary: string): string {
  return `Keep the copy in ${former} stopped until it is a replica of ${primary}: a cluster that has missed the promotion still sends its clients there`;
}

function inOrder(introduction: string, ...steps: readonly PrimaryStep[]): readonly PrimaryStep[] {
  return [{ advice: introduction }, ...steps.map((step, at) => ({ number: at + 1, ...step }))];
}

function promotionStep(advice: string, service: ServiceName, cluster: string): PrimaryStep {
  return { advice, command: { words: ["promote", service, "--to", cluster], cluster } };
}

export function primarySteps(
  service: ServiceName,
  { cluster, standbys, loss }: FailedPrimary,
): readonly PrimaryStep[] {
  const to = standbys.length === 1 ? standbys[0]! : CHOSEN;
  const stays = `${service} does not leave its primary ${cluster} by itself`;
  const failover =
    standbys.length === 0
      ? [
          {
            advice: `${stays}, and no standby is reachable and ready. Start the copy in ${cluster} again only if no other cluster has been promoted`,
          },
        ]
      : inOrder(
          `${stays}. To fail over, take these steps`,
          {
            advice: `First ${stopWritesText(cluster)}, because its pods may still run. If you cannot reach them, power their machines off`,
          },
          { advice: `Make the copy in ${to === CHOSEN ? "one of " : ""}${listText(standbys)} writable` },
          promotionStep("Promote it", service, to),
          { advice: keepStoppedText(cluster, "the new primary") },
        );
  if (loss === undefined) return failover;
  if (isReplaced(loss))
    return [
      ...failover,
      { advice: `Restore the data of ${service} in ${cluster} before you promote ${cluster} again` },
    ];
  return [...failover, clearingStep(service, to)];
}

/** @param cluster one that exports the service */
export function clearingStep(service: ServiceName, cluster: string = CHOSEN): PrimaryStep {
  const command = { words: ["promote", service, "--clear"], cluster };
  return { advice: "Only if clients may write to every copy, end the promotion instead", command };
}

/** For a primary that still works, in a cluster that is to be drained. */
export function switchoverSteps(service: ServiceName, cluster: string): readonly PrimaryStep[] {
  return inOrder(
    `A drain does not move the primary of ${service}. To move it, take these steps`,
    { advice: `First ${stopWritesText(cluster)}` },
    { advice: "Wait until another copy has replicated everything, and make it writable" },
    promotionStep("Promote it", service, CHOSEN),
    { advice: keepStoppedText(cluster, "the new primary") },
  );
}

/** For clusters that have missed a promotion. */
export function reunionSteps(
  service: ServiceName,
  { cluster, term, formerPrimaries, cutOff }: NewestPromotion,
): readonly PrimaryStep[] {
  const former = listText(formerPrimaries) || "each other cluster";
  const contact = `Restore the contact between ${listText(cutOff)} and the other clusters. Until then, clients in ${listText(cutOff)} fail, and no promotion can move them. Do not start the stopped copy to end NothingReady there`;
  return inOrder(
    `The newest promotion of ${service} is that of ${cluster}, with term ${term}. Keep the copy in ${cluster}, and take these steps`,
    {
      advice: `Stop the copy in ${former}, and close the connections there. Do not delete its data, which may have writes that ${cluster} lacks`,
    },
    { advice: contact },
    promotionStep(
      `Confirm that all clusters use ${cluster}. This command keeps term ${term}`,
      service,
      cluster,
    ),
    { advice: keepStoppedText(former, cluster) },
  );
}

/** For a tie, and for a term that this cluster does not accept. Only a person knows which copy is right. */
export function choiceSteps(service: ServiceName): readonly PrimaryStep[] {
  return inOrder(
    `Several copies of ${service} may have accepted writes. To keep one, take these steps`,
    { advice: "Choose the copy that was promoted last. If in doubt, compare their data" },
    { advice: `Then ${stopWritesText("all others")}` },
    promotionStep(
      "Promote the chosen copy, and add the context of each cluster that this command lacks",
      service,
      CHOSEN,
    ),
  );
}

/** The steps for a problem with a primary. Empty for any other, and for the local pods of an attached Service. */
export function primaryStepsOf(problem: Problem): readonly PrimaryStep[] {
  const { code, object, service, failedPrimary, newestPromotion } = problem;
  if (service === undefined) return [];
  if (newestPromotion) return reunionSteps(service, newestPromotion);
  if (failedPrimary) return primarySteps(service, failedPrimary);
  return (code === "TermTied" || code === "SecondPrimary") && object === service ? choiceSteps(service) : [];
}

/** Chooses the problem whose steps apply to each service, because two lists could lead to two promotions. */
export function selectPrimaryProblems(problems: readonly Problem[]): readonly Problem[] {
  const byService = Map.groupBy(
    problems.filter((problem) => primaryStepsOf(problem).length > 0),
    ({ service }) => service,
  );
  return Array.from(byService.values(), (same) => {
    const divided = same.find(({ newestPromotion }) => newestPromotion);
    const newest = divided?.newestPromotion?.cluster;
    // The failure of a former primary needs no failover. Of several reports, the one with the most standbys counts.
    const [failed] = same
      .filter(
        ({ failedPrimary }) => failedPrimary && (newest === undefined || newest === failedPrimary.cluster),
      )
      .sort((a, b) => b.failedPrimary!.standbys.length - a.failedPrimary!.standbys.length);
    return failed ?? divided ?? same[0]!;
  });
}

/** @param format default: for a text that knows no contexts, where the id of the cluster is the best guess */
export function primaryStepText(
  { number, advice, command }: PrimaryStep,
  format = (cluster: string, words: readonly string[]): string =>
    `\`causeway ${words.join(" ")} --context ${cluster}\``,
): string {
  const text = number === undefined ? advice : `${number}. ${advice}`;
  return command === undefined ? text : `${text}: ${format(command.cluster, command.words)}`;
}
