import type { ServiceName } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";
import type { Explanation } from "../../resolve/report/explain.ts";
import { explanationText } from "../../resolve/report/explain-text.ts";
import { escapeStrings } from "../../text/safe-text.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../operate/command.ts";
import { type DaemonClient, parseResponse } from "../operate/daemon-client.ts";
import { type Health, healthOf, worstOf } from "../operate/health.ts";
import { listServices, resolveService, withServiceSuggestion } from "../operate/names.ts";
import { answerLines } from "../operate/session.ts";
import { MARKS } from "../operate/text.ts";
import { queryDaemonOrObjects } from "./daemon-or-objects.ts";
import { reportService, serviceLines } from "./namespace-report.ts";
import type { Problem } from "./status-report.ts";

const HELP = `Shows where the traffic of a service goes, and why each endpoint is used or not. The name is that of an import or of an
attached Service. If you may not query the daemon, it shows the conditions and EndpointSlices in the namespace of the service.

Usage: causeway explain NAMESPACE/NAME
       causeway explain NAME [-n NAMESPACE]
       causeway explain NAME.NAMESPACE.svc.clusterset.local

  -n, --namespace NAME     default: the namespace of the context`;

type Report = {
  readonly health: Health;
  readonly problems: readonly Problem[];
  /** Which clusters import the service, if this cluster exports it. */
  readonly imported?: string;
} & ({ readonly explanation: Explanation } | { readonly notImported: string });

/** These problems concern the names of all services. */
const FORWARDING_CODES: ReadonlySet<string> = new Set<ProblemCode>([
  "ClusterDnsNotForwarding",
  "ClusterDnsNotVerified",
]);

/** These problems concern all services whose traffic goes to a cluster. */
const PATH_CODES: ReadonlySet<string> = new Set<ProblemCode>(["PathBroken", "PathNotVerified"]);

export const command: Command = defineCommand({
  help: HELP,
  options: { namespace: COMMON_OPTIONS.namespace },
  operand: { name: "service", completion: "services" },
  async run(session, { namespace }, operand) {
    const service = await resolveService(session, operand, namespace);
    const clusters = await queryDaemonOrObjects(
      session,
      (daemon) => readReport(daemon, service),
      (kubectl) => reportService(kubectl, service),
    );
    const health = worstOf(clusters.map((cluster) => cluster.health));
    await session.output.result("explain", { health, service, clusters }, () =>
      answerLines(clusters, (report) =>
        "source" in report ? serviceLines(report, service, session) : reportLines(report),
      ),
    );
    return health;
  },
});

/** The health comes from the problems in the status, so that this command and `status` agree. */
async function readReport(daemon: DaemonClient, service: ServiceName): Promise<Report> {
  const status = await daemon.status();
  const { problems: all, exports } = status;
  const own = all.filter((problem) => problem.service === service || FORWARDING_CODES.has(problem.code));
  const response = await daemon.get(`/explain/${service}`);
  if (response.status === 404)
    return {
      health: "critical",
      problems: own,
      notImported: withServiceSuggestion(response.body.trim(), service, listServices(status)),
    };
  const explanation = parseResponse(response) as Explanation;
  const isInUse = (id: string) =>
    explanation.clusters.some(
      ({ cluster, endpoints }) => cluster === id && endpoints.some(({ decision }) => decision === "chosen"),
    );
  const problems = [...own, ...all.filter(({ code, object }) => PATH_CODES.has(code) && isInUse(object))];
  const health = worstOf([...problems.map(healthOf), explanation.problems.length > 0 ? "warning" : "ok"]);
  const imported = exports.find((each) => each.service === service && each.valid)?.imported?.message;
  return { health, problems, explanation, ...(imported !== undefined && { imported }) };
}

function reportLines(report: Report & { readonly context: string }): readonly string[] {
  const [first, ...rest] =
    "explanation" in report
      ? explanationText(escapeStrings(report.explanation)).trimEnd().split("\n")
      : [report.notImported];
  return [
    `${MARKS[report.health]} ${report.context}: ${first}`,
    ...report.problems.flatMap(({ severity, code, message }) =>
      severity === "info" ? [] : `  ${MARKS[severity]} ${code}: ${message}`,
    ),
    ...(report.imported === undefined ? [] : [`  ${report.imported}`]),
    ...rest.map((line) => `  ${line}`.trimEnd()),
  ];
}
