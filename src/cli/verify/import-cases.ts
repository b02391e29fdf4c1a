import { Readable } from "node:stream";
import { isServiceName, type ServiceName } from "../../model/names.ts";
import { conditionOf, type ImportView, readImports } from "../inspect/namespace-objects.ts";
import { oneLine, type Session } from "../operate/session.ts";
import {
  type CaseResult,
  compareAddresses,
  connectionError,
  type Outcome,
  type RunningProbe,
  retry,
  skipped,
  type TestName,
} from "./cases.ts";

/** The imports exist already, so retries only bridge the time that a CNI needs to admit the new probe pod. */
const MAX_RETRY_MS = 10_000;
const CONCURRENT_IMPORTS = 8;

/** Tests the services that a namespace imports already, from the probe pod of one cluster. */
export async function testImports(
  session: Session,
  test: TestName,
  { probe, client }: RunningProbe,
): Promise<readonly CaseResult[]> {
  const { id: from, kubectl } = probe.site;
  if (test === "failover")
    return [{ test, from, ...skipped("it needs two clusters in which you may export services") }];
  const imports = await readImports(kubectl, probe.namespace);
  if (imports.length === 0)
    return [{ test, from, ...skipped(`namespace ${probe.namespace} has no ServiceImport`) }];
  const deadlineMs = performance.now() + Math.min(session.options.waitTimeoutMs, MAX_RETRY_MS);

  const outcomeOf = async (service: ServiceName, imported: ImportView): Promise<Outcome> => {
    const attempt = (check: () => Promise<string>) =>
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
    const { dial } = client;
    const port = imported.ports.find(({ protocol }) => protocol === "TCP")?.port;
    if (dial === undefined) return skipped("pods of the demo send no packets");
    if (imported.type === "Headless") return skipped("it is headless, so its pods may listen at other ports");
    if (port === undefined) return skipped("it has no TCP port");
    return attempt(async () => {
      await dial(service, port).catch((cause: unknown) => Promise.reject(connectionError(cause)));
      return `port ${port} accepted a connection`;
    });
  };
  const caseOf = async (imported: ImportView): Promise<CaseResult> => {
    const { name: to } = imported;
    return {
      test,
      from,
      to,
      ...(isServiceName(to) ? await outcomeOf(to, imported) : skipped("its name is no DNS label")),
    };
  };
  return (await Readable.from(imports)
    .map(caseOf, { concurrency: CONCURRENT_IMPORTS })
    .toArray()) as CaseResult[];
}

/** Prefers the cause that the ServiceImport reports to the symptom. */
function withCause(imported: ImportView, symptom: unknown): Error {
  const known = [conditionOf(imported, "Ready"), conditionOf(imported, "EndpointsAvailable")].find(
    (condition) => condition?.status === "False",
  );
  return new Error(known?.message ?? oneLine(symptom), { cause: symptom });
}
