import { parseAddress } from "../../model/address.ts";
import type { Explanation } from "../../resolve/report/explain.ts";
import { parseResponse } from "../operate/daemon-client.ts";
import { oneLine, type Session } from "../operate/session.ts";
import type { Probe } from "./probe.ts";
import type { ProbeClient } from "./probe-clients.ts";

export const TESTS = ["dns", "connect", "failover"] as const;
export type TestName = (typeof TESTS)[number];

export interface RunningProbe {
  readonly probe: Probe;
  readonly client: ProbeClient;
}

/** The result of one test case. The field names appear in the command's output, so they must not change. */
export interface CaseResult {
  readonly test: TestName;
  readonly from: string;
  /** Absent for `failover`, in which any other cluster may take over. */
  readonly to?: string;
  readonly result: "passed" | "failed" | "skipped";
  readonly message: string;
  readonly seconds: number;
}

type Outcome = Pick<CaseResult, "result" | "message" | "seconds">;

export async function runTest(
  session: Session,
  test: TestName,
  all: readonly RunningProbe[],
): Promise<readonly CaseResult[]> {
  if (test !== "failover")
    return (await Promise.all(all.map((from) => testPairs(session, test, from, all)))).flat();
  const results: CaseResult[] = [];
  // One cluster fails at a time, because the others must take over.
  for (const from of all)
    results.push({ test, from: from.probe.cluster.id, ...(await testFailover(session, from)) });
  return results;
}

/** Tests from one cluster to each other cluster. All pairs share one deadline, so that a broken network causes only one timeout. */
async function testPairs(
  session: Session,
  test: "dns" | "connect",
  from: RunningProbe,
  all: readonly RunningProbe[],
): Promise<readonly CaseResult[]> {
  const deadlineMs = performance.now() + session.options.waitTimeoutMs;
  const check = test === "dns" ? checkName : checkConnection;
  const results: CaseResult[] = [];
  for (const { probe: to } of all.filter((each) => each !== from)) {
    const outcome: Outcome =
      test === "connect" && !from.client.sendsPackets
        ? { result: "skipped", message: "pods of the demo send no packets", seconds: 0 }
        : await retry(session, () => check(from, to), deadlineMs - performance.now());
    results.push({ test, from: from.probe.cluster.id, to: to.cluster.id, ...outcome });
  }
  return results;
}

async function checkName(from: RunningProbe, to: Probe): Promise<string> {
  const ips = await readImportedIps(from, to);
  const addresses = await from.client.resolve(to.ownService).catch((cause: unknown) => {
    throw new Error(`${oneLine(cause)}, although the service is imported: run causeway check --only dns`, {
      cause,
    });
  });
  const text = `resolves to ${addresses.join(", ")}`;
  if (addresses.every((address) => ips.includes(parseAddress(address)?.address ?? ""))) return text;
  throw new Error(`${text}, but the ServiceImport has ${ips.join(", ")}`);
}

async function checkConnection(from: RunningProbe, to: Probe): Promise<string> {
  await readImportedIps(from, to);
  const reached = await from.client.reach(to.ownService).catch((cause: unknown) => {
    throw new Error(
      `${oneLine(cause)}: if the name resolves, check routes, firewalls and NetworkPolicies between the pods`,
      { cause },
    );
  });
  if (reached === to.cluster.id) return `the pod in ${reached} responded`;
  throw new Error(
    `the response is from ${JSON.stringify(reached.slice(0, 100))}: check whether the pod networks overlap`,
  );
}

/** @throws Error with the daemon's explanation if the service is not imported */
async function readImportedIps({ probe }: RunningProbe, { ownService }: Probe): Promise<readonly string[]> {
  const { ips, problems } = parseResponse(
    await probe.cluster.daemon.get(`/explain/${ownService}`),
  ) as Explanation;
  if (ips.length === 0) throw new Error(problems.join("; ") || "the ServiceImport has no address");
  return ips;
}

async function testFailover(session: Session, { probe, client }: RunningProbe): Promise<Outcome> {
  const { id } = probe.cluster;
  const before = await retry(session, async () => {
    const reached = await client.reach(probe.sharedService);
    if (reached !== id)
      throw new Error(`the policy prefers the own pod, but traffic goes to ${reached}: is ${id} drained?`);
    return reached;
  });
  if (before.result === "failed") return before;
  await probe.setServing(false);
  const after = await retry(session, async () => {
    const reached = await client.reach(probe.sharedService);
    if (reached === id) throw new Error("traffic still goes to the pod that was removed from the Service");
    return `${reached} took over${client.sendsPackets ? "" : ", as the daemon reports"}`;
  });
  await probe.setServing(true);
  return after;
}

async function retry(session: Session, check: () => Promise<string>, timeoutMs?: number): Promise<Outcome> {
  const startedMs = performance.now();
  const attempt = () =>
    check().then(
      (message) => ({ result: "passed", message }) as const,
      (error: unknown) => ({ result: "failed", message: oneLine(error) }) as const,
    );
  const last = await session.poll(attempt, ({ result }) => result === "passed", timeoutMs);
  return { ...last, seconds: Math.round(performance.now() - startedMs) / 1_000 };
}

export function caseName({ from, to }: CaseResult): string {
  return to === undefined ? from : `${from} to ${to}`;
}
