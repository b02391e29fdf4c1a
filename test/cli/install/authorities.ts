import { createAuthority } from "../../../src/certificates/authority.ts";
import { ANNOTATIONS } from "../../../src/controllers/certificate/secrets.ts";
import { fingerprints } from "../../../src/setup/ca-fingerprints.ts";

async function create(name: string): Promise<{ readonly pem: string; readonly hash: string }> {
  const { certificatePem: pem } = await createAuthority(name);
  return { pem, hash: fingerprints(pem)[0]! };
}

export const OLD_CA = await create("old");
export const NEW_CA = await create("new");

/** A Secret with annotations of the certificate controller. `null` removes one. */
export function secretWith(values: Partial<Record<keyof typeof ANNOTATIONS, string | null>>): object {
  const entries = Object.entries(values).map(([key, value]) => [
    ANNOTATIONS[key as keyof typeof values],
    value,
  ]);
  return { metadata: { annotations: Object.fromEntries(entries) } };
}
