import { parseArgs } from "node:util";
import { CLUSTERSET_MEMBERS } from "../../kubernetes/objects/resources.ts";
import { DaemonError } from "../../model/errors.ts";
import { Kubectl } from "../kubectl.ts";
import { isMember } from "../operate/clusterset.ts";
import { parseList, parseSeconds, usageError } from "../options.ts";
import { print, printNext } from "../output.ts";
import { poll } from "../poll.ts";
import { fingerprints } from "./ca-fingerprints.ts";
import {
  ANNOTATIONS,
  type Annotations,
  CA_SECRET,
  describeRequest,
  readAnnotations,
  type SecretRequest,
  sendRequest,
} from "./certificate-secrets.ts";
import { isOwnMember, type Member } from "./members.ts";
import { ObjectApi } from "./object-api.ts";

export const HELP = `Replaces the CA of a cluster. In this order, the other clusters accept its certificate at all times:

  causeway rotate-ca --context east                          publishes a new CA beside the old one
  causeway join --contexts east,west                         makes the others trust both
  causeway rotate-ca --context east --finish --peers west    switches to the new CA
  causeway join --contexts east,west                         ends the trust in the old one

  --context NAME      context of kubectl (default: the current one)
  --finish            issue the certificate from the new CA, and remove the old CA three minutes later
  --peers LIST        contexts of the other clusters; --finish verifies that they trust the new CA
  --yes               finish even if that is not verified for every member
  --compromised       discard a stolen CA at once. The cluster is disconnected until join --replace
  --fingerprint HASH  the CA that --compromised discards, so that a repeated command keeps the new one
  --timeout TIME      how long to wait until the daemon publishes the change (default 10m)
  --dry-run           print the change, and do not make it
`;

export async function run(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      context: { type: "string" },
      finish: { type: "boolean" },
      peers: { type: "string" },
      yes: { type: "boolean" },
      compromised: { type: "boolean" },
      fingerprint: { type: "string" },
      timeout: { type: "string", default: "10m" },
      "dry-run": { type: "boolean" },
    },
  });
  if (values.finish && values.compromised) throw usageError("--finish cannot be combined with --compromised");
  if (values.fingerprint !== undefined && !values.compromised)
    throw usageError("--fingerprint needs --compromised");
  const timeoutSeconds = parseSeconds("--timeout", values.timeout);
  const peers = parseList(values.peers);
  const { context } = await Kubectl.open(values.context);
  await using api = await ObjectApi.open(context);
  const before = await readAnnotations(api, CA_SECRET);
  const request = values.compromised
    ? planReplacement(before, values.fingerprint)
    : planRotation(before, values.finish === true);
  if (request === "finish" && !values.yes) await checkPeers(api, before, peers);
  if (values["dry-run"]) {
    print(request === undefined ? "Nothing would change" : describeRequest(request));
    return 0;
  }
  const after = request === undefined ? before : await sendRequest(api, request, timeoutSeconds);
  await waitUntilPublished(api, authoritiesOf(after), timeoutSeconds);
  const others = peers.join(",") || "OTHERS";
  const join = ["join", "--contexts", `${context},${others}`];
  if (values.compromised) printNext("connect the cluster again", [...join, "--replace"]);
  else if (values.finish) printNext("end the trust in the old CA", join);
  else {
    printNext("make the other clusters trust the new CA", join);
    printNext("switch to it", ["rotate-ca", "--context", context, "--finish", "--peers", others]);
  }
  return 0;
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
  print(`✓ ${stolen} was discarded already`);
  return undefined;
}

/** @throws DaemonError CONFIG_INVALID unless every other member is known to trust the new CA */
async function checkPeers(
  api: ObjectApi,
  annotations: Annotations,
  contexts: readonly string[],
): Promise<void> {
  const { [ANNOTATIONS.cluster]: cluster, [ANNOTATIONS.nextFingerprint]: next = "" } = annotations;
  const verified = new Set([cluster]);
  for (const context of contexts) {
    await using peer = await ObjectApi.open(context);
    const members = await peer.list<Member>(CLUSTERSET_MEMBERS);
    const id = members.find(isOwnMember)?.metadata.name;
    const bundle = members.find(({ metadata }) => metadata.name === cluster)?.spec?.trustBundle;
    if (id !== cluster && (bundle === undefined || !fingerprints(bundle).includes(next)))
      throw usageError(`Context "${context}" does not trust the new CA yet: run causeway join first`);
    verified.add(id);
  }
  const unverified = (await api.list<Member>(CLUSTERSET_MEMBERS))
    .filter(
      ({ metadata, status }) => !verified.has(metadata.name) && isMember({ verdict: status?.verdict ?? "" }),
    )
    .map(({ metadata }) => metadata.name);
  if (unverified.length > 0)
    throw usageError(
      `These clusters must trust the new CA first: ${unverified.join(", ")}. Name their contexts in --peers, or confirm it with --yes`,
    );
}

async function waitUntilPublished(
  api: ObjectApi,
  wanted: readonly string[],
  timeoutSeconds: number,
): Promise<void> {
  const isPublished = async () => {
    const bundle = (await api.list<Member>(CLUSTERSET_MEMBERS)).find(isOwnMember)?.status?.trustBundle;
    return bundle !== undefined && fingerprints(bundle).join() === wanted.join();
  };
  if (!(await isPublished())) print("Waiting until the daemon has the change, which can take some minutes");
  if (!(await poll(isPublished, Boolean, timeoutSeconds)))
    throw new DaemonError(
      "API_UNAVAILABLE",
      `The daemon has not published the change within ${timeoutSeconds} s: repeat the command to wait longer`,
    );
  print(`✓ the cluster publishes ${wanted.join(" and ")}`);
}
