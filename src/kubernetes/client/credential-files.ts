import { X509Certificate } from "node:crypto";
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, isAbsolute, join } from "node:path";
import { createSecureContext } from "node:tls";
import { readFileAtMost } from "../../runtime/read-file.ts";
import { unreadable } from "../../text/text-file.ts";
import type { Account } from "./kubeconfig.ts";
import type { ExecPlugin } from "./kubeconfig-entries.ts";

/** Enough for a bundle of all public CAs. */
const MAX_FILE_BYTES = 4 * 1_024 * 1_024;

/**
 * Checks the credentials for the API server without running a plugin. A file is not checked if the kubeconfig has the same
 * credential inline. The exec plugin is not checked if the user has a token, a token file or a username.
 * @returns a sentence for each problem
 */
export function credentialFileProblems(
  { cluster, user, source }: Account,
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  const hasToken = user.token !== undefined || user.tokenFile !== undefined;
  const problems: string[] = [];
  const ca = contentOf("CA file", cluster.caFile, cluster.caData, problems);
  const cert = contentOf("client certificate", user.certFile, user.certData, problems);
  const key = contentOf("client key", user.keyFile, user.keyData, problems);
  if (user.token === undefined) contentOf("token file", user.tokenFile, undefined, problems);
  if (cluster.server.startsWith("https:")) problems.push(...problemsOfTls(ca, cert, key));
  if (user.exec !== undefined && !hasToken && user.username === undefined)
    problems.push(...problemOfPlugin(user.exec, environment));
  return problems.map((problem) => `${source}: ${problem}`);
}

/** Returns the decoded data if the kubeconfig has any, otherwise the content of the file. */
function contentOf(
  what: string,
  path: string | undefined,
  data: string | undefined,
  problems: string[],
): string | undefined {
  if (data !== undefined) return Buffer.from(data, "base64").toString("utf8");
  try {
    return path === undefined ? undefined : readFileAtMost(path, MAX_FILE_BYTES).toString();
  } catch (cause) {
    problems.push(unreadable(what, path ?? "", cause));
    return undefined;
  }
}

function problemsOfTls(ca: string | undefined, cert: string | undefined, key: string | undefined): string[] {
  const problems: string[] = [];
  if (ca && !succeeds(() => new X509Certificate(ca)))
    problems.push("certificate-authority has no PEM certificate (as data, it must be Base64 of PEM)");
  if (cert && !succeeds(() => createSecureContext({ cert })))
    problems.push("client-certificate has no PEM certificate (as data, it must be Base64 of PEM)");
  else if (key && !succeeds(() => createSecureContext({ key })))
    problems.push(
      "client-key has no PEM private key without a passphrase (as data, it must be Base64 of PEM)",
    );
  else if (cert && key && !succeeds(() => createSecureContext({ cert, key })))
    problems.push("client-key does not belong to client-certificate");
  return problems;
}

function succeeds(parse: () => unknown): boolean {
  try {
    parse();
    return true;
  } catch {
    return false;
  }
}

function problemOfPlugin(
  { command, env, installHint }: ExecPlugin,
  environment: Readonly<Record<string, string | undefined>>,
): string[] {
  const path = env.PATH ?? environment.PATH ?? "";
  const candidates = isAbsolute(command)
    ? [command]
    : path.split(delimiter).map((directory) => join(directory, command));
  if (candidates.some(isExecutable)) return [];
  const where = isAbsolute(command) ? "does not exist or cannot be executed" : "was not found in PATH";
  return [[`exec plugin ${JSON.stringify(command)} ${where}`, installHint].filter(Boolean).join(": ")];
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
