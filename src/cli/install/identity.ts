import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { fields, text } from "../../kubernetes/objects/json.ts";
import { isClusterId } from "../../model/names.ts";
import { decodeText, unreadable } from "../../model/text-file.ts";
import { Kubectl } from "../kubectl.ts";
import { parseSeconds, usageError } from "../options.ts";
import { print, printError, printObjects, shellWord } from "../output.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import { memberOf, readIdentity } from "./members.ts";

export const HELP = `Prints the ClusterSetMember by which other clusters accept this one. It has no secret, but must not be changed on its way: both
administrators compare the fingerprint, for example by phone.

Usage: causeway identity [--context NAME] > east.yaml     the fingerprint goes to standard error
       causeway identity --filename east.yaml             prints the fingerprint of a file

  --timeout TIME  how long to wait for a daemon that is starting (default 20s)
  --dry-run       has no effect: the command never changes anything
`;

export async function run(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      context: { type: "string" },
      filename: { type: "string", short: "f" },
      timeout: { type: "string", default: "20s" },
      "dry-run": { type: "boolean" },
    },
  });
  if (values.filename !== undefined) return inspectFile(values.filename);
  const timeoutSeconds = parseSeconds("--timeout", values.timeout);
  const identity = await readIdentity(await Kubectl.open(values.context), timeoutSeconds);
  printObjects([memberOf(identity)]);
  printError([identity.cluster, ...fingerprints(identity.trustBundle)].join("  "));
  printError(
    "\nNext, the other administrator compares this fingerprint with that of the file:\n  causeway identity --filename FILE",
  );
  return 0;
}

/**
 * Prints the fingerprint of the CA in a file. The fingerprint does not protect the rest of the file, so other objects are
 * refused, and other settings are printed for the user to check.
 */
function inspectFile(file: string): number {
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
  print([cluster, ...fingerprints(text(trustBundle))].join("  "));
  if (Object.keys(settings).length > 0) print(`The fingerprint does not cover: ${JSON.stringify(settings)}`);
  printError(
    `\nNext, if the fingerprint is the expected one, accept the cluster:\n  kubectl apply -f ${shellWord(file)}`,
  );
  return 0;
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
