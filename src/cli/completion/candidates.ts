import { keyOf } from "../../kubernetes/objects/resources.ts";
import { findOption, type Option, type Options } from "../arguments.ts";
import { loadCommand, SUMMARIES, splitCommand } from "../commands.ts";
import { COMMON_OPTIONS, type Operand } from "../common/command.ts";
import { expandContexts, isPattern } from "../common/context-patterns.ts";
import { Kubectl, type KubectlOptions } from "../kubectl.ts";

type Source = Option["completion"] | Operand["completion"];

/** The directives of Cobra, whose protocol kubectl uses for the completion of plugins. */
const COMPLETE_FILES = ":0";
const NO_FILES = ":4";
const TIMEOUT_MS = 5_000;
const KIND_OF_SOURCE = {
  namespaces: "Namespace",
  clusters: "ClusterSetMember",
  services: "ServiceImport",
} as const;

/**
 * Completes the last word, which may be empty.
 * @returns one line for each candidate, with an optional description after a tab, and a last line with a directive
 */
export async function complete(words: readonly string[]): Promise<readonly string[]> {
  const before = words.slice(0, -1);
  const current = words.at(-1) ?? "";
  const { name, args } = splitCommand(before);
  const command = name === undefined ? undefined : await loadCommand(name);
  const options = command?.options ?? (name === undefined ? COMMON_OPTIONS : {});
  const { values, operandCount, pending } = readWords(args, options);
  const [, flag, inline = ""] = /^(-[^=]+)=(.*)$/s.exec(current) ?? [];
  if (pending !== undefined) return completeValue(pending, current, values);
  if (flag !== undefined) return completeValue(findOption(options, flag)?.[1], inline, values);
  if (current.startsWith("-"))
    return offer(
      [...Object.keys(options), "help"].map((each) => `--${each}`),
      current,
    );
  if (name === undefined || name === "help")
    return offer(
      [...SUMMARIES].map(([each, summary]) => `${each}\t${summary}`),
      current,
    );
  const source = operandCount === 0 ? command?.operand?.completion : undefined;
  return source === "files" ? [COMPLETE_FILES] : offer(await lookUp(source, values), current);
}

/** Unlike `parseArguments`, accepts an unfinished line. `pending` is the option whose value comes next. */
function readWords(
  args: readonly string[],
  options: Options,
): {
  readonly values: ReadonlyMap<string, string>;
  readonly operandCount: number;
  readonly pending?: Option;
} {
  const values = new Map<string, string>();
  let operandCount = 0;
  for (let at = 0; at < args.length; at += 1) {
    const [, flag, inline] = /^(-[^=]+)(?:=(.*))?$/s.exec(args[at] ?? "") ?? [];
    if (flag === undefined) operandCount += 1;
    const [name, option] = findOption(options, flag ?? "") ?? [];
    if (name === undefined || option === undefined || option.type === "boolean") continue;
    if (inline === undefined) at += 1;
    const value = inline ?? args[at];
    if (value === undefined) return { values, operandCount, pending: option };
    values.set(name, value);
  }
  return { values, operandCount };
}

async function completeValue(
  option: Option | undefined,
  current: string,
  values: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  if (option?.completion === "files") return [COMPLETE_FILES];
  const chosen = option?.type === "list" ? current.split(",").slice(0, -1) : [];
  const candidates = (await lookUp(option?.completion, values)).filter((each) => !chosen.includes(each));
  return offer(
    candidates.map((each) => [...chosen, each].join(",")),
    current,
  );
}

/** A cluster that does not answer gives no candidates. */
async function lookUp(
  source: Exclude<Source, "files">,
  values: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  if (typeof source !== "string") return source ?? [];
  const options = { kubeconfig: values.get("kubeconfig"), timeoutMs: TIMEOUT_MS };
  try {
    if (source === "contexts") return await new Kubectl("", options).listContexts();
    await using kubectl = new Kubectl(await findContext(values, options), options);
    const namespace = values.get("namespace");
    return await kubectl.api.list(KIND_OF_SOURCE[source], { namespace }, ({ metadata }) =>
      namespace === undefined ? keyOf(metadata) : metadata.name,
    );
  } catch {
    return [];
  }
}

/** @returns the first context that the line names, or an empty text for the current one */
async function findContext(values: ReadonlyMap<string, string>, options: KubectlOptions): Promise<string> {
  // The shell passes the word with the quotes that protect a pattern.
  const [first = ""] = (values.get("contexts") ?? "").replaceAll(/["'\\]/g, "").split(",");
  if (!isPattern(first)) return values.get("context") ?? first;
  return expandContexts([first], await new Kubectl("", options).listContexts())[0]!;
}

function offer(candidates: readonly string[], current: string): readonly string[] {
  return [...candidates.filter((each) => each.startsWith(current)), NO_FILES];
}
