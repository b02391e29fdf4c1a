import { createHash, type X509Certificate } from "node:crypto";
import { parseTrustBundle } from "../trust/identity.ts";
import { usageError } from "./usage-error.ts";

/** Returns the SHA-256 hash of each CA's public key. Administrators compare the hashes, for example by phone. */
export function fingerprints(trustBundle: string): readonly string[] {
  return readAuthorities(trustBundle).map(fingerprint);
}

export function readAuthorities(trustBundle: string): readonly X509Certificate[] {
  const certificates = parseTrustBundle(trustBundle);
  if (typeof certificates === "string") throw usageError(`The trust bundle ${certificates}`);
  return certificates;
}

function fingerprint({ publicKey }: X509Certificate): string {
  const key = publicKey.export({ type: "spki", format: "der" });
  return `SHA256:${createHash("sha256").update(key).digest("base64").replace(/=+$/, "")}`;
}
