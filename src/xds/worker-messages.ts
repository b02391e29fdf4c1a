import type { HostPort } from "../model/network/host-port.ts";
import type { XdsReport } from "../model/network/xds.ts";
import type { Priority } from "../resolve/outputs/endpoint-priorities.ts";
import type { XdsLimits } from "./xds-limits.ts";

export interface ThreadSettings {
  readonly listen: HostPort;
  /** Address ranges. Empty: all clients. */
  readonly allow: readonly string[];
  readonly limits: XdsLimits;
}

/** The endpoints of requested targets, by name. */
export type TargetEndpoints = ReadonlyMap<string, readonly Priority[]>;

export type ToThread =
  { readonly kind: "endpoints"; readonly targets: TargetEndpoints } | { readonly kind: "close" };

export type FromThread =
  | { readonly kind: "listening"; readonly address: HostPort }
  /** By name: whether a stream now requests the target. The thread has no endpoints for a target with `true`. */
  | { readonly kind: "requested"; readonly targets: ReadonlyMap<string, boolean> }
  | { readonly kind: "report"; readonly report: XdsReport };
