import {
  ANNOTATIONS,
  type Annotations,
  CA_SECRET,
  type SecretRequest,
} from "../../../controllers/certificate/secrets.ts";
import { DaemonError, messageOf } from "../../../model/errors.ts";
import { isMember } from "../../../model/member.ts";
import { fingerprints } from "../../../setup/ca-fingerprints.ts";
import { parseSettings, readSetting } from "../../../setup/daemon-settings.ts";
import { findOwnMember } from "../../../setup/members.ts";
import type { ObjectApi } from "../../../setup/object-api.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { text } from "../../../text/json.ts";
import type { Values } from "../../arguments.ts";
import { type Command, defineCommand } from "../../common/command.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Health } from "../../common/health.ts";
import type { Session } from "../../common/session.ts";
import { nextLines, noEffectLine } from "../../common/text.ts";
import { forecastLoss, listImports } from "../loss-forecast.ts";
import { describeRequest, readAnnotations, sendRequest } from "./certificate-requests.ts";

const HELP = `Replaces the CA of a cluster. In this order, the other clusters accept its certificate at all times:

  causeway rotate-ca --context east                          publishes a new CA beside the old one
  causeway join --contexts east,west                         makes the others trust both
  causeway rotate-ca --context east --finish --peers west    switches to the new CA
  causeway join --contexts east,west                         ends the trust in the old one

  --finish            issue the certificate from the new CA, and remove the old CA three minutes later
  --peers LIST        contexts of the other clusters; --finish verifies that they trust the new CA
  --yes               finish even if that is not verified for every member
  --compromised       discard a stolen CA at once. The cluster is disconnected until join --replace
  --fingerprint HASH  the CA that --compromised discards, so that a repeated command keeps the new one
  --dry-run           print the change, and do not make it`;
const OPTIONS = {
  finish: { type: "boolean", default: false },
  peers: { type: "list", completion: "contexts" },
  yes: { type: "boolean" },
  compromised: { type: "boolean" },
  fingerprint: { type: "string" },
  "dry-run": { type: "boolean", default: false },
} as const;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  timeout: "10m",
  unused: [
    { names: ["yes"], when: "without --finish", applies: ({ finish }) => !finish },
    { names: ["status-port"], when: "without --compromised", applies: ({ compromised }) => !compromised },
  ],
  interrupted: "Interrupted. A request that was sent is still carried out: repeat the command to wait for it",
  run,
});

async function run(session: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  const { output } = session;
  const { peers = [], "dry-run": dryRun } = values;
  if (values.finish && values.compromised) throw usageError("--finish cannot be combined with --compromised");
  if (values.fingerprint !== undefined && !values.compromised)
    throw usageError("--fingerprint needs --compromised");
  const daemon = await session.daemon();
  const { context, namespace, kubectl } = daemon;
  const before = await readAnnotations(daemon, CA_SECRET);
  const { [ANNOTATIONS.cluster]: cluster = "", [ANNOTATIONS.discardedFingerprint]: discarded } = before;
  if (values.compromised && (discarded === undefined || values.fingerprint !== discarded))
    await forecastLoss(session, daemon, await listImports(kubectl.api), [cluster]);
  const request = values.compromised
    ? planReplacement(before, values.fingerprint)
    : planRotation(before, values.finish);
  if (values.compromised && request === undefined)
    output.progress(`✓ ${values.fingerprint} was discarded already`);
  if (values.finish && request === undefined)
    output.error(noEffectLine("finish", "while no rotation is in progress"));
  if (request === "finish")
    await (values.yes
      ? warnOfPeers(session, before, peers)
      : checkPeers(session, kubectl.api, before, peers));
  if (dryRun) {
    await output.result(
      "rotate-ca",
      { context, request, dryRun, fingerprints: authoritiesOf(before) },
      () => [request === undefined ? "Nothing would change" : describeRequest(request, namespace)],
    );
    return "ok";
  }
  const published = authoritiesOf(
    request === undefined ? before : await sendRequest(session, daemon, request),
  );
  await waitUntilPublished(session, kubectl.api, published);
  await output.result("rotate-ca", { context, request, dryRun, fingerprints: published }, () => [
    `✓ the cluster publishes ${published.join(" and ")}`,
  ]);
  const others = peers.length > 0 ? peers : ["OTHERS"];
  // In the centre of a star, one join with all peers would join the teams with each other.
  const isOneByOne =
    (await kubectl.api.unlessFailed(isHub(daemon, cluster), "the next steps assume the centre of a star")) ??
    true;
  const groups = isOneByOne ? (peers.length > 0 ? peers : ["OTHER"]).map((peer) => [peer]) : [others];
  const joinLines = (purpose: string, suffix = ""): readonly string[] =>
    nextLines(
      isOneByOne ? `${purpose}, with one join for each other cluster` : purpose,
      ...groups.map((group) => session.suggest([context, ...group], "join") + suffix),
    );
  if (values.compromised) output.progress(...joinLines("connect the cluster again", " --replace"));
  else if (values.finish) output.progress(...joinLines("end the trust in the old CA"));
  else
    output.progress(
      ...joinLines("make the other clusters trust the new CA"),
      ...nextLines(
        "switch to it",
        session.suggest(context, "rotate-ca", "--finish", "--peers", others.join(",")),
      ),
    );
  return "ok";
}

