import { unknownNameText } from "../../config/suggest.ts";
import { encodeReason } from "../../model/drain-reason.ts";
import { MAX_REASON_LENGTH } from "../../model/member.ts";
import { parseClusterId, type ServiceName } from "../../model/names.ts";
import { switchoverSteps } from "../../problems/primary-steps.ts";
import { usageError } from "../../setup/usage-error.ts";
import { type Cluster, identifyClusters, membersWithoutContext, unaskedLines } from "../common/clusterset.ts";
import { type Command, defineCommand } from "../common/command.ts";
import { parseDurationMs } from "../common/flags.ts";
import { worstOf } from "../common/health.ts";
import { primaryStepLines } from "../common/primary-lines.ts";
import type { Answer, Session } from "../common/session.ts";
import { MARKS, shorten } from "../common/text.ts";
import {
  allForecastLines,
  type ForecastReport,
  noForecastLines,
  readForecasts,
} from "../inspect/forecast.ts";
import { MAX_LINES_PER_KIND } from "../inspect/problem-lines.ts";
import { daemonTimeMs } from "../inspect/status-report.ts";
import {
  drainSubject,
  findExporter,
  hasBareService,
  listOutdated,
  NAMESPACE_HELP,
  policyAdvice,
  readExportDrainStates,
  readServiceFlag,
  SERVICE_OPTIONS,
  writeExportDrain,
} from "./export-drain.ts";
import { LOAD_HELP, LOAD_OPTIONS, parseMaxLoad, whyTooMuchLoad } from "./load-limit.ts";
import { drainStateLine, readDrainStates, writeDrain } from "./member-drain.ts";
import { openConnectionLines, readOpenConnections } from "./open-connections.ts";

const HELP = `Moves new connections away from a cluster. It first predicts the effect in each context, and changes nothing if a
service has no other cluster to go to. It warns if the remaining pods would get much more load. It ends with the step
that moves the open connections, and does not run it.

Usage: causeway drain CLUSTER [--service SERVICE] [--for TIME] [--reason TEXT] [OPTION …]

  --service SERVICE        drain only this NAMESPACE/NAME, by an annotation of its ServiceExport in CLUSTER
${NAMESPACE_HELP}
  --for TIME               end the drain by itself after this time, such as 2h (default: at the next undrain)
  --reason TEXT            shown to other administrators
  --local                  move only the traffic from the given contexts; this needs no access to CLUSTER
  --force                  drain anyway: services without another cluster keep using CLUSTER as their last resort
${LOAD_HELP}
  --dry-run                only predict`;

const MAX_DRAIN_SECONDS = 365 * 86_400;

