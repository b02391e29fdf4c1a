/** The states that a derived Service has or can get. ../README.md has the table of what follows from them. */
import type { IpFamily } from "../../model/record.ts";
import { OWN_ENDPOINTS_LABEL } from "../../model/well-known-labels.ts";
import type { DesiredService } from "../../resolve/outputs/desired-import-and-service.ts";
import type { ServiceObject, ServicePort } from "../objects/types.ts";
import { hasSelector } from "./derived-object.ts";

export interface UsedGoal {
  readonly kind: "used";
  readonly desired: DesiredService;
  readonly addedFamily: IpFamily | undefined;
}

/** The state that a derived Service shall have. */
export type ServiceGoal =
  UsedGoal | { readonly kind: "unused" } | { readonly kind: "deleted"; readonly uid: string };

export interface ServiceView {
  /** The newest state that the API server has reported, in a watch or in a response. */
  readonly confirmed: ServiceObject | undefined;
  /** The writes that were sent, and can still succeed. */
  readonly inFlight: readonly ServiceGoal[];
  /** What is written next. Undefined if no write is wanted. */
  readonly goal: ServiceGoal | undefined;
}

/** The fields of a Service on which its EndpointSlices depend. */
export interface ServiceState {
  readonly selector: unknown;
  readonly publishesNotReady: boolean;
  /** The value of {@link OWN_ENDPOINTS_LABEL}. */
  readonly handover: string | undefined;
  readonly ports: readonly Pick<ServicePort, "name" | "protocol" | "port">[];
}

/** Lists the confirmed state, and each state that can follow without another decision of the controller. */
export function possibleStates({ confirmed, inFlight, goal }: ServiceView): readonly ServiceState[] {
  const coming = [...inFlight, ...(goal ? [goal] : [])].map(stateAfter);
  if (confirmed === undefined) return coming;
  const { spec, meta, ports } = confirmed;
  const selector = hasSelector(confirmed) ? spec?.selector : undefined;
  const publishesNotReady = spec?.publishNotReadyAddresses === true;
  return [{ selector, publishesNotReady, handover: meta.labels[OWN_ENDPOINTS_LABEL], ports }, ...coming];
}

/** Whether the Service has a selector, or can still get one. */
export function maySelect(view: ServiceView): boolean {
  return possibleStates(view).some(({ selector }) => selector !== undefined);
}

function stateAfter(goal: ServiceGoal): ServiceState {
  const { target, labels, ports = [] }: Partial<DesiredService> = goal.kind === "used" ? goal.desired : {};
  const publishesNotReady = target?.publishNotReadyAddresses === true;
  return { selector: target?.selector, publishesNotReady, handover: labels?.[OWN_ENDPOINTS_LABEL], ports };
}