/** Whether the cluster names itself in `gossip.hubs`, as the centre of a star does. */
async function isHub({ kubectl, namespace }: DaemonClient, cluster: string): Promise<boolean> {
  const configMap = await kubectl.api.get("ConfigMap", "causeway", namespace);
  const hubs = configMap && readSetting(parseSettings(configMap), "gossip.hubs");
  const names = [hubs].flat().flatMap((each) => text(each).split(","));
  return names.some((name) => name.trim() === cluster);
}

function authoritiesOf(annotations: Annotations): readonly string[] {
  return [ANNOTATIONS.fingerprint, ANNOTATIONS.nextFingerprint].flatMap((key) => annotations[key] ?? []);
}

function planRotation(annotations: Annotations, isFinish: boolean): SecretRequest | undefined {
  const hasBegun = annotations[ANNOTATIONS.nextFingerprint] !== undefined;
  if (isFinish) return hasBegun ? "finish" : undefined;
  return hasBegun ? undefined : "rotate";
}

function planReplacement(annotations: Annotations, stolen = ""): SecretRequest | undefined {
  const { [ANNOTATIONS.cluster]: cluster, [ANNOTATIONS.fingerprint]: current } = annotations;
  if (stolen === current) return "replace";
  if (stolen !== annotations[ANNOTATIONS.discardedFingerprint])
    throw usageError(
      `The CA is not replaced yet. That disconnects cluster "${cluster}" until the others trust its new CA. Repeat the command with --fingerprint ${current}`,
    );
  return undefined;
}

/** @throws DaemonError CONFIG_INVALID unless every other member is known to trust the new CA */
async function checkPeers(
  session: Session,
  api: ObjectApi,
  annotations: Annotations,
  contexts: readonly string[],
): Promise<void> {
  const verified = new Set([annotations[ANNOTATIONS.cluster]]);
  for (const context of contexts) verified.add(await checkPeer(session, annotations, context));
  const unverified = (await api.list("ClusterSetMember"))
    .filter(
      ({ metadata, status }) => !verified.has(metadata.name) && isMember({ verdict: status?.verdict ?? "" }),
    )
    .map(({ metadata }) => metadata.name);
  if (unverified.length > 0)
    throw usageError(
      `These clusters must trust the new CA first: ${unverified.join(", ")}. Name their contexts in --peers, or confirm it with --yes`,
    );
}

/** With `--yes`, a named peer that may not trust the new CA does not stop the command. */
async function warnOfPeers(
  session: Session,
  annotations: Annotations,
  contexts: readonly string[],
): Promise<void> {
  for (const context of contexts)
    await checkPeer(session, annotations, context).catch((error: unknown) => {
      session.signal.throwIfAborted();
      session.output.error(`! --yes overrides this refusal: ${messageOf(error)}`);
    });
}

/**
 * @returns the id of the context's cluster
 * @throws unless that cluster trusts the new CA
 */
async function checkPeer(
  session: Session,
  annotations: Annotations,
  context: string,
): Promise<string | undefined> {
  const { [ANNOTATIONS.cluster]: cluster, [ANNOTATIONS.nextFingerprint]: next = "" } = annotations;
  const members = await session
    .kubectl(context)
    .api.listIfServed("ClusterSetMember")
    .catch((cause: unknown) => {
      throw new Error(`${context}: ${messageOf(cause)}`, { cause });
    });
  const id = findOwnMember(members)?.metadata.name;
  const member = members.find(({ metadata }) => metadata.name === cluster);
  if (member === undefined)
    throw usageError(
      `Context "${context}" has no ClusterSetMember ${cluster}: name only joined clusters in --peers`,
    );
  const bundle = member.spec?.trustBundle;
  if (id !== cluster && (bundle === undefined || !fingerprints(bundle).includes(next)))
    throw usageError(
      `Context "${context}" does not trust the new CA yet. First run: ${session.suggest([await session.context(), context], "join")}`,
    );
  return id;
}

async function waitUntilPublished(
  session: Session,
  api: ObjectApi,
  wanted: readonly string[],
): Promise<void> {
  const isPublished = async () => {
    const bundle = findOwnMember(await api.list("ClusterSetMember"))?.status?.trustBundle;
    return bundle !== undefined && fingerprints(bundle).join() === wanted.join();
  };
  const missing = "the kubelet to deliver the change to the daemon, which can take some minutes";
  if (!(await session.waitFor(isPublished, (isDone) => (isDone ? undefined : missing))))
    throw new DaemonError(
      "API_UNAVAILABLE",
      `The daemon has not published the change within ${session.options.waitTimeoutMs / 1_000} s: repeat the command to wait longer`,
    );
}
