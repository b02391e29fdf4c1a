import { LineCounter, parseAllDocuments } from "yaml";
import { CLI_COMMAND } from "../../../config/command-names.ts";
import { isClusterId } from "../../../model/names.ts";
import { readFileAtMost } from "../../../runtime/read-file.ts";
import { fingerprints } from "../../../setup/ca-fingerprints.ts";
import { memberOf } from "../../../setup/members.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { fields, isJsonObject, text } from "../../../text/json.ts";
import { findPasteError } from "../../../text/paste-errors.ts";
import { clip, quoteValue } from "../../../text/printable.ts";
import { decodeText, unreadable } from "../../../text/text-file.ts";
import type { Values } from "../../arguments.ts";
import { type Command, defineCommand } from "../../common/command.ts";
import type { Health } from "../../common/health.ts";
import type { Session } from "../../common/session.ts";
import { nextLines, shellCommand } from "../../common/text.ts";
import { readIdentity } from "./published-identity.ts";

const HELP = `Prints the ClusterSetMember by which other clusters accept this one. It has no secret, but must not be changed on its way: both
administrators compare the fingerprint, for example by phone.

Usage: causeway identity [--context NAME] > east.yaml     the fingerprint goes to standard error
       causeway identity --filename east.yaml             prints the fingerprint of a file

  -f, --filename FILE  an identity file, or - for standard input
  --dry-run            has no effect: the command never changes anything`;
const OPTIONS = {
  filename: { type: "string", short: "f", completion: "files" },
  "dry-run": { type: "boolean" },
} as const;
/** The limit of the CRD. */
const MAX_TRUST_BUNDLE_BYTES = 16 * 1_024;
/** Enough for the largest trust bundle and all other settings of a ClusterSetMember, also in UTF-16. */
const MAX_FILE_BYTES = 128 * 1_024;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "20s",
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  if (values.filename !== undefined) return inspectFile(session, values.filename);
  const daemon = await session.daemon();
  const identity = await readIdentity(session, daemon);
  await session.output.objects([memberOf(identity)]);
  if (identity.addresses.length === 0)
    session.output.error(
      `! The identity has no address, so other clusters cannot connect to this one. If that is not intended: ${session.suggest(daemon.context, "check")}`,
    );
  session.output.error(
    [identity.cluster, ...fingerprints(identity.trustBundle)].join("  "),
    ...nextLines(
      "the other administrator compares this fingerprint with that of the file",
      `${CLI_COMMAND} identity --filename FILE`,
    ),
  );
  return "ok";
}

/**
 * Prints the fingerprint of the CA in a file. The fingerprint does not protect the rest of the file, so other objects are
 * refused, and other settings are printed for the user to check.
 */
async function inspectFile({ output }: Session, file: string): Promise<Health> {
  const { document, pasteError } = readDocument(file);
  const problem = findProblem(document);
  if (problem !== undefined)
    throw usageError(
      `Identity file ${JSON.stringify(file)} ${problem}${pasteError ? `; ${pasteError}` : ""}`,
    );
  const { metadata, spec } = fields(document);
  const cluster = text(fields(metadata).name);
  const { trustBundle, ...settings } = fields(spec);
  const keys = fingerprints(text(trustBundle));
  await output.result("identity", { cluster, fingerprints: keys, settings }, () => [
    [cluster, ...keys].join("  "),
    ...(Object.keys(settings).length > 0
      ? [`The fingerprint does not cover: ${JSON.stringify(settings)}`]
      : []),
  ]);
  output.error(
    ...nextLines(
      "if the fingerprint is the expected one, accept the cluster",
      shellCommand("kubectl", "apply", "-f", file === "-" ? "FILE" : file),
    ),
  );
  return "ok";
}

function findProblem(document: unknown): string | undefined {
  if (!isJsonObject(document)) return "must contain one ClusterSetMember";
  const { apiVersion, kind, metadata, spec, ...rest } = document;
  const expected = (key: string, form: string, value: unknown) =>
    `must have ${key}, with ${form}: ${value === undefined ? "it is missing" : `got ${clip(JSON.stringify(value), 100)}`}`;
  if (kind !== "ClusterSetMember") return expected("kind", "the value ClusterSetMember", kind);
  if (apiVersion !== "causeway.dev/v1alpha1")
    return expected("apiVersion", "the value causeway.dev/v1alpha1", apiVersion);
  // With a key `items`, kubectl would read the file as a list of other objects.
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined)
    return `must contain one ClusterSetMember and nothing else: it has the key ${quoteValue(unknown, 100)}`;
  const { name } = fields(metadata);
  if (!isClusterId(text(name)))
    return expected("metadata.name", "a cluster id of one or two DNS labels in lower case", name);
  const { trustBundle } = fields(spec);
  if (typeof trustBundle !== "string")
    return expected("spec.trustBundle", "CA certificates as PEM", trustBundle);
  if (trustBundle.length > MAX_TRUST_BUNDLE_BYTES)
    return `has a spec.trustBundle of ${trustBundle.length} bytes: the limit is ${MAX_TRUST_BUNDLE_BYTES / 1_024} KiB`;
  return undefined;
}

/** As in kubectl, empty documents are ignored, and `-` is standard input. */
function readDocument(file: string): { readonly document: unknown; readonly pasteError: string | undefined } {
  try {
    const source = decodeText(readFileAtMost(file === "-" ? 0 : file, MAX_FILE_BYTES));
    // kubectl reads these characters as line breaks and this parser does not, so they could hide fields in a comment.
    if (/[\u0085\u2028\u2029]/.test(source)) throw new Error("it has an unusual line break");
    const pasteError = findPasteError(source);
    const lineCounter = new LineCounter();
    const documents = [...parseAllDocuments(source, { prettyErrors: false, lineCounter })];
    const [error] = documents.flatMap(({ errors }) => errors);
    if (error !== undefined)
      throw new Error(pasteError ?? `line ${lineCounter.linePos(error.pos[0]).line}: ${error.message}`);
    const [first, ...others] = documents.map((each): unknown => each.toJS()).filter((each) => each !== null);
    if (others.length > 0) throw new Error("it has multiple documents, and must have one");
    return { document: first, pasteError };
  } catch (cause) {
    throw usageError(unreadable("Identity file", file, cause));
  }
}
