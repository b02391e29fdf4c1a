import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { fields, text } from "../../kubernetes/objects/json.ts";
import { isClusterId } from "../../model/names.ts";
import { decodeText, unreadable } from "../../model/text-file.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import type { Values } from "../arguments.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import type { Health } from "../operate/health.ts";
import type { Session } from "../operate/session.ts";
import { nextLines, shellCommand } from "../operate/text.ts";
import { usageError } from "../options.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import { memberOf, readIdentity } from "./members.ts";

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

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "20s",
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  if (values.filename !== undefined) return inspectFile(session, values.filename);
  const identity = await readIdentity(session, await session.context());
  await session.output.objects([memberOf(identity)]);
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
  const { apiVersion, kind, metadata, spec, ...rest } = fields(readDocument(file));
  const cluster = text(fields(metadata).name);
  // Refuse unknown fields (`rest`): with a field `items`, kubectl would read the file as a list of other objects.
  if (
    apiVersion !== "causeway.dev/v1alpha1" ||
    kind !== "ClusterSetMember" ||
    !isClusterId(cluster) ||
    Object.keys(rest).length > 0
  )
    throw usageError(`${JSON.stringify(file)} must contain one ClusterSetMember and nothing else`);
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
      shellCommand("kubectl", "apply", "-f", file),
    ),
  );
  return "ok";
}

function readDocument(file: string): unknown {
  try {
    const source = decodeText(readFileSync(file));
    // kubectl reads these characters as line breaks and this parser does not, so they could hide fields in a comment.
    if (/[\u0085\u2028\u2029]|\r(?!\n)/.test(source)) throw new Error("it has an unusual line break");
    return parse(source);
  } catch (cause) {
    throw usageError(unreadable("Identity file", file, cause));
  }
}
