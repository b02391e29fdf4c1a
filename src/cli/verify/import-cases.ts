import { Readable } from "node:stream";
import { isServiceName, type ServiceName } from "../../model/names.ts";
import type { Session } from "../common/session.ts";
import { conditionOf, type ImportView, readImports } from "../inspect/namespace-objects.ts";
import { checkAddresses } from "./addresses.ts";
import {
  type CaseResult,
  compareAddresses,
  failWithAdvice,
  NEW_POD_MS,
  NO_PACKETS,
  type Outcome,
  retry,
  type Success,
  skipped,
  type TestName,
} from "./cases.ts";
import type { RunningProbe } from "./probe.ts";

const CONCURRENT_IMPORTS = 8;

/** Tests the services that a namespace imports already, from the probe pod of one cluster. */
export async function testImports(
  session: Session,
  test: TestName,
  running: RunningProbe,
): Promise<readonly CaseResult[]> {
  const { probe, client, node } = running;
  const { id: from, kubectl } = probe.site;
  if (test === "failover")
    return [{ test, from, ...skipped("it needs two clusters in which you may export services") }];
  const imports = await readImports(kubectl, probe.namespace);
  if (imports.length === 0)
    return [{ test, from, ...skipped(`namespace ${probe.namespace} has no ServiceImport`) }];
  const deadlineMs = performance.now() + Math.min(session.options.waitTimeoutMs, NEW_POD_MS);

  const outcomeOf = async (service: ServiceName, imported: ImportView): Promise<Outcome> => {
    const attempt = (check: () => Promise<string | Success>) =>
      retry(
        session,
        () => check().catch((cause: unknown) => Promise.reject(withCause(imported, cause))),
        deadlineMs - performance.now(),
      );
    if (test === "dns")
      return attempt(async () => {
        const addresses = await client.resolve(service);
        return compareAddresses(addresses, imported.type === "Headless" ? undefined : imported.ips);
      });
    const { packets } = client;
    const port = imported.ports.find(({ protocol }) => protocol === "TCP")?.port;
    if (packets === undefined) return skipped(NO_PACKETS);
    if (imported.type === "Headless") return skipped("it is headless, so its pods may listen at other ports");
    if (port === undefined) return skipped("it has no TCP port");
    const accepted = new Set<string>();
    return attempt(async () => {
      const addresses = await checkAddresses(running, imported, accepted);
      await packets.dial(service, port).catch((cause: unknown) => failWithAdvice(cause, probe));
      const untested = await running.proxyCheck?.findUntested(addresses.reached ?? []);
      const outage = untested && findOutage(imported);
      if (outage !== undefined) throw new Error(outage);
      return untested ?? `port ${port} accepted a connection; ${addresses.text}`;
    });
  };
  const caseOf = async (imported: ImportView): Promise<CaseResult> => {
    const { name: to } = imported;
    return {
      test,
      from,
      node,
      to,
      ...(isServiceName(to) ? await outcomeOf(to, imported) : skipped("its name is no DNS label")),
    };
  };
  return (await Readable.from(imports)
    .map(caseOf, { concurrency: CONCURRENT_IMPORTS })
    .toArray()) as CaseResult[];
}

/** Prefers the cause that the ServiceImport reports to the symptom. */
function withCause(imported: ImportView, symptom: unknown): unknown {
  const outage = findOutage(imported);
  return outage === undefined ? symptom : new Error(outage, { cause: symptom });
}

function findOutage(imported: ImportView): string | undefined {
  return [conditionOf(imported, "Ready"), conditionOf(imported, "EndpointsAvailable")].find(
    (condition) => condition?.status === "False",
  )?.message;
}
