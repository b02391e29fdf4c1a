import { CLI_COMMAND } from "../../../config/command-names.ts";
import type { StatusDocument } from "../../../http/status/status-text.ts";
import { fingerprints } from "../../../setup/ca-fingerprints.ts";
import { CommandError } from "../../../setup/usage-error.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Session } from "../../common/session.ts";
import { nextLines } from "../../common/text.ts";
import { certificateProblemsOf } from "../certificates/certificate-requests.ts";
import { readStatus } from "../configure-dns.ts";
import type { InstallPlan } from "../install-plan.ts";
import { readExpectedAddresses, readPublished } from "./published-identity.ts";

const ADDRESS_TIMEOUT_MS = 90_000;
/** The kubelet takes up to 90 s to update the files of a Secret that the user has just corrected. */
const CERTIFICATE_TIMEOUT_MS = 90_000;

/**
 * Waits until the daemon publishes the identity and the addresses of this installation, not those of an earlier one.
 * @returns the daemon's status; undefined if it cannot be read
 */
export async function reportIdentity(
  session: Session,
  daemon: DaemonClient,
  { advertise }: InstallPlan,
): Promise<StatusDocument | undefined> {
  const { output } = session;
  const read = async () => {
    const { own, outdated } = await readPublished(daemon);
    const { trustBundle, addresses: published = [] } = own?.status ?? {};
    const expected = advertise === undefined ? published : await readExpectedAddresses(daemon, advertise);
    const addresses = expected ?? [];
    // A daemon without addresses leaves the last ones in its status.
    const isCurrent =
      addresses.length === 0 || new Set(addresses).symmetricDifference(new Set(published)).size === 0;
    const unpublished = [
      ...(own === undefined || outdated !== undefined ? ["its identity"] : []),
      ...(isCurrent ? [] : [`the address ${addresses.join(", ")}`]),
    ].at(0);
    return { trustBundle, addresses, unpublished, awaitsLoadBalancer: expected === undefined };
  };
  const { trustBundle, addresses, unpublished, awaitsLoadBalancer } = await session.waitFor(
    read,
    (state) => {
      if (state.unpublished !== undefined) return `the daemon to publish ${state.unpublished}`;
      return state.awaitsLoadBalancer ? "the address of the load balancer" : undefined;
    },
    Math.min(session.options.waitTimeoutMs, ADDRESS_TIMEOUT_MS),
  );
  if (unpublished !== undefined)
    throw new CommandError(
      "API_UNAVAILABLE",
      `✗ The daemon has not published ${unpublished}`,
      nextLines("find the cause, and repeat the command", session.suggest(daemon.context, "check")),
    );
  const status = await waitForUsableCertificate(session, daemon);
  if (trustBundle !== undefined)
    output.progress(`✓ certificate issued by CA ${fingerprints(trustBundle).join(", ")}`);
  const withoutAddress = awaitsLoadBalancer
    ? "! This cluster has no address yet, so it can only open connections. Without a load balancer, use --service-type NodePort --advertise NODE:30730"
    : "- this cluster advertises no address, so it only opens connections: at least one other cluster needs an address";
  output.progress(addresses.length > 0 ? `✓ address ${addresses.join(", ")}` : withoutAddress);
  return status;
}

/** A daemon also becomes ready with a certificate that its peers will refuse, because it still serves DNS. */
async function waitForUsableCertificate(
  session: Session,
  daemon: DaemonClient,
): Promise<StatusDocument | undefined> {
  const status = await session.waitFor(
    () => readStatus(daemon),
    (last) => (certificateProblemsOf(last).length > 0 ? "the daemon to accept its certificate" : undefined),
    Math.min(session.options.waitTimeoutMs, CERTIFICATE_TIMEOUT_MS),
  );
  const problems = certificateProblemsOf(status);
  if (problems.length === 0) return status;
  throw new CommandError("API_UNAVAILABLE", "✗ The daemon cannot use its certificate", [
    ...problems.map((problem) => `  ${problem}`),
    ...nextLines("correct it, and repeat the command", `${CLI_COMMAND} docs certificates`),
  ]);
}
