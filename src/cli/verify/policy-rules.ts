/** Evaluates the NetworkPolicies of one namespace. A rule that depends on an unknown address or label counts as a match. */

import { AddressRanges } from "../../model/network/ranges.ts";
import { matchesSelector } from "../../model/selector.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items, text } from "../../text/json.ts";

export type Labels = Readonly<Record<string, string>>;

const NAMESPACE_LABEL = "kubernetes.io/metadata.name";
/** The ports at which the pods of a cluster's DNS listen. OpenShift uses 5353, and Gardener 8053. */
export const DNS_SERVER_PORTS = [53, 5353, 8053];

export const INGRESS = { type: "Ingress", rules: "ingress", peers: "from" } as const;
export const EGRESS = { type: "Egress", rules: "egress", peers: "to" } as const;
export type Direction = typeof INGRESS | typeof EGRESS;

/** A connection of a pod: its other end, and the port of the server. */
export interface Connection {
  readonly peer:
    | {
        readonly kind: "sameNamespace";
        readonly namespace: string;
        readonly address: string;
        readonly labels: Labels;
      }
    | { readonly kind: "otherCluster"; readonly address?: string }
    | { readonly kind: "dnsServer" };
  readonly port: number;
  readonly protocol: "TCP" | "UDP";
}

export function selects(policy: KubeObject, pod: Labels): boolean {
  return matchesSelector(pod, fields(fields(policy.spec).podSelector));
}

/** @returns the policies that isolate the pod, if none of them admits the connection; otherwise an empty list */
export function findBlockingPolicies(
  policies: readonly KubeObject[],
  pod: Labels,
  direction: Direction,
  connection: Connection,
): readonly KubeObject[] {
  const isolating = policies.filter(
    (policy) => selects(policy, pod) && items(fields(policy.spec).policyTypes).includes(direction.type),
  );
  const rules = isolating.flatMap(({ spec }) => items(fields(spec)[direction.rules])).map(fields);
  const isAdmitted = rules.some(
    (rule) =>
      isEmptyOrHas(rule[direction.peers], (peer) => matchesPeer(peer, connection)) &&
      isEmptyOrHas(rule.ports, (port) => matchesPort(port, connection)),
  );
  return isAdmitted ? [] : isolating;
}

/** A rule without peers matches all peers, and one without ports matches all ports. */
function isEmptyOrHas(list: unknown, matches: (item: unknown) => boolean): boolean {
  return items(list).length === 0 || items(list).some(matches);
}

/** Selectors never match the pods of another cluster. */
function matchesPeer(entry: unknown, { peer }: Connection): boolean {
  const { ipBlock, namespaceSelector, podSelector } = fields(entry);
  if (ipBlock !== undefined) {
    const address = peer.kind === "dnsServer" ? undefined : peer.address;
    return address === undefined || blockHas(ipBlock, address);
  }
  if (peer.kind === "sameNamespace")
    return (
      maySelectNamespace(namespaceSelector, peer.namespace) &&
      matchesSelector(peer.labels, fields(podSelector))
    );
  return peer.kind === "dnsServer" && namespaceSelector !== undefined;
}

/** Evaluates only the label with the namespace's name, because the user may have no right to read the other labels. */
function maySelectNamespace(selector: unknown, namespace: string): boolean {
  const { matchLabels, matchExpressions } = fields(selector);
  const { [NAMESPACE_LABEL]: name = namespace } = fields(matchLabels);
  const onName = items(matchExpressions).filter((each) => fields(each).key === NAMESPACE_LABEL);
  return (
    name === namespace &&
    matchesSelector({ [NAMESPACE_LABEL]: namespace }, fields({ matchExpressions: onName }))
  );
}

function blockHas(ipBlock: unknown, address: string): boolean {
  const has = (cidr: unknown) => new AddressRanges([text(cidr)]).has({ address });
  const { cidr, except } = fields(ipBlock);
  return has(cidr) && !items(except).some(has);
}

/** A named port refers to a container of this cluster. The test pods name no port. */
function matchesPort(entry: unknown, connection: Connection): boolean {
  const { protocol = "TCP", port = connection.port, endPort = port } = fields(entry);
  if (protocol !== connection.protocol) return false;
  if (typeof port === "string") return connection.peer.kind !== "otherCluster";
  const numbers = connection.peer.kind === "dnsServer" ? DNS_SERVER_PORTS : [connection.port];
  return numbers.some((number) => Number(port) <= number && number <= Number(endPort));
}
