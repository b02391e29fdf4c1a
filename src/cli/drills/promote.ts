import { DaemonError } from "../../model/errors.ts";
import { parseClusterId, type ServiceName } from "../../model/names.ts";
import { type PromotionForecast, promotionForecastText } from "../../resolve/what-if-promoted.ts";
import { usageError } from "../../setup/usage-error.ts";
import { escapeStrings } from "../../text/safe-text.ts";
import { countAllClients, isOverloaded } from "../inspect/forecast.ts";
import { type Cluster, checkOneClusterset, membersWithoutContext } from "../operate/clusterset.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../operate/command.ts";
import { type DaemonClient, parseResponse } from "../operate/daemon-client.ts";
import { type Health, worstOf } from "../operate/health.ts";
import { listServices, resolveService, withServiceSuggestion } from "../operate/names.ts";
import { type Answer, answerLines, oneLine } from "../operate/session.ts";
import { MARKS } from "../operate/text.ts";
import { LOAD_HELP, LOAD_OPTIONS, parseMaxLoad, whyTooMuchLoad } from "./load-limit.ts";
import { type PromotionPlan, planPromotion, type Site } from "./promotion-plan.ts";
import { readExplanation, writePromotion } from "./promotion-steps.ts";

const HELP = `Makes one cluster the primary of a service: clients in all clusters use only its endpoints, until the next promotion.
It predicts the effect in each context, raises the term of the primary's export, and confirms that each context follows.
For the present primary, it only confirms. The first promotion also needs the context of the oldest export.
Open connections stay, so a database needs its own fencing.

Usage: causeway promote NAMESPACE/NAME --to CLUSTER [OPTION …]
       causeway promote NAMESPACE/NAME --clear [OPTION …]

  --to CLUSTER             the new primary; its context must be given
  --clear                  end the promotion and the consent of the contexts: clients use all exports again
  --force                  proceed although the new primary has no ready endpoint, a cluster cannot follow the term, or an
                           attached Service keeps its own pods or loses all endpoints
${LOAD_HELP}
  --dry-run                only predict`;

type ReachedSite = Site & Cluster & { readonly services: readonly ServiceName[] };

interface ForecastReport {
  readonly forecast: PromotionForecast;
}

interface Confirmation {
  readonly context: string;
  readonly health: Health;
  readonly message: string;
  /** Whether the cluster can still confirm the term by itself. */
  readonly isPending: boolean;
}

export const command: Command = defineCommand({
  help: HELP,
  operand: { name: "service", completion: "services" },
  options: {
    namespace: COMMON_OPTIONS.namespace,
    to: { type: "string", completion: "contexts" },
    clear: { type: "boolean", default: false },
    force: { type: "boolean" },
    ...LOAD_OPTIONS,
    "dry-run": { type: "boolean" },
  },
  interrupted: "Interrupted. The term may have been set: explain shows it, and promote can be repeated",
  async run(session, values, operand) {
    const { output } = session;
    if (values.clear === (values.to !== undefined))
      throw usageError("Expected either --to CLUSTER or --clear");
    const to = values.to === undefined ? undefined : parseClusterId(values.to);
    const service = await resolveService(session, operand, values.namespace);
    const maxLoad = parseMaxLoad(values["max-load"]);
    const answers = await session.queryAll((daemon) => readSite(daemon, service, to));
    const sites = answers.filter((answer) => answer.error === undefined);
    checkOneClusterset(sites);
    const forecasts = listForecasts(answers);
    if (forecasts.length > 0) output.progress(...answerLines(forecasts, forecastLines), "");
    if (sites.length === 0)
      throw new DaemonError("API_UNAVAILABLE", "No daemon answers, so nothing was changed");
    if (sites.every(({ explanation }) => explanation === undefined)) {
      const known = sites.flatMap(({ services }) => services);
      throw usageError(withServiceSuggestion(`No context imports ${service}`, service, known));
    }

    const report = async (health: Health, more: object, lines: readonly string[]) => {
      await output.result("promote", { health, service, to, changed: [], forecasts, ...more }, () => lines);
      return health;
    };
    const plan = planPromotion(service, to, sites);
    const { term, obstacles } = plan;
    const remarks = plan.isCleared ? listRemainingConsents(sites) : [];
    if (plan.isCleared && plan.isRepeated) {
      const changed = values["dry-run"] ? [] : await writePromotion(session, service, plan);
      return report(sites.length < answers.length ? "warning" : "ok", { term, changed }, [
        `${service} has no primary in these contexts, so there is nothing to clear.`,
        ...remarks,
      ]);
    }
    const isRefused = obstacles.length > 0 && !values.force;
    const overload = await whyTooMuchLoad(session, forecasts, {
      maxLoad,
      asks: !(values.yes || values.force || values["dry-run"] || isRefused),
      question: to === undefined ? "Clear the term anyway?" : `Promote ${to} anyway?`,
    });
    if (isRefused || overload !== undefined || values["dry-run"]) {
      const why =
        overload ??
        (isRefused ? `--force ${plan.isCleared ? "clears" : "promotes"} it anyway` : "this is a dry run");
      const isUncertain = overload !== undefined || sites.length < answers.length;
      return report(obstacles.length > 0 ? "critical" : isUncertain ? "warning" : "ok", { obstacles }, [
        ...obstacles.map((obstacle) => `${MARKS.critical} ${obstacle}`),
        `${to === undefined ? "The term was not cleared" : `${to} was not promoted`}: ${why}.`,
      ]);
    }

    const changed = await writePromotion(session, service, plan);
    if (plan.isRepeated) output.progress(`${to} is the primary already, so term ${term} stays.`);
    const clusters = await session.waitFor(
      () => Promise.all(answers.map((answer) => confirm(answer, service, plan, sites))),
      (all) => {
        const pending = all.flatMap(({ context, isPending }) => (isPending ? context : []));
        return pending.length === 0 ? undefined : `${pending.join(", ")} to follow term ${term}`;
      },
    );
    const unconfirmed = membersWithoutContext(sites);
    if (unconfirmed.length > 0)
      remarks.unshift(
        `Not confirmed in ${unconfirmed.join(", ")}: a cluster follows once its daemon receives the term.`,
      );
    const health = worstOf([...clusters.map((each) => each.health), obstacles.length > 0 ? "warning" : "ok"]);
    const confirmations = clusters.map(({ context, health, message }) => ({ context, health, message }));
    return report(health, { term, changed, obstacles, clusters: confirmations, unconfirmed }, [
      ...clusters.map((each) => `${MARKS[each.health]} ${each.context}: ${each.message}`),
      ...obstacles.map((obstacle) => `${MARKS.warning} ${obstacle}`),
      ...remarks,
    ]);
  },
});

