import { isDeepStrictEqual } from "node:util";
import { CLI_COMMAND } from "../../config/command-names.ts";
import { byText, isDnsLabel, isServiceName, nameOf, namespaceOf } from "../../model/names.ts";
import { ATTACH_ANNOTATION } from "../../model/well-known-labels.ts";
import { findApiError, lacksPermission } from "../../setup/api-error.ts";
import { CommandError, usageError } from "../../setup/usage-error.ts";
import type { Values } from "../arguments.ts";
import { quoteArgument } from "../common/client-name.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../common/command.ts";
import { parseNamespace } from "../common/flags.ts";
import type { Health } from "../common/health.ts";
import { oneLine, type Session } from "../common/session.ts";
import { MARKS } from "../common/text.ts";
import { dataStoreLines, linesForGit, shortName } from "./application.ts";
import {
  type AttachPlan,
  attach,
  markingLines,
  planAttaching,
  previewAttaching,
} from "./attach-namespace.ts";
import { type ExportPlan, keyOf, planExports, type Selection, type Skipped } from "./export-plan.ts";
import { readFileExports } from "./manifest-file.ts";

const HELP = `Creates a ServiceExport for each selected Service, in each context. Existing ServiceExports stay as they are. It acts once, and
ignores Services that are added later. It needs only the rights to list Services and ServiceExports, and to write ServiceExports.

Usage: causeway export [NAMESPACE/]NAME … [-n NAMESPACE] [--dry-run]
       causeway export --selector LABELS [-n NAMESPACE [--attach] | --all-namespaces] [--dry-run]
       causeway export --all [-n NAMESPACE] [--attach] [--dry-run]
       causeway export --all --filename FILE [-n NAMESPACE]

  -n, --namespace NAME     default: the namespace of the context
  -l, --selector LABELS    the Services with these labels, as in kubectl
  --all                    all Services of the namespace
  --attach                 also annotate the Namespace, so that its exported Services fail over under their usual names
  -f, --filename FILE      print the ServiceExports for a file of manifests, without a cluster. "-" is standard input
  -A, --all-namespaces     with --selector: search all namespaces except those of the system
  --dry-run                print each ServiceExport once as YAML, and change nothing

--attach and --filename skip a Service that has the annotation ${ATTACH_ANNOTATION}=false, has no selector, has a controller owner,
is headless or publishes unready addresses. They also skip a data store: a Service whose pods belong to a StatefulSet or mount a
PersistentVolumeClaim, or that has the usual port of a database, cache or broker. You can still export such a Service by its name.

--attach also lists Pods, Deployments and StatefulSets. If you may not patch the Namespace, it annotates each Service instead.`;

const OPTIONS = {
  namespace: COMMON_OPTIONS.namespace,
  selector: { type: "string", short: "l" },
  all: { type: "boolean", default: false },
  attach: { type: "boolean", default: false },
  filename: { type: "string", short: "f", completion: "files" },
  "all-namespaces": { type: "boolean", short: "A", default: false },
  "dry-run": { type: "boolean", default: false },
} as const;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  operand: { name: "service", isList: true },
  unused: [
    {
      names: ["daemon-namespace", "status-port"],
      when: "in export, which needs no daemon",
      applies: (values) => !values.attach || values["dry-run"] || values.filename !== undefined,
    },
    { names: ["timeout"], when: "in export, which waits for nothing" },
    {
      names: ["attach", "context", "contexts", "all-contexts"],
      when: "with --filename, which uses no cluster",
      applies: (values) => values.filename !== undefined,
    },
  ],
  interrupted: "Interrupted: repeat the command to export the remaining Services",
  async run(session, values, ...operands) {
    const selection = readSelection(values, operands);
    if (values.filename !== undefined) return printForFile(session, values.filename, selection);
    const running = values["dry-run"] ? print : apply;
    return running(session, selection, values.attach).catch(explainRefusal);
  },
});

/** Reads every context before the first change, so that a mistake in one changes none. */
async function planAll(session: Session, selection: Selection): Promise<readonly ExportPlan[]> {
  const plans: ExportPlan[] = [];
  for (const context of await session.contexts()) plans.push(await planExports(session, context, selection));
  checkMatches(plans);
  return plans;
}

async function apply(session: Session, selection: Selection, isAttaching: boolean): Promise<Health> {
  const selected = await planAll(session, selection);
  const plans: readonly AttachPlan[] = isAttaching ? await planAttaching(session, selected) : selected;
  const clusters: object[] = [];
  for (const { kubectl, missing, existing, skipped, noMatch, attaching } of plans) {
    session.signal.throwIfAborted();
    const { context } = kubectl;
    if (missing.length > 0) await kubectl.apply(missing);
    session.output.progress(
      ...missing.map((each) => `${MARKS.ok} ${context}: exported ${keyOf(each)}`),
      ...existing.map((each) => `${MARKS.ok} ${context}: ${keyOf(each)} is already exported`),
      ...skippedLines(context, skipped),
      ...(noMatch === undefined ? [] : [`- ${context}: ${noMatch}`]),
    );
    if (attaching !== undefined) await attach(session, kubectl, attaching);
    const [created, attached] = [missing.map(keyOf), attaching?.attached];
    clusters.push({
      context,
      created,
      existing: existing.map(keyOf),
      skipped,
      ...(attached && { attached }),
    });
  }
  session.output.progress(
    ...dataStoreLines(plans.flatMap(({ attaching }) => attaching?.dataStores ?? [])),
    ...markingLines(session, plans),
  );
  await session.output.result("export", { clusters }, () => []);
  return "ok";
}

