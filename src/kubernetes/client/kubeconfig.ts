import { readFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import { homedir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { type Document, parseAllDocuments } from "yaml";
import { DaemonError, messageOf } from "../../model/errors.ts";
import { fileVersion, readFileAtMost } from "../../runtime/read-file.ts";
import { findPasteError } from "../../text/paste-errors.ts";
import { decodeText } from "../../text/text-file.ts";
import { type Cluster, Entry, readCluster, readContext, readUser, type User } from "./kubeconfig-entries.ts";
import { parseProxy, proxyFromEnvironment } from "./proxy.ts";

/** An API server and a user: one context of a kubeconfig, or the service account of a pod. */
export interface Account {
  readonly cluster: Cluster;
  readonly user: User;
  readonly proxy?: URL;
  /** The name of the context; absent for a service account. */
  readonly context?: string;
  /** Set if the context names a user that does not exist. As with kubectl, requests are then anonymous. */
  readonly missingUserProblem?: string;
  /** File names, for error messages. */
  readonly source: string;
  /** Returns the account again if its kubeconfig has changed since the last call, and is valid for the same server. */
  readonly readIfChanged?: () => Account | undefined;
}

export interface FindAccountOptions {
  /** Path of a kubeconfig. Default: the service account of a pod, or the kubeconfig that kubectl would use. */
  readonly kubeconfig?: string;
  /** Default: `current-context` of the kubeconfig. */
  readonly context?: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Default: the directory where Kubernetes mounts the token and the CA of a pod. */
  readonly serviceAccountDirectory?: string;
}

const SERVICE_ACCOUNT_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * Uses the first of: the configured kubeconfig, the service account of this pod, the files in `KUBECONFIG`, and
 * `~/.kube/config`.
 * @throws DaemonError CONFIG_INVALID with the file and the invalid field
 */
export function findAccount(options: FindAccountOptions): Account {
  const { environment } = options;
  if (options.kubeconfig) return followFiles([options.kubeconfig], options);
  if (environment.KUBERNETES_SERVICE_HOST && !options.context) return inCluster(options);
  return followFiles(kubeconfigFiles(environment), options);
}

/** The files that kubectl merges without `--kubeconfig`. */
export function kubeconfigFiles(environment: FindAccountOptions["environment"]): readonly string[] {
  const files = (environment.KUBECONFIG ?? "").split(delimiter).filter((file) => file !== "");
  return files.length > 0 ? files : [join(homedir(), ".kube", "config")];
}

/** A cluster of a kubeconfig that an earlier file replaces, by another server under the same name. */
export interface ShadowedCluster {
  readonly name: string;
  readonly file: string;
  readonly earlierFile: string;
}

/**
 * Finds the contexts that lead to another server than in their own file.
 * @throws DaemonError CONFIG_INVALID if a file is invalid
 */
export function findShadowedClusters(files: readonly string[]): ReadonlyMap<string, ShadowedCluster> {
  const configs = files.flatMap((file) => readText(file, true) ?? []).map(parseKubeconfig);
  const shadowed = new Map<string, ShadowedCluster>();
  for (const context of new Set(configs.flatMap(({ contexts }) => [...contexts.keys()]))) {
    const own = configs.find(({ contexts }) => contexts.has(context))!;
    const name = own.contexts.get(context)!.text("cluster") ?? "";
    if (!own.clusters.has(name)) continue;
    const used = configs.find(({ clusters }) => clusters.has(name))!;
    if (used.clusters.get(name)!.text("server") !== own.clusters.get(name)!.text("server"))
      shadowed.set(context, { name, file: own.file, earlierFile: used.file });
  }
  return shadowed;
}

function inCluster({ environment, serviceAccountDirectory }: FindAccountOptions): Account {
  const directory = serviceAccountDirectory ?? SERVICE_ACCOUNT_DIRECTORY;
  const host = environment.KUBERNETES_SERVICE_HOST ?? "";
  const port = environment.KUBERNETES_SERVICE_PORT ?? "443";
  const server = `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
  return {
    source: `service account in ${directory}`,
    cluster: { name: "in-cluster", server, caFile: join(directory, "ca.crt"), skipTlsVerify: false },
    user: { name: "service account", tokenFile: join(directory, "token") },
  };
}

/** The namespace of this pod; undefined outside of a pod. */
export function findNamespace(): string | undefined {
  try {
    return readFileSync(join(SERVICE_ACCOUNT_DIRECTORY, "namespace"), "utf8").trim() || undefined;
  } catch {
    return undefined;
  }
}

interface KubeconfigText {
  readonly file: string;
  readonly text: string;
}

/** A kubeconfig file. Only the entries in use are validated. */
interface Kubeconfig {
  readonly file: string;
  readonly clusters: ReadonlyMap<string, Entry>;
  readonly users: ReadonlyMap<string, Entry>;
  readonly contexts: ReadonlyMap<string, Entry>;
  readonly currentContext: string | undefined;
}

/** Reads an account that can be read again, because a rotation replaces the token or certificates in the kubeconfig itself. */
function followFiles(files: readonly string[], options: FindAccountOptions): Account {
  const readVersions = () => files.map(fileVersion).join();
  let versions = readVersions();
  const account = fromFiles(files, options);
  const readIfChanged = (): Account | undefined => {
    const before = versions;
    versions = readVersions();
    if (versions === before) return undefined;
    try {
      // A change of the current context must not give the daemon another identity.
      const found = fromFiles(files, { ...options, context: account.context ?? "" });
      const isUsable = found.cluster.server === account.cluster.server && !found.missingUserProblem;
      return isUsable ? found : undefined;
    } catch (error) {
      if (error instanceof DaemonError) return undefined; // Another process may be writing the file at this moment.
      throw error;
    }
  };
  return { ...account, readIfChanged };
}

/** Merges the files as kubectl does: of several entries with the same name, the first one counts. */
function fromFiles(files: readonly string[], options: FindAccountOptions): Account {
  const source = `kubeconfig ${files.join(delimiter)}`;
  const texts = files.flatMap((file) => readText(file, files.length > 1) ?? []);
  if (texts.length === 0) throw invalid(`${source}: none of these files exists`);
  return fromTexts(texts, source, options);
}

function fromTexts(texts: readonly KubeconfigText[], source: string, options: FindAccountOptions): Account {
  try {
    return selectAccount(texts.map(parseKubeconfig), source, options);
  } catch (error) {
    // A no-break space can also leave the YAML valid, and cause a missing entry or one of the wrong type.
    for (const { file, text } of texts) {
      const pasteError = findPasteError(text);
      if (pasteError !== undefined) throw invalid(`${messageOf(error)}\nkubeconfig ${file}, ${pasteError}`);
    }
    throw error;
  }
}

/**
 * Parses a kubeconfig from an untrusted source. Rejects file paths and credential plugins, so that the source cannot make this
 * process run a program or send the content of a local file.
 * @throws DaemonError CONFIG_INVALID
 */
export function parseInlineAccount(
  name: string,
  content: Buffer,
  environment: FindAccountOptions["environment"],
): Account {
  const account = fromTexts([{ file: name, text: decodeText(content) }], `kubeconfig ${name}`, {
    environment,
  });
  const { cluster, user } = account;
  if (cluster.caFile || user.certFile || user.keyFile || user.tokenFile || user.exec || user.authProvider)
    throw invalid(`${account.source} names a file or a plugin: it must contain the credentials themselves`);
  return account;
}

function selectAccount(configs: readonly Kubeconfig[], source: string, options: FindAccountOptions): Account {
  const name = options.context || configs.find((config) => config.currentContext)?.currentContext;
  if (name === undefined) throw invalid(`${source} has no current-context, and no context was given`);
  const context = pick(configs, "contexts", name, readContext);
  if (context === undefined) throw invalid(`${source} has no context "${name}"`);
  const cluster = pick(configs, "clusters", context.cluster, readCluster);
  if (cluster === undefined)
    throw invalid(`${source}: context "${name}" names cluster "${context.cluster}", which it lacks`);
  if (cluster.server === "") throw invalid(`${source}: clusters "${cluster.name}": server is missing`);
  const user = pick(configs, "users", context.user, readUser);
  const proxy = findProxy(cluster, source, options.environment);
  const account = {
    cluster,
    user: user ?? { name: context.user },
    context: name,
    source,
    ...(proxy && { proxy }),
  };
  if (user !== undefined || context.user === "") return account;
  return {
    ...account,
    missingUserProblem: `${source}: context "${name}" names user "${context.user}", which it lacks`,
  };
}

function findProxy(
  { name, server, proxyUrl }: Cluster,
  source: string,
  environment: FindAccountOptions["environment"],
): URL | undefined {
  if (proxyUrl !== undefined) return parseProxy(proxyUrl, `${source}: clusters "${name}": proxy-url`);
  return URL.canParse(server) ? proxyFromEnvironment(new URL(server), environment) : undefined;
}

function pick<T>(
  configs: readonly Kubeconfig[],
  list: "clusters" | "users" | "contexts",
  name: string,
  read: (name: string, entry: Entry, directory: string) => T,
): T | undefined {
  for (const config of configs) {
    const entry = config[list].get(name);
    if (entry !== undefined) return read(name, entry, dirname(resolve(config.file)));
  }
  return undefined;
}

/** Enough for about a thousand clusters with their certificates. */
const MAX_KUBECONFIG_BYTES = 8 * 1_024 * 1_024;

/** @returns undefined if the file is optional and does not exist */
function readText(file: string, isOptional: boolean): KubeconfigText | undefined {
  try {
    return { file, text: decodeText(readFileAtMost(file, MAX_KUBECONFIG_BYTES)) };
  } catch (cause) {
    if (isOptional && cause instanceof Error && "code" in cause && cause.code === "ENOENT") return undefined;
    throw unreadable(file, cause);
  }
}

function parseKubeconfig({ file, text }: KubeconfigText): Kubeconfig {
  const where = `kubeconfig ${file}`;
  try {
    const config = new Entry(where, parseFirst(text));
    return {
      file,
      clusters: byName(config, "clusters", "cluster", where),
      users: byName(config, "users", "user", where),
      contexts: byName(config, "contexts", "context", where),
      currentContext: config.text("current-context"),
    };
  } catch (cause) {
    throw unreadable(file, cause);
  }
}

function unreadable(file: string, cause: unknown): DaemonError {
  if (cause instanceof DaemonError) return cause;
  return new DaemonError("CONFIG_INVALID", `Cannot read kubeconfig ${file}: ${messageOf(cause)}`, { cause });
}

/** The parser collects all errors, and a log file has millions. So the start of a long file is checked first. */
const SAMPLE_LENGTH = 32 * 1_024;

/** Reads YAML as kubectl does: only the first document, and the last value of a duplicate key. */
function parseFirst(text: string): unknown {
  // The cut itself causes errors at the end of the sample.
  if (text.length > SAMPLE_LENGTH) parseUpTo(text.slice(0, SAMPLE_LENGTH), SAMPLE_LENGTH / 2);
  return parseUpTo(text, Number.POSITIVE_INFINITY)?.toJS();
}

/** @param end errors after this offset are ignored */
function parseUpTo(text: string, end: number): Document.Parsed | undefined {
  const [document] = parseAllDocuments(text, { uniqueKeys: false, merge: true });
  const error = document?.errors.find(({ pos }) => pos[1] < end);
  // Keep only the first line of the message: the others quote the file, which may have secrets.
  if (error !== undefined) throw new Error(error.message.split("\n", 1)[0]?.replace(/:$/, ""));
  return document;
}

/** Returns the entries of one list by name. If several entries have the same name, the first one counts. */
function byName(config: Entry, list: string, field: string, where: string): ReadonlyMap<string, Entry> {
  const entries = new Map<string, Entry>();
  for (const entry of config.objects(list)) {
    const name = entry.text("name") ?? "";
    if (!entries.has(name)) entries.set(name, new Entry(`${where}: ${list} "${name}"`, entry.value(field)));
  }
  return entries;
}

function invalid(message: string): DaemonError {
  return new DaemonError("CONFIG_INVALID", message);
}
