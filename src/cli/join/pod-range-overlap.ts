import { type Document, isSeq } from "yaml";
import { OVN_SUBNETS_ANNOTATION, readOvnSubnets } from "../../kubernetes/objects/decode-data-plane.ts";
import { DaemonError } from "../../model/errors.ts";
import { familyOf } from "../../model/network/address.ts";
import {
  AddressRanges,
  addressOfRange,
  familyOfRange,
  isAddressRange,
  isCoveredBy,
} from "../../model/network/ranges.ts";
import type { TranslatedRange } from "../../model/network/translation.ts";
import { COPIED_NODE_ANNOTATION } from "../../model/well-known-labels.ts";
import { isOtherNetwork } from "../../resolve/selection/cross-network.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import { findMember } from "../../setup/join-plan.ts";
import type { Member } from "../../setup/members.ts";
import { fields, items, text } from "../../text/json.ts";
import type { Session } from "../common/session.ts";
import type { Kubectl } from "../kubectl.ts";

/** Where the pods of a cluster have their addresses. */
export interface PodNetwork {
  /** The setting `network`; empty if it is not set. */
  readonly network: string;
  /** Empty if they are unknown. */
  readonly ranges: readonly string[];
  readonly isAzureOverlay?: true;
}

/** A cluster as it will be after the join. */
export interface PlannedCluster extends PodNetwork {
  readonly context: string;
  readonly id: string;
  readonly members: readonly Member[];
}

/** For each kind that can hold the pod ranges, the JSONPath of its ranges. Which kind applies depends on the CNI. */
const RANGE_PATHS = {
  nodes: "{.items[*].spec.podCIDRs[*]}",
  "ciliumnodes.cilium.io": "{.items[*].spec.ipam.podCIDRs[*]}",
};
const CALICO_POOLS = "ippools.crd.projectcalico.org";
const AZURE_OVERLAY_SELECTOR = "kubernetes.azure.com/podnetwork-type=overlay";
export const USE_NETWORKS = `export Services of type LoadBalancer or NodePort (restrict them as in ${CLI_COMMAND} docs networks), and run in each cluster, with a different name: ${CLI_COMMAND} install --network NAME`;

/** @param settings the daemon's configuration, if it is known */
export async function readPodNetwork(
  kubectl: Pick<Kubectl, "run">,
  namespace: string,
  settings: Document | undefined,
): Promise<PodNetwork> {
  const [ranges, overlayNodes] = await Promise.all([
    readRanges(kubectl, namespace, settings),
    tryGet(kubectl, ["nodes", `--selector=${AZURE_OVERLAY_SELECTOR}`, "--output=name"]),
  ]);
  return {
    network: text(settings?.get("network")),
    ranges,
    ...(overlayNodes !== "" && { isAzureOverlay: true }),
  };
}

/** Reads the pod ranges from the setting `podRanges`, or else finds them with the pods of the daemon and of the cluster's DNS. */
async function readRanges(
  kubectl: Pick<Kubectl, "run">,
  namespace: string,
  settings: Document | undefined,
): Promise<readonly string[]> {
  const setting = settings?.get("podRanges");
  const values = isSeq(setting) ? setting.toJSON().map(text) : text(setting).split(/\s*,\s*/);
  const configured = values.filter(isAddressRange);
  if (configured.length > 0 || values.includes("none")) return configured;
  const selections = [
    [`--namespace=${namespace}`],
    ["--namespace=kube-system", "--selector=k8s-app=kube-dns"],
  ];
  const lists = await Promise.all(selections.map((each) => tryList(kubectl, ["pods", ...each])));
  const pods = lists.flat().flatMap(addressesOf);
  if (pods.length === 0 || (await isVirtual(kubectl))) return [];
  const ranges = (await readCandidates(kubectl)).flatMap((candidates) => rangesInUse(candidates, pods));
  return [...new Set(ranges)];
}

/** Returns one warning for each pair of clusters that would use each other's pod addresses although these overlap. */
export function overlapWarnings(
  session: Pick<Session, "suggest">,
  clusters: readonly PlannedCluster[],
): readonly string[] {
  return clusters.flatMap((first, at) =>
    clusters.slice(at + 1).flatMap((second) => {
      const range = findOverlap(first, second) ?? findOverlap(second, first);
      if (range === undefined) return [];
      const flags = [first, second].flatMap(({ id }) => ["--translate", `${id}:POD_RANGE=UNIQUE_RANGE`]);
      return [
        `The pods of ${first.context} and ${second.context} both have addresses in ${range}, so they cannot reach each other.`,
        `Either connect them by a tunnel that translates the ranges (${CLI_COMMAND} docs tunnel), and run: ${session.suggest([first.context, second.context], "join", ...flags)}.`,
        `Or ${USE_NETWORKS}`,
      ].join(" ");
    }),
  );
}

