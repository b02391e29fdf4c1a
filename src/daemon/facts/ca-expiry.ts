import { X509Certificate } from "node:crypto";
import type { LoadedIdentity } from "../../trust/own-identity.ts";

interface Certificates {
  readonly identity: Pick<LoadedIdentity, "leaf" | "allIntermediates">;
  readonly authoritiesPem: readonly string[];
}

/** Parsing all CAs would slow down every metrics scrape. A `Certificates` object never changes, so it can be the cache key. */
const cache = new WeakMap<Certificates, number | undefined>();

/**
 * Returns the earliest expiry time (wall clock) of the CAs in the chain of this cluster's certificate. If a root was renewed with
 * the same key, its latest version counts. The result is undefined if no trusted CA has issued the chain.
 */
export function findCaExpiry(certificates: Certificates): number | undefined {
  return cache.getOrInsertComputed(certificates, ({ identity, authoritiesPem }) => {
    const intermediates = identity.allIntermediates.map((der) => new X509Certificate(der));
    const chain = [new X509Certificate(identity.leaf), ...intermediates];
    const issuers = authoritiesPem
      .map((pem) => new X509Certificate(pem))
      .filter((ca) => chain.some((issued) => issued.checkIssued(ca) && issued.verify(ca.publicKey)));
    if (issuers.length === 0) return undefined;
    return Math.min(Math.max(...issuers.map(expiryOf)), ...intermediates.map(expiryOf));
  });
}

function expiryOf({ validToDate }: X509Certificate): number {
  return validToDate.getTime();
}