export const command: Command = defineCommand({
  help: HELP,
  operand: { name: "cluster", completion: "clusters" },
  options: {
    ...SERVICE_OPTIONS,
    for: { type: "string" },
    reason: { type: "string" },
    local: { type: "boolean", default: false },
    force: { type: "boolean" },
    ...LOAD_OPTIONS,
    "dry-run": { type: "boolean" },
  },
  hasServiceNamespace: hasBareService,
  async run(session, values, operand) {
    const { output } = session;
    const reason = encodeReason(values.reason ?? "");
    const cluster = parseClusterId(operand);
    const service = await readServiceFlag(session, values);
    const subject = drainSubject(cluster, service);
    if (service && values.local)
      throw usageError(
        "--local cannot be used with --service: the drain of a service applies in all clusters",
        policyAdvice(cluster, service),
      );
    const maxLoad = parseMaxLoad(values["max-load"]);
    const forMs =
      values.for === undefined ? undefined : parseDurationMs("--for", values.for, MAX_DRAIN_SECONDS);
    if (reason.length > MAX_REASON_LENGTH)
      throw usageError(
        `--reason must have at most ${MAX_REASON_LENGTH} characters; one that is not printable ASCII counts as six`,
      );
    const flags = (["for", "reason", "max-load"] as const).flatMap((name) => {
      const value = values[name];
      return value === undefined ? [] : [`--${name}`, value];
    });
    if (values["dry-run"]) flags.push("--dry-run");
    const all = await identifyClusters(session, (answering) =>
      adviceWithout(cluster, service, answering, session, flags),
    );
    const targets = await chooseTargets(all, cluster, service, values.local);
    const outdated = service ? listOutdated(all) : [];

    const forecasts = (await readForecasts(session, [cluster], { isDrain: true, service })).filter(
      (_, at) => !outdated.includes(all[at]!.id),
    );
    const predicted = worstOf(forecasts.map(({ health }) => health));
    output.progress(
      ...allForecastLines(forecasts, output.isWide),
      ...(values.local ? [] : noForecastLines(membersWithoutContext(all))),
      ...outdated.map(
        (id) => `${MARKS.warning} ${id} is too old to follow: its clients keep using ${subject}.`,
      ),
      "",
    );
    const isUncertain = predicted !== "ok" && !values.force;
    const overload = await whyTooMuchLoad(session, forecasts, {
      maxLoad,
      asks: !(values.yes || values.force || values["dry-run"] || isUncertain),
      question: `Drain ${subject} anyway?`,
    });
    const named = { cluster, ...(service && { service, outdated }) };
    if (values["dry-run"] || isUncertain || overload !== undefined) {
      const why = values["dry-run"]
        ? "this is a dry run"
        : "it is not certain that all traffic can move. --force drains it anyway";
      const health = worstOf([predicted, overload === undefined && outdated.length === 0 ? "ok" : "warning"]);
      await output.result("drain", { health, ...named, changed: [], forecasts }, () => [
        ...promotionLines(session, forecasts, cluster, all),
        `${subject} was not drained: ${overload ?? why}.`,
      ]);
      return health;
    }

    for (const { daemon, self } of targets) {
      const expiresAt = forMs && new Date(daemonTimeMs(self) + forMs).toISOString();
      const drain = { ...(reason && { reason }), ...(expiresAt && { expiresAt }) };
      await (service
        ? writeExportDrain(daemon.kubectl, service, drain)
        : writeDrain(daemon.kubectl, cluster, drain));
      output.progress(
        `Set the drain in ${daemon.context}. To end it: ${session.suggest(daemon.context, "undrain", cluster, ...(service ? ["--service", service] : []))}`,
      );
    }
    const clusters = await session.waitFor(
      () =>
        service
          ? readExportDrainStates(session, cluster, service, "drained")
          : readDrainStates(session, cluster, "drained"),
      (states) =>
        states.some((state) => state.health === "warning" && !state.exception)
          ? "every cluster to report the drain"
          : undefined,
    );
    const health = worstOf([
      ...clusters.map((state) => state.health),
      predicted === "ok" && outdated.length === 0 ? "ok" : "warning",
    ]);
    const changed = targets.map(({ daemon }) => daemon.context);
    const unconfirmed = membersWithoutContext(all).filter((id) => id !== cluster);
    const isFollowed =
      !values.local && outdated.length === 0 && clusters.every((each) => each.health === "ok");
    const attached = forecasts.flatMap((each) => (each.error === undefined ? (each.staying ?? []) : []));
    const openConnections = isFollowed
      ? await readOpenConnections(session, targets[0]!, service, attached)
      : undefined;
    const result = { health, ...named, changed, forecasts, clusters, unconfirmed, openConnections };
    await output.result("drain", result, () => [
      ...clusters.map((state) => drainStateLine(state, subject, outdated)),
      ...unaskedLines(
        unconfirmed,
        values.local
          ? "this drain does not apply there"
          : "a cluster follows once its daemon receives the drain",
      ),
      ...openConnectionLines(session, subject, openConnections, changed[0]!, unconfirmed),
    ]);
    return health;
  },
});

/**
 * Returns the clusters in which to set the drain. If it is set in the drained cluster itself, all clusters move their traffic. If
 * it is set in another cluster (`--local`), only that cluster moves its traffic.
 */
async function chooseTargets(
  all: readonly Cluster[],
  cluster: string,
  service: ServiceName | undefined,
  isLocal: boolean,
): Promise<readonly Cluster[]> {
  const known = new Set(all.flatMap(({ id, peers }) => [id, ...peers.map((peer) => peer.cluster)]));
  if (!known.has(cluster)) throw usageError(unknownNameText("cluster", cluster, known));
  if (service) return [await findExporter(all, cluster, service)];
  const own = all.find(({ id }) => id === cluster);
  if (isLocal && own !== undefined)
    throw usageError(
      `--local cannot be used with context ${own.daemon.context}: a drain that is set there applies in all clusters`,
    );
  if (!isLocal && own === undefined)
    throw usageError(
      `To drain ${cluster} for all clusters, give its own context. To move only the traffic from ${all.map(({ id }) => id).join(", ")}, add --local`,
    );
  return own === undefined ? all : [own];
}

/**
 * How to move traffic if the cluster that does not answer is the one to drain.
 * @param flags the user's options that the suggested command must keep
 */
function adviceWithout(
  cluster: string,
  service: ServiceName | undefined,
  answering: readonly Cluster[],
  session: Session,
  flags: readonly string[],
): readonly string[] {
  if (answering.some(({ id }) => id === cluster)) return [];
  if (service) return [policyAdvice(cluster, service)];
  const contexts = answering.length === 0 ? ["OTHERS"] : answering.map(({ daemon }) => daemon.context);
  return [
    `Without the daemon of ${cluster}, set the drain in the other clusters: ${session.suggest(contexts, "drain", cluster, "--local", ...flags)}`,
  ];
}

function promotionLines(
  session: Session,
  forecasts: readonly Answer<ForecastReport>[],
  cluster: string,
  all: readonly Cluster[],
): readonly string[] {
  const services = forecasts
    .flatMap((each) =>
      each.error === undefined ? [...each.forecast.nothing, ...each.forecast.lastResort] : [],
    )
    .flatMap(({ service, hasPrimary }) => (hasPrimary ? service : []));
  const contexts = new Map(all.map(({ id, daemon }) => [id, daemon.context]));
  const lists = Array.from(new Set(services), (service) =>
    primaryStepLines(switchoverSteps(service, cluster), contexts, session),
  );
  return shorten(lists, session.output.isWide, MAX_LINES_PER_KIND).flat();
}