/** The pod ranges of a cluster to which an importer connects without a translation or a load balancer. */
export function rangesReachedDirectly(importer: PlannedCluster, exporter: PlannedCluster): readonly string[] {
  if (importer === exporter) return exporter.ranges;
  const entries = translationOf(importer, exporter);
  if (entries.length === 0 && isOtherNetwork(importer, exporter)) return [];
  const sources = entries.map(({ from }) => from);
  return exporter.ranges.filter((range) => !isCoveredBy(range, sources));
}

export function translationOf(
  importer: PlannedCluster,
  exporter: PlannedCluster,
): readonly TranslatedRange[] {
  return importer === exporter ? [] : (findMember(importer, exporter.id)?.spec?.translatedRanges ?? []);
}

function findOverlap(importer: PlannedCluster, exporter: PlannedCluster): string | undefined {
  return findCommonRange(importer.ranges, rangesReachedDirectly(importer, exporter));
}

export function findCommonRange(a: readonly string[], b: readonly string[]): string | undefined {
  return findWithin(a, b) ?? findWithin(b, a);
}

/** Whether the nodes are copies of those of a host cluster. Virtual clusters share their ranges, and do reach each other. */
async function isVirtual(kubectl: Pick<Kubectl, "run">): Promise<boolean> {
  const path = `{.items[0].metadata.annotations.${COPIED_NODE_ANNOTATION.replaceAll(".", "\\.")}}`;
  return (await tryGet(kubectl, ["nodes", `--output=jsonpath=${path}`])) !== "";
}

/** Returns the ranges of each kind. Of the nodes only the ranges are requested, because the whole list can be very large. */
function readCandidates(kubectl: Pick<Kubectl, "run">): Promise<readonly (readonly string[])[]> {
  const ofNodes = Object.entries(RANGE_PATHS).map(async ([kind, path]) =>
    (await tryGet(kubectl, [kind, `--output=jsonpath=${path}`])).split(/\s+/),
  );
  // A disabled pool often stands for the pods of another cluster, so that traffic to them is not masqueraded.
  const ofPools = tryList(kubectl, [CALICO_POOLS]).then((pools) =>
    pools
      .map((pool) => fields(fields(pool).spec))
      .flatMap(({ cidr, disabled }) => (disabled === true ? [] : text(cidr))),
  );
  const ovnPath = `{range .items[*]}{.metadata.annotations.${OVN_SUBNETS_ANNOTATION.replaceAll(".", "\\.")}}{"\\n"}{end}`;
  const ofOvn = tryGet(kubectl, ["nodes", `--output=jsonpath=${ovnPath}`]).then((lines) =>
    lines.split("\n").flatMap(readOvnSubnets),
  );
  return Promise.all([...ofNodes, ofPools, ofOvn]);
}

/** Finds a range of `inner` that begins within a range of `outer`. Of two ranges that overlap, one begins within the other. */
function findWithin(inner: readonly string[], outer: readonly string[]): string | undefined {
  const ranges = new AddressRanges(outer);
  return inner.find((range) => ranges.has(addressOfRange(range)));
}

/** Keeps the ranges of each IP family in which they contain all pods. Otherwise the CNI does not use them. */
function rangesInUse(candidates: readonly string[], pods: readonly string[]): readonly string[] {
  const ranges = new AddressRanges(candidates);
  const byFamily = Map.groupBy(pods, familyOf);
  return candidates
    .filter(isAddressRange)
    .filter((range) => byFamily.get(familyOfRange(range))?.every((address) => ranges.has({ address })));
}

function addressesOf(pod: unknown): readonly string[] {
  const { spec, status } = fields(pod);
  const { phase, podIPs } = fields(status);
  if (fields(spec).hostNetwork === true || phase !== "Running") return [];
  return items(podIPs).map((each) => text(fields(each).ip));
}

async function tryList(kubectl: Pick<Kubectl, "run">, args: readonly string[]): Promise<readonly unknown[]> {
  const list = await tryGet(kubectl, [...args, "--output=json"]);
  return list === "" ? [] : items(fields(JSON.parse(list)).items);
}

/** @returns an empty text if the cluster lacks the kind, or the user may not read it: the comparison must not stop a join */
export async function tryGet(kubectl: Pick<Kubectl, "run">, args: readonly string[]): Promise<string> {
  try {
    return await kubectl.run(["get", ...args]);
  } catch (error) {
    if (error instanceof DaemonError) return "";
    throw error;
  }
}