async function print(session: Session, selection: Selection, isAttaching: boolean): Promise<Health> {
  const { output } = session;
  const selected = await planAll(session, selection);
  const plans: readonly AttachPlan[] = isAttaching ? await previewAttaching(session, selected) : selected;
  const all = plans.flatMap(({ existing, missing }) => [...existing, ...missing]);
  const groups = [...Map.groupBy(all, keyOf)].sort(([a], [b]) => byText(a, b)).map(([, same]) => same);
  // Applying the ServiceExport of one cluster to another would replace the settings there.
  const isSameEverywhere = (same: typeof all): boolean =>
    same.every((each) => isDeepStrictEqual(each, same[0]));
  output.error(
    ...plans.flatMap((plan) => [
      ...(plans.length > 1 ? previewLines(plan) : []),
      ...skippedLines(plan.kubectl.context, plan.skipped),
    ]),
    ...groups
      .filter((same) => !isSameEverywhere(same))
      .map(
        ([first]) =>
          `- ${keyOf(first!)} is left out, because its settings differ between the clusters: print it with one context`,
      ),
    ...new Set(plans.flatMap(({ attaching }) => (attaching ? linesForGit(attaching) : []))),
  );
  await output.objects(groups.filter(isSameEverywhere).map(([first]) => first!));
  return "ok";
}

function previewLines({ kubectl: { context }, missing, existing, noMatch }: ExportPlan): readonly string[] {
  return [
    ...missing.map((each) => `- ${context}: would export ${keyOf(each)}`),
    ...existing.map((each) => `- ${context}: ${keyOf(each)} is already exported`),
    ...(noMatch === undefined ? [] : [`- ${context}: ${noMatch}`]),
  ];
}

/** It prints no Namespace, because a GitOps tool that prunes that object would delete the application. */
async function printForFile({ output }: Session, file: string, { namespace }: Selection): Promise<Health> {
  const { exports, division } = readFileExports(file, namespace);
  const skipped = division.skipped.map(
    ({ service, because }) => `- skipped ${shortName(service)}, because ${because}`,
  );
  if (exports.length === 0) throw usageError("The manifests have no Service to export", ...skipped);
  output.error(...skipped, ...linesForGit(division));
  await output.objects(exports);
  return "ok";
}

/** The roles `edit` and `admin` do not include the right to export. */
function explainRefusal(error: unknown): never {
  if (!lacksPermission(error)) throw error;
  const context = findApiError(error)?.context;
  throw new CommandError("API_REFUSED", `${context ? `${context}: ` : ""}${oneLine(error)}`, [
    `An administrator can allow it: see "Let a team export" in ${CLI_COMMAND} docs services`,
  ]);
}

/** A cluster that has only clients has no Service to export. If no cluster has one, the selection is a mistake. */
function checkMatches(plans: readonly ExportPlan[]): void {
  const messages = plans.flatMap(({ noMatch }) => noMatch ?? []);
  if (messages.length === plans.length) throw usageError(messages[0]!, ...messages.slice(1));
}

function readSelection(values: Values<typeof OPTIONS>, operands: readonly string[]): Selection {
  const { selector, all, "all-namespaces": isEverywhere } = values;
  // A name without a namespace must not take that of another operand: the user may mean the namespace of the context.
  const qualified = operands.every(isServiceName) ? operands[0] : undefined;
  const namespace = parseNamespace("--namespace", values.namespace) ?? (qualified && namespaceOf(qualified));
  const withoutNamespace = (name: string) =>
    isServiceName(name) && namespaceOf(name) === namespace ? nameOf(name) : name;
  const names = [...new Set(operands.filter((name) => name !== "").map(withoutNamespace))];
  if ([names.length > 0, selector !== undefined, all].filter(Boolean).length !== 1)
    throw usageError("Name the Services in one way: by their names, --selector or --all (see --help)");
  if (values.filename !== undefined && !all) throw usageError("--filename needs --all");
  if (values.attach && (names.length > 0 || isEverywhere))
    throw usageError("--attach applies to one whole namespace: use it with --all or --selector");
  // A shell variable that is not set must not export everything.
  if (selector?.trim() === "") throw usageError("--selector must not be empty: --all selects all Services");
  if (isEverywhere && selector === undefined) throw usageError("--all-namespaces needs --selector");
  if (isEverywhere && namespace !== undefined)
    throw usageError("--all-namespaces cannot be combined with --namespace");
  const invalid = names.find((name) => !isDnsLabel(name));
  if (invalid !== undefined)
    throw usageError(`Expected names of Services in one namespace: got ${quoteArgument(invalid)}`);
  return { names, selector, namespace, isEverywhere };
}

function skippedLines(context: string, skipped: readonly Skipped[]): readonly string[] {
  return skipped.map(({ service, because }) => `- ${context}: skipped ${service}, because ${because}`);
}
