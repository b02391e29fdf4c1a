/** Finds the service in the name that `explain` receives, and says whether that name works. */
import type { ServiceName } from "../../../model/names.ts";
import type { NameLookup } from "../../../model/network/name-lookup.ts";
import type { Severity } from "../../../model/problems.ts";
import type { Explanation } from "../../../resolve/report/explain/explain.ts";
import { findNamedPod, type NamedPod, stateOfPod } from "../../../resolve/report/explain/named-pods.ts";
import { listText } from "../../../text/printable.ts";
import {
  CLUSTER_ZONE,
  type ClientName,
  DEFAULT_ZONE,
  formatName,
  readingsOf,
  splitAddress,
} from "../../common/client-name.ts";
import { listServices, resolveService } from "../../common/names.ts";
import type { Session } from "../../common/session.ts";

/** A remark on the DNS name that the user has given. The field names are a public interface. */
export interface NameProblem {
  readonly severity: Severity;
  readonly message: string;
  /** Present if the name is that of one pod. The report is then about this pod, and not about the service's traffic. */
  readonly pod?: { readonly cluster: string; readonly addresses: readonly string[] };
}

/** What Causeway knows about a service in one cluster. The optional facts are absent if the user may not query the daemon. */
export interface KnownFacts {
  /** Undefined unless this cluster imports the service. */
  readonly imported:
    | { readonly type: string; readonly ports: readonly { readonly port: number }[] }
    | undefined;
  /** Whether the cluster has a ServiceExport or an attached Service of that name. */
  readonly isLocal: boolean;
  /** Whether another cluster exports it without a grant. */
  readonly isRefused?: boolean;
  readonly zones?: readonly string[];
  readonly clusterDomain?: string | undefined;
  readonly services?: readonly ServiceName[];
  readonly explanation?: Explanation;
}

export interface ExplainedName extends ClientName {
  readonly port: number | undefined;
}

/** @returns no `name` for `NAMESPACE/NAME` or `NAME` */
export async function resolveOperand(
  session: Session,
  operand: string,
  namespace: string | undefined,
): Promise<{ readonly service: ServiceName; readonly name: ExplainedName | undefined }> {
  const { host, port } = splitAddress(operand);
  const reading = await chooseReading(session, readingsOf(host));
  const service = await resolveService(session, reading?.service ?? operand, namespace);
  return { service, name: reading && { ...reading, port } };
}

/** Prefers a reading whose service and zone the daemons know. */
async function chooseReading(
  session: Session,
  readings: readonly ClientName[],
): Promise<ClientName | undefined> {
  if (readings.length < 2) return readings[0];
  const answers = await session.queryAll(async (daemon) => {
    const status = await daemon.statusOf(readings.map(({ service }) => service));
    return {
      services: listServices(status),
      zones: [...status.dns.zones, status.dns.clusterDomain ?? []].flat(),
    };
  });
  const known = answers.filter((answer) => answer.error === undefined);
  const zones = [DEFAULT_ZONE, CLUSTER_ZONE, ...known.flatMap((each) => each.zones)];
  const hasZone = ({ zone }: ClientName) => zones.includes(zone);
  const existing = readings.filter(({ service }) => known.some(({ services }) => services.includes(service)));
  const valid = readings.filter(({ hasSvc }) => hasSvc);
  return existing.find(hasZone) ?? existing[0] ?? valid.find(hasZone) ?? valid[0];
}

export function zonesOf({ zones }: KnownFacts): readonly string[] {
  return zones?.length ? zones : [DEFAULT_ZONE];
}

/** The zone of the names to suggest. */
export function chooseZone(known: KnownFacts, given = ""): string {
  const zones = zonesOf(known);
  return [given, DEFAULT_ZONE].find((zone) => zones.includes(zone)) ?? zones[0]!;
}

/** For the name of an import, or a name below it, in one of the daemon's zones. */
export function checkServedName(name: ExplainedName, known: KnownFacts): NameProblem | undefined {
  const { host, prefix } = name;
  if (prefix === "") return checkPort(name, known);
  const lookup = known.explanation?.dnsName;
  const [hostname, cluster = ""] = prefix.split(/\.(.*)/);
  const records = lookup?.records ?? [];
  if (records.length > 0) {
    const message = `${host} resolves to ${listText(records)}`;
    const pod = findNamedPod(known.explanation, cluster, ({ address }) => records.includes(address));
    return pod ? describeNamedPod(`${message} in ${cluster}`, pod) : { severity: "info", message };
  }
  const unready = findNamedPod(
    known.explanation,
    cluster,
    (each) => each.hostname === hostname && each.condition !== "ready",
  );
  if (lookup !== undefined && unready !== undefined) {
    const text = `${host} does not resolve, because only ready pods have names. The pod in ${cluster}`;
    return { ...describeNamedPod(text, unready), severity: "critical" };
  }
  const isPossible = prefix.includes(".") && (prefix.startsWith("_") || known.imported?.type === "Headless");
  if (lookup !== undefined || !isPossible)
    return { severity: "critical", message: `${host} does not resolve. ${workingNamesText(name, known)}` };
  const message = `Whether ${host} resolves is unknown: that needs access to the daemon`;
  return { severity: "info", message };
}

/** Adds the state of a pod to a text about its name. */
export function describeNamedPod(text: string, pod: NamedPod): NameProblem {
  const { severity, text: state } = stateOfPod(pod);
  const addresses = pod.endpoints.map(({ address }) => address);
  return { severity, message: `${text}: ${state}`, pod: { cluster: pod.cluster.cluster, addresses } };
}

/** Clients of a headless service connect to the pods, so they can use any port. */
function checkPort({ port }: ExplainedName, { imported }: KnownFacts): NameProblem | undefined {
  const ports = imported?.ports.map((each) => each.port) ?? [];
  if (port === undefined || imported?.type !== "ClusterSetIP" || ports.includes(port)) return undefined;
  return {
    severity: "warning",
    message: `The import has no port ${port}, only ${listText(ports.map(String))}`,
  };
}

/** Says what to use instead of a name that does not reach the import. */
export function workingNamesText({ service, prefix, zone }: ClientName, known: KnownFacts): string {
  const nameWith = (labels: string) => formatName(service, chooseZone(known, zone), labels);
  const { imported, explanation } = known;
  const own = `${imported ? "The name of the import is" : "An import would have the name"} ${nameWith("")}`;
  const working = workingPrefixes(prefix, explanation?.dnsName);
  if (working.length > 0) return `${own}. Names below it that resolve: ${working.map(nameWith).join(", ")}`;
  if (imported?.type === "Headless") return `${own}, and that of a ready pod ${nameWith("HOSTNAME.CLUSTER")}`;
  if (prefix.startsWith("_")) return `${own}, and a port with a name has ${nameWith("_PORT._PROTOCOL")}`;
  return prefix !== "" && imported
    ? `${own}. Clusters have no names, and pods only in a headless service`
    : own;
}

function workingPrefixes(prefix: string, lookup: NameLookup | undefined): readonly string[] {
  return lookup?.records.length ? [prefix] : (lookup?.similar ?? []);
}
