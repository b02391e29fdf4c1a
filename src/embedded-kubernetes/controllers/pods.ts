import { createHash } from "node:crypto";
import type { Pod, PodTemplate } from "../api/kinds/pod-types.ts";
import type { StringMap } from "../api/kinds/types.ts";
import type { Draft, KubeObject } from "../api/objects.ts";
import { ownedBy } from "./context.ts";

/** Do not change these constants: template hashes in a saved state would no longer match, and all pods would be replaced. */
const HASH_LETTERS = "bcdfghjklmnpqrstvwxz2456789";
const HASH_LENGTH = 10;

export function isPodReady({ status }: Pod): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === "Ready" && value === "True") ?? false;
}

/** Whether a pod counts as a replica: it has neither finished nor been deleted. */
export function isPodActive({ metadata, status }: Pod): boolean {
  const isFinished = status?.phase === "Succeeded" || status?.phase === "Failed";
  return !isFinished && metadata.deletionTimestamp === undefined;
}

/** Returns a hash of the template that does not depend on the order of its fields. */
export function templateHash(template: PodTemplate): string {
  const text = JSON.stringify(template, (_, value: unknown) =>
    typeof value === "object" && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
  const digest = createHash("sha256").update(`0 ${text}`).digest().subarray(0, HASH_LENGTH);
  return Array.from(digest, (byte) => HASH_LETTERS[byte % HASH_LETTERS.length]).join("");
}

/** Returns a pod for a template, without a name. */
export function createPodDraft(
  { metadata = {}, spec }: PodTemplate,
  owner: KubeObject,
  labels: StringMap = {},
): Draft<Pod> {
  return { metadata: { ...metadata, labels: { ...metadata.labels, ...labels }, ...ownedBy(owner) }, spec };
}
