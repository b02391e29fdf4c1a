import type { Endpoint } from "../../model/record.ts";
import { type BinaryText, sha256 } from "../binary.ts";
import type { FieldError } from "../checks.ts";
import { SHARD_MAX_ENDPOINTS } from "../list-limits.ts";
import { PAYLOAD_MAX_BYTES } from "../payload.ts";
import { addressToBytes } from "./addresses.ts";

export interface PlacedEndpoint {
  readonly endpoint: Endpoint;
  readonly address: Uint8Array;
  readonly place: BinaryText;
}

export function placeEndpoints(
  invalid: FieldError,
  endpoints: readonly Endpoint[],
): readonly PlacedEndpoint[] {
  return endpoints.map((endpoint) => {
    const address = addressToBytes(invalid, endpoint.family, endpoint.address);
    return { endpoint, address, place: sha256(address) };
  });
}

/**
 * Distributes endpoints over records. Each record is a leaf of a binary trie over SHA-256(address). A leaf is split if it has
 * more than {@link SHARD_MAX_ENDPOINTS} endpoints, or is too large for a record. The leaves depend only on the endpoints, so all
 * replicas create the same records. A change of one endpoint affects one or two records.
 * @returns the payload of each leaf by its path in the trie, such as "011"
 */
export function encodeLeaves(
  endpoints: readonly PlacedEndpoint[],
  encode: (leaf: readonly PlacedEndpoint[]) => Uint8Array,
): ReadonlyMap<string, Uint8Array> {
  const leaves = new Map<string, Uint8Array>();
  const visit = (branch: readonly PlacedEndpoint[], path: string): void => {
    if (branch.length === 0) return;
    const canSplit = branch.some(({ place }) => place !== branch[0]!.place);
    if (!canSplit || branch.length <= SHARD_MAX_ENDPOINTS) {
      const payload = encode(branch);
      if (!canSplit || payload.length <= PAYLOAD_MAX_BYTES) {
        leaves.set(path, payload);
        return;
      }
    }
    const bit = path.length;
    visit(
      branch.filter(({ place }) => !hasBit(place, bit)),
      `${path}0`,
    );
    visit(
      branch.filter(({ place }) => hasBit(place, bit)),
      `${path}1`,
    );
  };
  visit(endpoints, "");
  return leaves;
}

function hasBit(place: BinaryText, bit: number): boolean {
  return ((place.charCodeAt(bit >> 3) >> (7 - (bit & 7))) & 1) === 1;
}
