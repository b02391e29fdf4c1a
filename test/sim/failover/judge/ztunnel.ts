import { fields, items, type JsonObject, text } from "../../../../src/text/json.ts";

interface Upstream {
  readonly address: string;
  readonly port: number;
  /** Whether the number comes from the Service, because the endpoint's slice does not have the port. */
  readonly lacksPort: boolean;
}

/**
 * Lists the endpoints to which Istio's ambient mode sends a TCP port. It follows `endpointSlicesBuilder` and `constructService` of
 * istiod, and `load_balance` of ztunnel. The slices of Kubernetes stand for the selected Pods, so they must have no `targetRef` here.
 */
export function chooseAsZtunnel(
  service: JsonObject,
  slices: readonly JsonObject[],
  port: number,
): readonly Upstream[] {
  const { ports, publishNotReadyAddresses } = fields(service.spec);
  // Ports are stored by their number alone.
  const { name, targetPort } = fields(items(ports).findLast((each) => fields(each).port === port));
  const isUsed = ({ conditions, targetRef }: JsonObject) =>
    fields(targetRef).kind !== "Pod" &&
    (publishNotReadyAddresses === true || fields(conditions).ready !== false);
  return slices
    .filter((slice) => belongsTo(slice, service))
    .flatMap((slice) => {
      const own = items(slice.ports)
        .map(fields)
        .find((each) => each.name === name && each.protocol === "TCP");
      const number = own?.port ?? targetPort;
      if (typeof number !== "number") return [];
      return items(slice.endpoints)
        .map(fields)
        .filter(isUsed)
        .map(({ addresses }) => ({
          address: text(items(addresses)[0]),
          port: number,
          lacksPort: own === undefined,
        }));
    });
}

function belongsTo(slice: JsonObject, service: JsonObject): boolean {
  const { namespace, labels } = fields(slice.metadata);
  const owner = fields(service.metadata);
  return namespace === owner.namespace && fields(labels)["kubernetes.io/service-name"] === owner.name;
}
