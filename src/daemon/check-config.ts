import type { Logger } from "pino";
import { type Config, configuredClusterId } from "../config/config.ts";
import { outsideWarnings } from "../config/outside-settings.ts";
import { invalidConfig } from "../config/read-config.ts";
import { credentialFileProblems } from "../kubernetes/client/credential-files.ts";
import { type Account, findAccount } from "../kubernetes/client/kubeconfig.ts";
import { DaemonError } from "../model/errors.ts";
import type { ClusterId } from "../model/names.ts";
import { warningsForRules } from "../resolve/report/policy/policy-warnings.ts";
import { connect, openCredentials } from "./start/open-cluster.ts";

/**
 * Reads all files that a configuration names, and checks that they can be used.
 * @throws DaemonError CONFIG_INVALID with all problems
 */
export async function checkConfig(config: Config, log: Logger): Promise<void> {
  const silent = log.child({}, { level: "silent" });
  const problems = [
    ...(await problemsOf(async () => {
      await using _client = await connect(config, silent);
      const account = accountOf(config);
      // A missing user does not stop the daemon, because a proxy before the API server may log in for it.
      return [...credentialFileProblems(account, process.env), account.missingUserProblem ?? []].flat();
    })),
    // Without a configured cluster id, the id in the certificate is not checked here. The daemon checks it when it starts.
    ...(await problemsOf(async () => {
      await using credentials = await openCredentials(config, configuredClusterId(config), silent);
      return credentials.status.problems;
    })),
  ];
  if (problems.length > 0) throw invalidConfig(problems);
}

/**
 * Checks the files with which the daemon logs in to the API server. Without this check, a daemon with a wrong file would never
 * stop retrying.
 * @throws DaemonError CONFIG_INVALID
 */
export function checkLogin(config: Config): void {
  const problems = credentialFileProblems(accountOf(config), process.env);
  if (problems.length > 0) throw invalidConfig(problems);
}

function accountOf({ kubernetes: { kubeconfig, context } }: Config): Account {
  return findAccount({ kubeconfig, context, environment: process.env });
}

/** Returns a sentence for each valid setting that has no effect. */
export function findConfigWarnings(config: Config): readonly string[] {
  const { failover, region, zone, xds } = config;
  const cluster = configuredClusterId(config) ?? ("" as ClusterId);
  const warnings = failover.default ? warningsForRules(failover.default, { cluster, region, zone }) : [];
  return [
    ...warnings.map(({ message }) => `failover.default: ${message}`),
    ...outsideWarnings(config),
    ...(xds.allow.length > 0 && !xds.listen ? ["xds.allow has no effect, because xds.listen is unset"] : []),
  ];
}

/** Runs a check and returns its problems. If the check throws a DaemonError, each line of the message is a problem. */
async function problemsOf(check: () => Promise<readonly string[]>): Promise<readonly string[]> {
  try {
    return await check();
  } catch (error) {
    if (error instanceof DaemonError) return error.message.split("\n");
    throw error;
  }
}
