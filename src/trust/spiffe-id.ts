import { type ClusterId, isClusterId } from "../model/names.ts";
import { type Certificate, quote } from "./certificate.ts";

/** The part of a SPIFFE ID that is equal in all certificates of a clusterset. */
export interface IdentityScope {
  readonly trustDomain: string;
  readonly clusterset: string;
}

/**
 * Reads the cluster id from the SPIFFE ID of a certificate. A certificate with several URIs is refused, because it could identify
 * several clusters (CVE-2022-40716, hashicorp/consul).
 */
export function readClusterId(
  { extensions }: Certificate,
  scope: IdentityScope,
): { readonly cluster: ClusterId } | { readonly problem: string } {
  const prefix = `spiffe://${scope.trustDomain}/clusterset/${scope.clusterset}/cluster/`;
  const [uri, ...others] = extensions.uris;
  if (uri !== undefined && others.length === 0 && uri.startsWith(prefix)) {
    const cluster = uri.slice(prefix.length);
    if (isClusterId(cluster)) return { cluster };
  }
  const found = extensions.uris.length === 0 ? "none" : extensions.uris.slice(0, 4).map(quote).join(", ");
  return { problem: `must have exactly one URI name, ${prefix}<cluster id>: has ${found}` };
}
