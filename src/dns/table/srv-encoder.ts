import { firstInServingOrder } from "../../resolve/outputs/shared-cap.ts";
import { writeUint16, writeUint32 } from "../message/bytes.ts";
import { inZone, wireName, type Zone } from "../message/name.ts";
import { CLASS_IN, POINTER_TO_QUESTION, TYPE_SRV } from "../message/protocol.ts";
import { type EncodedSet, MAX_ANSWER_BYTES } from "./lay-out-entry.ts";
import { portsIn, type SrvSet, type Target } from "./name-answers.ts";

/** Offsets in an SRV record. The name of the target is never compressed (RFC 2782). */
const DATA_AT = 12;
const PORT_AT = 16;
const TARGET_AT = 18;
/** Default rank of SRV targets. With equal weights above 0, clients choose at random, even if a cache keeps the order. */
const EQUAL_RANK = { priority: 0, weight: 1 };

interface SrvRecords extends Pick<EncodedSet, "tierSizes" | "sizes" | "answers"> {
  /** Number of records that do not fit into a message, or whose target has no valid name. */
  readonly omittedCount: number;
  /** How many of these are omitted because the name of their target is too long. */
  readonly longNameCount: number;
}

interface Placed {
  readonly target: Target;
  readonly tier: number;
  readonly name: Uint8Array;
  /** The ports of the target's records. */
  readonly ports: readonly number[];
}

/** Encodes SRV records. Of the sets that differ only in `port`, it encodes the first, and copies that with another number. */
export class SrvEncoder {
  readonly #last = new Map<
    Zone,
    { readonly set: SrvSet; readonly ttlSeconds: number; readonly records: SrvRecords }
  >();

  encode(set: SrvSet, zone: Zone, ttlSeconds: number): SrvRecords {
    if (set.port === undefined) return encode(set, zone, ttlSeconds);
    const last = this.#last.get(zone);
    if (last?.set.tiers === set.tiers && last.ttlSeconds === ttlSeconds)
      return withPort(last.records, set.port);
    const records = encode(set, zone, ttlSeconds);
    this.#last.set(zone, { set, ttlSeconds, records });
    return records;
  }
}

/** The targets for which an answer has room. */
export function listFittingTargets(set: SrvSet, zone: Zone): readonly Target[] {
  return fitIntoMessage(place(set, zone), set.seed).map(({ target }) => target);
}

function encode(set: SrvSet, zone: Zone, ttlSeconds: number): SrvRecords {
  const placed = place(set, zone);
  const kept = fitIntoMessage(placed, set.seed);
  const bytes = new Uint8Array(sizeOf(kept));
  const countOfTier = set.tiers.map(() => 0);
  const sizes: number[] = [];
  let at = 0;
  for (const { target, tier, name, ports } of kept) {
    const { priority, weight } = target.rank ?? EQUAL_RANK;
    const size = TARGET_AT + name.length;
    for (const port of name.length === 0 ? [] : ports) {
      writeUint16(bytes, at, POINTER_TO_QUESTION);
      writeUint16(bytes, at + 2, TYPE_SRV);
      writeUint16(bytes, at + 4, CLASS_IN);
      writeUint32(bytes, at + 6, ttlSeconds);
      writeUint16(bytes, at + 10, size - DATA_AT);
      writeUint16(bytes, at + DATA_AT, priority);
      writeUint16(bytes, at + DATA_AT + 2, weight);
      writeUint16(bytes, at + PORT_AT, port);
      bytes.set(name, at + TARGET_AT);
      at += size;
      sizes.push(size);
      countOfTier[tier]! += 1;
    }
  }
  return {
    tierSizes: countOfTier.filter((count) => count > 0),
    sizes,
    answers: [bytes],
    omittedCount: countRecords(placed) - sizes.length,
    longNameCount: countRecords(placed.filter(isTooLong)),
  };
}

function withPort(records: SrvRecords, port: number): SrvRecords {
  const bytes = records.answers[0]!.slice();
  let at = 0;
  for (const size of records.sizes) {
    writeUint16(bytes, at + PORT_AT, port);
    at += size;
  }
  return { ...records, answers: [bytes] };
}

/** A name that is too long becomes an empty one. */
function place(set: SrvSet, zone: Zone): readonly Placed[] {
  const placed: Placed[] = [];
  for (const [tier, targets] of set.tiers.entries()) {
    for (const target of targets) {
      const name = wireName(inZone(target.name, zone)) ?? new Uint8Array(0);
      placed.push({ target, tier, name, ports: portsIn(set, target) });
    }
  }
  return placed;
}

/** SRV records have the long names of pods, so they can exceed a message below the cap on their number. */
function fitIntoMessage(placed: readonly Placed[], seed: string): readonly Placed[] {
  if (sizeOf(placed) <= MAX_ANSWER_BYTES) return placed;
  const valid = placed.filter((each) => !isTooLong(each));
  const placeOf = ({ target: { cluster = "", name }, tier, ports }: Placed) => ({
    cluster,
    priority: tier,
    key: name,
    turns: ports.length,
  });
  const shortest = valid.reduce((least, { name }) => Math.min(least, name.length), MAX_ANSWER_BYTES);
  const counts = new Uint16Array(valid.length);
  let roomBytes = MAX_ANSWER_BYTES;
  for (const at of firstInServingOrder(
    valid,
    Math.floor(roomBytes / (TARGET_AT + shortest)),
    placeOf,
    seed,
  )) {
    roomBytes -= TARGET_AT + valid[at]!.name.length;
    if (roomBytes < 0) break;
    counts[at]! += 1;
  }
  const kept = valid.map((each, at) =>
    counts[at] === each.ports.length ? each : { ...each, ports: each.ports.slice(0, counts[at]) },
  );
  // A target whose name is too long has no record, but takes no room either.
  return kept.filter(({ ports }) => ports.length > 0).concat(placed.filter(isTooLong));
}

function isTooLong({ name }: Placed): boolean {
  return name.length === 0;
}

function sizeOf(placed: readonly Placed[]): number {
  const sizeOfOne = (each: Placed) =>
    isTooLong(each) ? 0 : (TARGET_AT + each.name.length) * each.ports.length;
  return placed.reduce((sum, each) => sum + sizeOfOne(each), 0);
}

function countRecords(placed: readonly Placed[]): number {
  return placed.reduce((sum, { ports }) => sum + ports.length, 0);
}