/** `--clear` removes term 0 only in its contexts. */
function listRemainingConsents(sites: readonly Site[]): string[] {
  const others = sites
    .flatMap(({ explanation }) => explanation?.terms?.claims ?? [])
    .flatMap(({ cluster, state }) =>
      state === "consent" && !sites.some(({ id }) => id === cluster) ? cluster : [],
    );
  return Array.from(
    new Set(others),
    (id) => `The export in ${id} still consents to promotions: repeat --clear with its context.`,
  );
}

async function readSite(
  daemon: DaemonClient,
  service: ServiceName,
  to: string | undefined,
): Promise<ReachedSite> {
  const status = await daemon.status();
  const { self, peers } = status;
  const explanation = await readExplanation(daemon, service);
  const { cluster: id, version } = self;
  const followsTerms = "followsTerms" in self;
  const path = `/whatif?promote=${service}${to === undefined ? "" : `&to=${to}`}`;
  const forecast =
    explanation && followsTerms ? (parseResponse(await daemon.get(path)) as PromotionForecast) : undefined;
  return {
    context: daemon.context,
    id,
    version,
    followsTerms,
    daemon,
    self,
    peers,
    explanation,
    forecast,
    services: listServices(status),
  };
}

/** The forecasts of the daemons that have one, and the errors of those that do not answer. The loads count all their clients. */
function listForecasts(answers: readonly Answer<Site>[]): readonly Answer<ForecastReport>[] {
  return countAllClients<ForecastReport>(
    answers.flatMap((answer): Answer<ForecastReport> | [] => {
      if (answer.error !== undefined) return answer;
      return answer.forecast === undefined ? [] : { context: answer.context, forecast: answer.forecast };
    }),
  );
}

function forecastLines({
  context,
  forecast,
}: ForecastReport & { readonly context: string }): readonly string[] {
  const [summary, ...details] = promotionForecastText(escapeStrings(forecast)).trimEnd().split("\n");
  const isSafe = forecast.lastResort.length + forecast.keepingOwnPods.length === 0 && !isOverloaded(forecast);
  const isServed = forecast.hasReadyEndpoint && (forecast.cutOff ?? []).length === 0;
  const health = isServed ? (isSafe ? "ok" : "warning") : "critical";
  return [`${MARKS[health]} ${context}: ${summary}`, ...details.map((line) => `  ${line}`)];
}

async function confirm(
  site: Answer<ReachedSite>,
  service: ServiceName,
  { term, holder, isCleared }: PromotionPlan<ReachedSite>,
  sites: readonly Site[],
): Promise<Confirmation> {
  const to = isCleared ? undefined : holder.id;
  const { context } = site;
  const final = (health: Health, message: string) => ({ context, health, message, isPending: false });
  const pending = (message: string) => ({
    ...final("warning", `not confirmed: ${message}`),
    isPending: true,
  });
  if (site.error !== undefined) return final("warning", `not reached: ${site.error}`);
  if (!site.followsTerms) return final("warning", "does not follow: its version ignores terms");
  if (site.explanation === undefined) return final("ok", `does not import ${service}`);
  try {
    const explanation = await readExplanation(site.daemon, service);
    const terms = explanation?.terms;
    if (terms === undefined || terms.term < term) {
      if (to === undefined && terms?.primary === undefined && site.explanation.terms?.primary === undefined)
        return final("ok", "has no primary: clients use all exports");
      const peer = explanation?.clusters.find(({ cluster }) => cluster === holder.id);
      if (peer?.verdict === "unreachable")
        return final("warning", `not confirmed: it has no contact with ${holder.id}`);
      return pending(`it follows term ${terms?.term ?? 0}`);
    }
    const effect =
      terms.primary === undefined ? "clients use all exports" : `clients use only ${terms.primary}`;
    if (terms.primary !== to || terms.claims.some(({ state }) => state === "tied"))
      return final("critical", `another promotion has set term ${terms.term}: ${effect}`);
    if (terms.loss !== undefined) return pending(`its clients cannot use ${to}: see explain`);
    if (!terms.stored) return pending(`term ${terms.term} is not stored in its ClusterSetMember`);
    if (!terms.applied) return pending("its EndpointSlices still lead to other endpoints");
    const behind = terms.dissenters?.find(({ cluster }) => sites.some(({ id }) => id === cluster));
    if (behind !== undefined) return pending(`${behind.cluster} still reports term ${behind.term} to it`);
    return final("ok", `follows term ${terms.term}: ${effect}`);
  } catch (error) {
    return pending(oneLine(error));
  }
}
