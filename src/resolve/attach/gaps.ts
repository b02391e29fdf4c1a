import type { ImportedCluster } from "../../model/imported-service.ts";
import { type ClusterId, nameOf } from "../../model/names.ts";
import { ATTACH_CLUSTERS_ANNOTATION } from "../../model/well-known-labels.ts";
import { listText } from "../../text/printable.ts";
import { policyText } from "../traffic/failover-text.ts";
import { unmatchedText } from "./match-ports.ts";
import type { Offer } from "./offer.ts";

/** Describes what the Service asks for and does not get. */
export function listGaps(offer: Offer): readonly string[] {
  const { attached, imported, emptyView: view, others } = offer;
  const name = nameOf(imported.service);
  const ports = attached.ports.filter((port) => !view.ports.includes(port));
  // Kubernetes gives both IP families to a headless Service without a selector, even in a single-stack cluster.
  const wanted = attached.isHeadless && attached.targetPorts === undefined ? [] : attached.ipFamilies;
  const family = wanted.find((each) => !view.ipFamilies.includes(each));
  const used = offer.own === undefined ? others : [offer.own, ...others];
  const unused = (attached.request.clusters ?? []).filter(
    (id) => !used.some(({ cluster }) => cluster === id),
  );
  const exports = (id: ClusterId) => imported.clusters.some(({ cluster }) => cluster === id);
  const names = (ids: readonly ClusterId[]) => `${ATTACH_CLUSTERS_ANNOTATION} names ${listText(ids)}`;
  const [excluded, absent] = [unused.filter(exports), unused.filter((id) => !exports(id))];
  return [
    ports.length > 0 && unmatchedText(ports, imported),
    family !== undefined &&
      `Import ${name} does not have ${family}, so it adds no endpoints to that address of the Service`,
    absent.length > 0 && `Annotation ${names(absent)}, from which import ${name} has no export`,
    excluded.length > 0 &&
      `Annotation ${names(excluded)}, for which ${policyText(imported.failover)} has no tier`,
    ...(attached.isHeadless ? [...others.flatMap(describeMissingPods), ...listOtherPorts(offer)] : []),
  ].filter((message) => message !== false);
}

function describeMissingPods({ cluster, refused }: ImportedCluster): readonly string[] {
  return refused === undefined
    ? []
    : [`The Service lacks endpoints of ${cluster}, such as ${refused.example}`];
}

/** Clients of a headless Service connect to the pods themselves, so nothing translates the number of a port. */
function listOtherPorts({ attached, emptyView, own, others }: Offer): readonly string[] {
  return emptyView.ports.flatMap(({ name, protocol, port }) => {
    const numbersIn = ({ endpoints }: ImportedCluster) =>
      endpoints.flatMap(({ ports }) => ports.find((each) => each.name === name)?.port ?? []);
    const targetPort = attached.targetPorts?.[`${protocol}/${port}`];
    const expected =
      typeof targetPort === "number" ? targetPort : [own ?? [], others].flat().flatMap(numbersIn)[0];
    const differing = others.flatMap((each) => {
      const number = numbersIn(each).find((number) => number !== expected);
      return number === undefined ? [] : `${number} in ${each.cluster}`;
    });
    return differing.length === 0
      ? []
      : `Some pods listen on another port than ${expected}/${protocol} (${listText(differing)}), and a headless Service translates no ports: use the same targetPort in all clusters`;
  });
}
